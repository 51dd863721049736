import { scaledDeadline } from '../../base/deadline.ts';
import type { AdminPeer, NodeAnswers, NodeRequest } from './cluster-link.ts';
import type { DrainReport, DrainRequest } from './drain.ts';
import { confirmUpgrade, type FinishReport } from './finish-upgrade.ts';
import type {
  KeepReport,
  RestartReport,
  SnapshotReport,
  TransferReport,
  WarmReport,
} from './local-member.ts';
import { type MemberReport, type MemberRequest, newcomerFault } from './member-change.ts';
import type { ClusterOptions, Peers } from './peers.ts';
import { witnessRole } from './status/cluster-summary.ts';
import { drainRefusal } from './status/drain-refusal.ts';
import { type ClusterStatus, type NodeStatus, reachedOf } from './status/node-status.ts';
import { hasSnapshotSpace } from './status/snapshot-space.ts';
import type { StatementRequest } from './status/suspect-statement.ts';
import { answerReplay, type DecisionRequest, type ReplayReport } from './stuck-transactions.ts';
import { transferLeadership } from './transfer.ts';
import { requestWarmUpMs, warmUp } from './warm-up.ts';

export interface RequestSource {
  /**
   * Another node forwarded the request. It is never forwarded again, because two nodes that each
   * take the other for the leader would pass it back and forth for ever.
   */
  readonly isForwarded: boolean;
}

interface TransferRequest extends WarmUpRequest {
  /** An operator keeps the target's data, or the primary cannot go on. See `transfer.ts`. */
  readonly isInsisted?: boolean;
}

/** The wait for the target of a planned switchover to be warm. */
interface WarmUpRequest {
  /** How long it may take. */
  readonly warmMs?: number;
  /** Returning false ends the wait, and calls the switchover off. */
  readonly isWanted?: () => boolean;
}

type Forwarded<Report> =
  | { readonly outcome: 'answered'; readonly report: Report }
  | { readonly outcome: 'refused' | 'unknown'; readonly reason: string };

const forwardTimeoutMs = scaledDeadline(60_000);
/** Longer than a drain takes with the largest settings that `node.yaml` is likely to have. */
const drainTimeoutMs = 1_200_000;
/** A node tries changed options on a temporary server before it answers. */
const restartTimeoutMs = scaledDeadline(120_000);
const snapshotTimeoutMs = scaledDeadline(5000);
const warmTimeoutMs = scaledDeadline(4000);

/**
 * What an operator can ask of the cluster. Any node accepts a request, and forwards it to the node
 * that must carry it out. If that node does not answer, the outcome is `unknown`.
 */
export class Operations {
  readonly #options: ClusterOptions;
  readonly #peers: Peers;

  constructor(options: ClusterOptions, peers: Peers) {
    this.#options = options;
    this.#peers = peers;
  }

  /** Transfers leadership to `target`; null chooses a follower that can serve soon. */
  async transfer(
    target: string | null,
    {
      warmMs = requestWarmUpMs,
      isWanted = () => true,
      isInsisted = false,
      ...source
    }: RequestSource & TransferRequest,
  ): Promise<TransferReport> {
    const { self, local, clock } = this.#options;
    if (target !== null && local.status().raft.leaderId === target) {
      const reason = `${target} leads already`;
      return { outcome: 'refused', reason, from: target, to: target, durationMs: 0 };
    }
    const leader = this.#leaderToForwardTo(source);
    if (leader === null) {
      return await transferLeadership(target, {
        self,
        local,
        clock,
        peers: this.#peers,
        warmUp: warmMs > 0 ? (node) => this.warmUp(node, { warmMs, isWanted }) : undefined,
        isWanted,
        isInsisted,
      });
    }
    const isWarmedFirst = warmMs > 0;
    const forwarded = await this.#forward(leader, {
      kind: 'transfer',
      target,
      isWarmedFirst,
      ...(isInsisted && { isInsisted }),
    });
    return forwarded.outcome === 'answered'
      ? forwarded.report
      : { ...forwarded, from: leader.id, to: target, durationMs: 0 };
  }

  /** Waits until a replica is warm enough to take over from this node. */
  async warmUp(
    node: string,
    { warmMs = requestWarmUpMs, isWanted = () => true }: WarmUpRequest,
  ): Promise<void> {
    const { local, clock } = this.#options;
    await warmUp({
      hurry: async () => (await this.warm(node, { isForwarded: false })).warmth,
      poll: () => this.#peers.status(),
      term: local.status().raft.term,
      waitMs: warmMs,
      onWait: isWanted,
      clock,
    });
  }

  /** Has a replica warm its buffer pool at full speed for a few seconds. */
  async warm(node: string, { isForwarded }: RequestSource): Promise<WarmReport> {
    const { self, members, local, link } = this.#options;
    if (node === self) return { warmth: (await local.warm?.()) ?? null };
    const peer = members.find(({ id }) => id === node);
    if (peer === undefined || isForwarded) return { warmth: null };
    const options = { timeoutMs: warmTimeoutMs, forwardedBy: self };
    const reply = await link.send(peer, { kind: 'warm', node }, options);
    return reply.kind === 'answered' ? reply.answer : { warmth: null };
  }

  /** Takes a node out of service, or puts it back. The node that was asked first checks a drain. */
  async drain(
    { node, isDrained, isWarmedFirst = true }: DrainRequest,
    { isForwarded }: RequestSource,
  ): Promise<DrainReport> {
    const { self, members, local, link } = this.#options;
    if (isDrained && !isForwarded) {
      const reason = drainRefusal(await this.#peers.status(), node);
      if (reason !== null) return { outcome: 'refused', reason };
    }
    if (node === self && local.drain !== undefined)
      return await local.drain.set(isDrained, { isWarmedFirst });
    const peer = members.find(({ id }) => id === node && id !== self);
    if (peer === undefined || isForwarded)
      return { outcome: 'refused', reason: `${self} cannot carry this out` };
    const options = { timeoutMs: isDrained ? drainTimeoutMs : forwardTimeoutMs, forwardedBy: self };
    const reply = await link.send(peer, { kind: 'drain', node, isDrained, isWarmedFirst }, options);
    if (reply.kind === 'answered') return reply.answer;
    return reply.kind === 'rejected'
      ? { outcome: 'refused', reason: `it answered with ${reply.reason}` }
      : { outcome: 'unknown', reason: `it did not confirm the request: ${reply.reason}` };
  }

  async changeMembers(change: MemberRequest, source: RequestSource): Promise<MemberReport> {
    const leader = this.#leaderToForwardTo(source);
    if (leader === null) return await this.#changeMembersHere(change);
    const forwarded = await this.#forward(leader, { kind: 'change-members', change });
    return forwarded.outcome === 'answered' ? forwarded.report : forwarded;
  }

  /** Lists the transactions that servers refuse. With a decision, replaces or skips one. */
  async replay(decision: DecisionRequest | null, source: RequestSource): Promise<ReplayReport> {
    const { local } = this.#options;
    const leader = this.#leaderToForwardTo(source);
    if (leader !== null) {
      const reply = await this.#forward(leader, { kind: 'replay', decision });
      return reply.outcome === 'answered' ? reply.report : { ...reply, transactions: [] };
    }
    const mayAnswer = decision === null || local.status().raft.role === 'leader';
    if (local.replay !== undefined && mayAnswer)
      return await answerReplay(decision, reachedOf(await this.#peers.status()), local.replay);
    const reason = 'no node with MySQL leads; try again when a majority of the nodes runs';
    return { outcome: 'refused', reason, transactions: [] };
  }

  async finishUpgrade(): Promise<FinishReport> {
    return confirmUpgrade(await this.#peers.status());
  }

  /**
   * Restarts one node with its MySQL server. The caller decides whether the cluster can spare it.
   */
  async restart(node: string): Promise<RestartReport> {
    const { self, members, link, onRestart } = this.#options;
    const peer = members.find(({ id }) => id === node && id !== self);
    if (peer === undefined) {
      const reason = onRestart === undefined ? 'it cannot run now' : await onRestart();
      return reason === null
        ? { outcome: 'restarting', reason: '' }
        : { outcome: 'refused', reason };
    }
    const options = { timeoutMs: restartTimeoutMs, forwardedBy: self };
    const reply = await link.send(peer, { kind: 'restart', node }, options);
    if (reply.kind === 'answered') return reply.answer;
    const { kind, reason } = reply;
    return { outcome: kind === 'rejected' ? 'refused' : 'unknown', reason };
  }

  /** Has a node put its data back into service although it is marked for rebuild. */
  async keepMarked(node: string, { isForwarded }: RequestSource): Promise<KeepReport> {
    const { self, members, local, link } = this.#options;
    if (node === self)
      return local.keepMarked?.() === true
        ? { outcome: 'begun', reason: '' }
        : { outcome: 'refused', reason: 'it is not marked for rebuild' };
    const peer = members.find(({ id }) => id === node);
    if (peer === undefined || isForwarded)
      return { outcome: 'refused', reason: `${self} does not know that node` };
    const options = { timeoutMs: forwardTimeoutMs, forwardedBy: self };
    const reply = await link.send(peer, { kind: 'keep-marked', node }, options);
    if (reply.kind === 'answered') return reply.answer;
    const { kind, reason } = reply;
    return { outcome: kind === 'rejected' ? 'refused' : 'unknown', reason };
  }

  /** Starts a snapshot on the node `wanted`; null chooses a replica. */
  async takeSnapshot(wanted: string | null): Promise<SnapshotReport> {
    const { self, members, local, link } = this.#options;
    const node = wanted ?? nodeToCopy(await this.#peers.status());
    const peer = members.find(({ id }) => id === node && id !== self);
    if (peer === undefined) return { ...local.takeSnapshot(), node: self };
    const request = { kind: 'take-snapshot', node } as const;
    const reply = await link.send(peer, request, {
      timeoutMs: snapshotTimeoutMs,
      forwardedBy: self,
    });
    if (reply.kind === 'answered') return reply.answer;
    return reply.kind === 'unanswered'
      ? { outcome: 'unknown', reason: `it did not answer: ${reply.reason}`, node }
      : { outcome: 'refused', reason: `it answered with ${reply.reason}`, node };
  }

  /** Applies the report on this node, and sends it to the others unless one of them sent it. */
  applyStatementRequest(statements: StatementRequest, { isForwarded }: RequestSource): void {
    this.#options.local.applyStatementRequest(statements);
    if (!isForwarded) this.#peers.broadcastStatements(statements);
  }

  /** A new node is queried first, so that a wrong address changes nothing. */
  async #changeMembersHere(change: MemberRequest): Promise<MemberReport> {
    const { local, self } = this.#options;
    const { node: id, address, ifMembershipIndex } = change;
    const { raft, declared } = local.status();
    if (declared !== undefined)
      return {
        outcome: 'refused',
        reason: 'the members are declared: change `members` in node.yaml on all nodes',
      };
    if (ifMembershipIndex !== undefined && ifMembershipIndex !== raft.membershipIndex)
      return { outcome: 'refused', reason: 'the members have changed meanwhile', isOutdated: true };
    const endsVote = change.kind === 'remove' || change.kind === 'demote';
    if (endsVote && id === self && raft.role === 'leader') return await this.#handOverFirst(change);
    if (address === undefined) return await local.changeMembers(change);
    const peer = { id, host: address.host, adminPort: address.port + 1 };
    const newcomer = await this.#peers.statusOf(peer);
    const reached = reachedOf(await this.#peers.status());
    const reason = newcomerFault(newcomer, {
      leader: local.status(),
      reached,
      raftPort: address.port,
    });
    if (reason !== null) return { outcome: 'refused', reason };
    const isWitness = newcomer.kind === 'reached' && newcomer.status.mysql.role === witnessRole;
    return await local.changeMembers({ ...change, isWitness });
  }

  /**
   * A primary that loses its vote loses the commits in progress, as in a crash. So it hands over
   * first, and its successor makes the change. That node keeps its vote, so the request ends there.
   */
  async #handOverFirst(change: MemberRequest): Promise<MemberReport> {
    const { outcome, reason, to } = await this.transfer(null, { isForwarded: true });
    const successor = this.#options.members.find(({ id }) => id === to && id !== change.node);
    if (outcome !== 'handed-over' || successor === undefined) {
      const what = change.kind === 'remove' ? 'removal' : 'demotion';
      const why = `${change.node} leads, and the switchover before its ${what} failed: ${reason}`;
      return { outcome: 'refused', reason: why };
    }
    const forwarded = await this.#forward(successor, { kind: 'change-members', change });
    return forwarded.outcome === 'answered' ? forwarded.report : forwarded;
  }

  /** Null if this node must answer itself: it leads, knows no leader, or may not forward. */
  #leaderToForwardTo({ isForwarded }: RequestSource): AdminPeer | null {
    if (isForwarded) return null;
    const { local, self, members } = this.#options;
    const { leaderId } = local.status().raft;
    return members.find(({ id }) => id === leaderId && id !== self) ?? null;
  }

  async #forward<Request extends NodeRequest>(
    leader: AdminPeer,
    request: Request,
  ): Promise<Forwarded<NodeAnswers[Request['kind']]>> {
    const { link, self } = this.#options;
    const options = { timeoutMs: forwardTimeoutMs, forwardedBy: self };
    const reply = await link.send(leader, request, options);
    if (reply.kind === 'answered') return { outcome: 'answered', report: reply.answer };
    const what = reply.kind === 'unanswered' ? 'did not answer:' : 'answered with';
    const reason = `the leader ${leader.id} ${what} ${reply.reason}`;
    return { outcome: reply.kind === 'rejected' ? 'refused' : 'unknown', reason };
  }
}

/**
 * A replica with space for a snapshot; the asked node if possible, so that a backup finds the copy
 * on its own disk. If only the primary's node has the space, it clones a replica.
 */
function nodeToCopy(cluster: ClusterStatus): string {
  const { askedNode } = cluster;
  const inRole = (role: string): readonly NodeStatus[] =>
    reachedOf(cluster).filter(({ mysql }) => mysql.role === role && !mysql.repair?.damage);
  const [replicas, primaries] = [inRole('replica'), inRole('primary')];
  const isAsked = ({ node }: NodeStatus): boolean => node === askedNode;
  const ordered = [...replicas.filter(isAsked), ...replicas];
  const mayClone = primaries.filter(({ snapshots }) => snapshots?.isStanding === false);
  return ([...ordered, ...mayClone].find(hasSnapshotSpace) ?? ordered[0])?.node ?? askedNode;
}
