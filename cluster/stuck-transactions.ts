import { GtidSet } from '../mysql-bridge/formats/binlog/gtid-set.ts';
import type {
  Decider,
  DecisionOutcome,
} from '../mysql-bridge/replication/replay/decisions/decider.ts';
import { parseDecision } from '../mysql-bridge/replication/replay/decisions/decision.ts';
import type { NodeStatus } from './status/node-status.ts';

// What the leader does for `binraft replay`.

/** Asks that `sql` be applied in place of a transaction; null skips the transaction. */
export interface DecisionRequest {
  readonly gtid: string;
  readonly sql: string | null;
}

/** A committed transaction that some servers refuse in every form. */
export interface StuckTransaction {
  readonly gtid: string;
  readonly refusals: readonly {
    readonly node: string;
    readonly number: number;
    readonly error: string;
  }[];
  /** The nodes that answer, and whose servers have it. */
  readonly appliedBy: readonly string[];
  /** Its first statements or rows, as SQL. */
  readonly statements: readonly string[];
  /** What an operator has already put in its place; null if nobody has decided. */
  readonly replacement: readonly string[] | null;
}

export interface ReplayReport {
  readonly outcome: DecisionOutcome['outcome'] | 'listed';
  readonly reason: string;
  /** The stuck transactions before this request's decision. */
  readonly transactions: readonly StuckTransaction[];
}

export type ReplayLeader = Pick<Decider, 'list' | 'decisionAbout' | 'decide'>;

/** `nodes` are those that answer. Without a request, this only lists. */
export async function answerReplay(
  request: DecisionRequest | null,
  nodes: readonly NodeStatus[],
  leader: ReplayLeader,
): Promise<ReplayReport> {
  const transactions: StuckTransaction[] = [];
  for (const gtid of new Set(nodes.flatMap((node) => stuckGtidOf(node) ?? []))) {
    transactions.push({
      gtid,
      refusals: nodes.flatMap(({ node, mysql: { standstill } }) =>
        standstill?.gtid === gtid
          ? [{ node, number: standstill.number, error: standstill.error }]
          : [],
      ),
      appliedBy: nodes.filter((node) => hasApplied(node, gtid)).map(({ node }) => node),
      statements: await leader.list(gtid),
      replacement: (await leader.decisionAbout(gtid))?.statements ?? null,
    });
  }
  if (request === null) return { outcome: 'listed', reason: '', transactions };
  const decision = parseDecision(request.gtid, request.sql);
  const reason = decisionRefusal(decision.gtid, nodes);
  if (reason !== null) return { outcome: 'refused', reason, transactions };
  return { ...(await leader.decide(decision)), transactions };
}

/** A decision changes every later restore, so it is refused for a fault of a single node. */
export function decisionRefusal(gtid: string, nodes: readonly NodeStatus[]): string | null {
  const stuck = nodes.filter((node) => stuckGtidOf(node) === gtid);
  if (stuck.length === 0) return `no node has stopped at ${gtid}`;
  const able = nodes.find(
    (node) =>
      node.mysql.role === 'replica' &&
      hasApplied(node, gtid) &&
      stuck.every(({ mysql }) => mysql.version === node.mysql.version),
  );
  if (able === undefined) return null;
  const names = stuck.map(({ node }) => node).join(', ');
  return `the replica ${able.node} has this transaction, so ${names} can be repaired without changing it; \`binraft status\` says how`;
}

/** Other kinds of errors, such as a full disk, are not the transaction's fault. */
export function stuckGtidOf({ mysql: { standstill } }: NodeStatus): string | null {
  return standstill?.kind === 'data' || standstill?.kind === 'server' ? standstill.gtid : null;
}

export function hasApplied({ mysql }: NodeStatus, gtid: string): boolean {
  return GtidSet.parse(gtid).isSubsetOf(GtidSet.parse(mysql.gtidExecuted));
}
