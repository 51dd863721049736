import { scaledDeadline } from '../../../base/deadline.ts';
import { OperationalError } from '../../../base/errors.ts';
import {
  type KeptTables,
  keptDataStatement,
} from '../../replication/replay/decisions/kept-data.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { CopySource } from '../repair/copy-source.ts';
import { ReplicaRepairs } from '../row-repair/replica-repairs.ts';
import { type CheckReport, isBrokenOff } from './check-report.ts';
import { type CheckRunOptions, runCheck } from './check-run.ts';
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
  /** Connects to the primary, which tells the consumers of changes what was kept. */
  readonly connect?: () => Pick<SqlConnection, 'query' | 'close'>;
}

const commitTimeoutMs = scaledDeadline(30_000);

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
  const connection = kept.length > 0 ? request.connect?.() : undefined;
  await connection
    ?.query(keptDataStatement(kept), { timeoutMs: commitTimeoutMs })
    .finally(() => connection.close());
  for (const node of request.nodes) {
    const own = report.differences.filter(({ odd }) => odd.includes(node.id));
    if (own.length > 0 || stuck.includes(node.id))
      await repairs.repair(node.id, own, () => node.ask('reseed', reseed));
  }
  return { ...report, ...repairs.report };
}

/** Where most servers agree with the primary, it has what the log gives. */
function unexplainedTables({ differences, nodes }: CheckReport): KeptTables {
  return differences.flatMap(({ table, odd, what }) =>
    table === undefined || 2 * odd.length < nodes.length || what === 'index' ? [] : [table],
  );
}
