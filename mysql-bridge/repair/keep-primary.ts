import { OperationalError } from '../../base/errors.ts';
import { type CheckReport, isBrokenOff, type OrderedRebuild } from '../compare/check-report.ts';
import { type CheckRunOptions, runCheck } from '../compare/check-run.ts';
import { wholeScope } from '../compare/core/statement-scope.ts';
import { faultOf } from '../verify/reseed-orders.ts';

export interface KeepOrder
  extends Pick<CheckRunOptions, 'clock' | 'nodes' | 'onProgress' | 'signal'> {
  /** The node whose data an operator has chosen. */
  readonly primary: string;
  /** The replicas that cannot apply the log, and so cannot be compared. */
  readonly stuck: readonly string[];
  /** The primary has applied the log at least up to here. */
  readonly appliedIndex: number;
}

/** `binraft repair --keep`: reseeds every replica that differs from the primary, or is stuck. */
export async function keepPrimary(order: KeepOrder): Promise<CheckReport> {
  const { primary, stuck } = order;
  const nodes = order.nodes.filter(({ id }) => !stuck.includes(id));
  const report = await runCheck({
    ...order,
    nodes,
    scope: wholeScope,
    wanted: [],
    isBackground: false,
  });
  if (report.nodes.length > 1 && (report.primary !== primary || isBrokenOff(report))) {
    const message = `nothing was replaced, because the comparison with ${primary} did not finish; run the command again`;
    throw new OperationalError('ADMIN_REFUSED', message, { retryable: true });
  }
  const odd = new Set([...stuck, ...report.differences.flatMap((difference) => difference.odd)]);
  const reseed = {
    primary,
    reason: `an operator chose to keep the data of ${primary}`,
    after: 0,
    fromIndex: Math.max(order.appliedIndex, report.logIndex),
    isChosen: true,
  };
  const rebuilds: OrderedRebuild[] = [];
  for (const node of order.nodes.filter(({ id }) => odd.has(id))) {
    const fault = await faultOf(node.ask('reseed', reseed));
    rebuilds.push({ node: node.id, refusal: fault?.message ?? null });
  }
  return { ...report, rebuilds };
}
