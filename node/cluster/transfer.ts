import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { takeOverMsMax } from '../../mysql-bridge/replication/flow/backlog-limits.ts';
import type { LocalMember, TransferReport } from './local-member.ts';
import { awaitMoves } from './moved-sessions.ts';
import type { Peers } from './peers.ts';
import type { ClusterStatus, NodeStatus } from './status/node-status.ts';
import { chooseSuccessor, type Successor } from './status/successor.ts';
import { nodeToWarm } from './warm-up.ts';

const pollMs = 50;
/** How long to wait for a follower that has just joined, or that lags for a moment. */
const readyWaitMs = scaledDeadline(3000);
/** How long to wait for the successor to be verified, while clients still write. */
const verifyWaitMs = scaledDeadline(8000);
const servingWaitMs = scaledDeadline(15_000);

export interface TransferOptions {
  readonly self: string;
  readonly local: Pick<LocalMember, 'handOver' | 'status' | 'transfer'>;
  readonly peers: Pick<Peers, 'status'>;
  /** Waits for this node to be warm. Absent if the switchover must not wait. */
  readonly warmUp?: ((node: string) => Promise<void>) | undefined;
  /** Asked after that wait. */
  readonly isWanted: () => boolean;
  /** The switchover goes ahead even if its target is not verified. */
  readonly isInsisted: boolean;
  readonly clock: Clock;
}

/**
 * Transfers leadership from this node to one that can serve soon, and reports when that node
 * accepts writes and the sessions have moved. Clients are not paused until a successor is found.
 * Every planned handover comes here, so this is where `hand-over-rule.ts` is enforced.
 */
export async function transferLeadership(
  target: string | null,
  options: TransferOptions,
): Promise<TransferReport> {
  const { self, local, clock } = options;
  const { raft } = local.status();
  // A node that does not lead refuses, and gives its own reason.
  if (raft.role !== 'leader') return await local.transfer(target);
  const { successor, nodes } = await awaitVerifiedSuccessor(target, options);
  if (successor.kind === 'none') {
    const isLeader = local.status().raft.role === 'leader';
    const reason = isLeader ? successor.reason : `${self} lost leadership while it waited`;
    return { outcome: 'refused', reason, from: self, to: target, durationMs: 0 };
  }
  const begunMs = clock.monotonicMs();
  const { target: chosen } = successor;
  const report = await local.transfer(chosen, async (signal) => {
    if (chosen !== null && !options.isInsisted) await local.handOver?.confirm(chosen, signal);
  });
  if (report.outcome !== 'handed-over') return report;
  const serving = await awaitServing(raft.term, options);
  // The former primary reports late, so that its polls do not prolong the pause.
  const servingMs = serving.kind === 'node' ? serving.forMs : 0;
  const durationMs = Math.max(0, clock.monotonicMs() - begunMs - servingMs);
  if (serving.kind === 'nobody') {
    return { ...report, durationMs, isServing: false, reason: serving.reason };
  }
  if (serving.id !== self) {
    const sessions = await awaitMoves(nodes, options);
    return { ...report, durationMs, isServing: true, to: serving.id, sessions };
  }
  const reason = `${report.to ?? 'the other node'} gave leadership back before it could serve`;
  return { ...report, durationMs, outcome: 'aborted', reason };
}

interface Choice {
  readonly successor: Successor;
  readonly nodes: ClusterStatus['nodes'];
}

/** If the best successor cannot be verified, another one may have been meanwhile. */
async function awaitVerifiedSuccessor(
  target: string | null,
  options: TransferOptions,
): Promise<Choice> {
  const { local, isInsisted } = options;
  const obstacleOf = async ({ successor }: Choice, msMax: number): Promise<string | null> =>
    successor.kind === 'ready' && successor.target !== null
      ? ((await local.handOver?.prepare(successor.target, msMax)) ?? null)
      : null;
  const first = await awaitWarmSuccessor(target, options);
  if ((await obstacleOf(first, verifyWaitMs)) === null) return first;
  const second = await awaitSuccessor(target, options);
  const reason = isInsisted ? null : await obstacleOf(second, 0);
  return reason === null ? second : { ...second, successor: { kind: 'none', reason } };
}

/** The successor is chosen again after a wait, because anything may have changed meanwhile. */
async function awaitWarmSuccessor(
  target: string | null,
  options: TransferOptions,
): Promise<Choice> {
  const { self, local, warmUp, isWanted } = options;
  const { term } = local.status().raft;
  const choice = await awaitSuccessor(target, options);
  const cold = nodeToWarm({ askedNode: self, nodes: choice.nodes }, target);
  if (cold === null || warmUp === undefined) return choice;
  await warmUp(cold.node);
  const isSameTerm = local.status().raft.term === term;
  if (isSameTerm && isWanted()) return await awaitSuccessor(target, options);
  const what = isSameTerm ? 'it was called off' : 'leadership changed';
  const reason = `${what} while ${cold.node} was being warmed`;
  return { ...choice, successor: { kind: 'none', reason } };
}

async function awaitSuccessor(
  target: string | null,
  { self, clock, local, peers }: TransferOptions,
): Promise<Choice> {
  let { nodes } = await peers.status();
  const mustName = local.handOver !== undefined;
  const untilMs = clock.monotonicMs() + readyWaitMs;
  for (;;) {
    const successor = chooseSuccessor(nodes, { self, target, takeOverMsMax, mustName });
    if (successor.kind === 'ready' || clock.monotonicMs() >= untilMs) return { successor, nodes };
    await clock.delay(pollMs);
    ({ nodes } = await peers.status());
  }
}

type Serving =
  | { readonly kind: 'node'; readonly id: string; readonly forMs: number }
  | { readonly kind: 'nobody'; readonly reason: string };

/** Waits for a node that accepts writes in a term after `term`. */
async function awaitServing(term: number, { clock, peers }: TransferOptions): Promise<Serving> {
  const untilMs = clock.monotonicMs() + servingWaitMs;
  for (;;) {
    const statuses = (await peers.status()).nodes.flatMap((node) =>
      node.kind === 'reached' ? [node.status] : [],
    );
    const later = statuses.filter(({ raft }) => raft.role === 'leader' && raft.term > term);
    const serving = later.find(({ proxy }) => proxy.isGateOpen);
    if (serving !== undefined) return { kind: 'node', id: serving.node, forMs: msInRole(serving) };
    if (clock.monotonicMs() >= untilMs) return { kind: 'nobody', reason: whyNotServing(later[0]) };
    await clock.delay(pollMs);
  }
}

/** By the node's own clock. */
function msInRole({ clockMs, mysql }: NodeStatus): number {
  return clockMs === undefined ? 0 : Math.max(0, clockMs - Date.parse(mysql.since));
}

function whyNotServing(leader: NodeStatus | undefined): string {
  if (leader === undefined) return 'no later leader is known yet';
  const { role, reason, takeOverSeconds } = leader.mysql;
  const time =
    takeOverSeconds === undefined ? '' : `, about ${takeOverSeconds} s of the log to apply`;
  return `${leader.node} leads, and takes no writes yet: its MySQL is ${role}, ${reason}${time}`;
}
