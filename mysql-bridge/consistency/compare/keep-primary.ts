import { OperationalError } from '../../../base/errors.ts';
import type { KeptTables } from '../../replication/replay/decisions/kept-data.ts';
import type { CopySource } from '../repair/copy-source.ts';
import { ReplicaRepairs } from '../row-repair/replica-repairs.ts';
import { type CheckReport, isBrokenOff } from './check-report.ts';
import { type CheckRunOptions, runCheck } from './check-run.ts';
import { faultOf } from './compare-protocol.ts';
import { wholeScope } from './core/statement-scope.ts';

export interface KeepPrimaryRequest
  extends Pick<CheckRunOptions, 'clock' | 'nodes' | 'onProgress' | 'signal'> {
  /** The node whose data an operator has chosen. */
  readonly primary: string;
  /** The replicas that cannot apply the log, and so cannot be compared. */
  readonly stuck: readonly string[];
  /** The primary has applied the log at least up to here. */
  readonly appliedIndex: number;
  readonly copies: Pick<CopySource, 'forbidReplay'> | undefined;
}

/** `binraft repair --keep`: repairs every replica that differs from the primary, or is stuck. */
export async function keepPrimary(request: KeepPrimaryRequest): Promise<CheckReport> {
  const { primary, stuck } = request;
  const nodes = request.nodes.filter(({ id }) => !stuck.includes(id));
  const report = await runCheck({
    ...request,
    nodes,
    scope: wholeScope,
    wanted: [],
    isBackground: false,
  });
  if (report.nodes.length > 1 && (report.primary !== primary || isBrokenOff(report))) {
    const message = `nothing was replaced, because the comparison with ${primary} did not finish; run the command again`;
    throw new OperationalError('ADMIN_REFUSED', message, { retryable: true });
  }
  const fromIndex = Math.max(request.appliedIndex, report.logIndex);
  const reason = `an operator chose to keep the data of ${primary}`;
  const reseed = { primary, reason, after: 0, fromIndex, isChosen: true };
  const serverCount = request.nodes.length;
  const repairs = new ReplicaRepairs({ ...request, nodes, serverCount, isBackground: false });
  // The log may not reproduce the chosen data.
  if (report.differences.length > 0)
    await request.copies?.forbidReplay({ first: fromIndex, last: fromIndex });
  const kept = nodes.length === 1 && stuck.length > 0 ? 'all' : unexplainedTables(report);
  if (kept.length > 0) await tellConsumers(kept, request);
  for (const node of request.nodes) {
    const own = report.differences.filter(({ odd }) => odd.includes(node.id));
    if (own.length > 0 || stuck.includes(node.id))
      await repairs.repair(node.id, own, () => node.ask('reseed', reseed));
  }
  return { ...report, ...repairs.report };
}

async function tellConsumers(
  tables: KeptTables,
  { nodes, primary }: KeepPrimaryRequest,
): Promise<void> {
  const node = nodes.find(({ id }) => id === primary);
  const fault = node && (await faultOf(node.ask('kept', { tables })));
  if (!fault) return;
  const message = `nothing was replaced, because ${primary} could not log the choice for the consumers of changes (${fault.message}); run the command again with --admin of ${primary}`;
  throw new OperationalError('ADMIN_REFUSED', message, { retryable: true });
}

/** Where most servers agree with the primary, it has what the log gives. */
function unexplainedTables({ differences, nodes }: CheckReport): KeptTables {
  return differences.flatMap(({ table, odd, what }) =>
    table === undefined || 2 * odd.length < nodes.length || what === 'index' ? [] : [table],
  );
}
