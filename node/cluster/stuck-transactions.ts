import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import type {
  Decider,
  DecisionOutcome,
} from '../../mysql-bridge/replication/replay/decisions/decider.ts';
import { parseDecision } from '../../mysql-bridge/replication/replay/decisions/decision.ts';
import { isServerUp } from '../../mysql-bridge/replication/role/core/role-servers.ts';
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
  if (able === undefined) return missingEvidence(gtid, nodes);
  const names = stuck.map(({ node }) => node).join(', ');
  return `the replica ${able.node} has this transaction, so ${names} can be repaired without changing it; \`binraft status\` says how`;
}

/** Every server that lacks the transaction follows a decision, also one that could apply it. */
function missingEvidence(gtid: string, nodes: readonly NodeStatus[]): string | null {
  const servers = serverIdsOf(nodes);
  const answering = nodes.filter(({ node }) => servers.includes(node));
  const stuck = answering.filter((node) => stuckGtidOf(node) === gtid);
  const applied = answering.filter((node) => hasApplied(node, gtid));
  const open = servers.filter((id) => ![...stuck, ...applied].some(({ node }) => node === id));
  const behind = answering.find(({ node, mysql }) => open.includes(node) && isServerUp(mysql.role));
  if (behind !== undefined)
    return `${behind.node} has not refused this transaction, and may still apply it; try again when \`binraft status\` shows that it has stopped there too`;
  // The server that wrote the transaction says nothing about what a replica can apply.
  const lostWriters = applied.length === 0 ? 1 : 0;
  if (open.length <= lostWriters || 2 * stuck.length > servers.length) return null;
  return `MySQL does not answer on ${open.join(', ')}, which may be able to apply this transaction and would lose it too; start each such node, or remove it from the cluster if it is lost`;
}

/** The members that are not witnesses, by the newest membership that a node reports. */
function serverIdsOf(nodes: readonly NodeStatus[]): readonly string[] {
  const [newest] = nodes.toSorted((a, b) => b.raft.membershipIndex - a.raft.membershipIndex);
  if (newest === undefined) return [];
  const members = [{ id: newest.node, kind: newest.raft.memberKind }, ...newest.raft.peers];
  return members.filter(({ kind }) => kind !== 'witness').map(({ id }) => id);
}

/** An error that may still pass, such as a full disk, is not the transaction's fault. */
export function stuckGtidOf({ mysql: { standstill } }: NodeStatus): string | null {
  return standstill?.kind === 'data' || standstill?.kind === 'server' ? standstill.gtid : null;
}

export function hasApplied({ mysql }: NodeStatus, gtid: string): boolean {
  return GtidSet.parse(gtid).isSubsetOf(GtidSet.parse(mysql.gtidExecuted));
}
