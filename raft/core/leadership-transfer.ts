import { assert } from '../../base/assert.ts';
import type { Effect } from './effects.ts';
import { memberOf } from './membership.ts';
import { isRecentlyActive, progressOf, sendHeldBack } from './replication.ts';
import type { LeaderState, Transfer } from './role-state.ts';
import type { RaftState } from './state.ts';
import type { NodeId } from './types.ts';

// Leadership transfer (Raft thesis §3.10). The leader stops accepting proposals, brings the target
// up to date, and tells it to campaign at once. If anything goes wrong, the transfer is aborted at
// its deadline, and the leader continues.

/** Begins a requested transfer. It is rejected while any other transfer is under way. */
export function requestTransfer(
  state: RaftState,
  request: { readonly transferId: number; readonly target: NodeId | null },
): void {
  const { leader } = state;
  const { transferId } = request;
  if (leader === null) {
    end(state, { transferId, outcome: 'rejected', reason: 'this node does not lead' });
    return;
  }
  const target = request.target ?? bestTarget(state, leader);
  const reason = refusalOf(state, leader, target);
  if (reason !== null) end(state, { transferId, outcome: 'rejected', reason });
  else if (target !== null) beginTransfer(state, leader, { target, transferId });
}

/** The target must be a responsive voter, and no other transfer may be under way. */
export function beginTransfer(
  state: RaftState,
  leader: LeaderState,
  options: Omit<Transfer, 'sinceTick'>,
): void {
  assert(leader.transfer === null, 'one transfer at a time');
  leader.transfer = { ...options, sinceTick: state.tick };
  sendHeldBack(state, leader);
  continueTransfer(state, leader);
}

/** Sends TimeoutNow once the target has the whole log. Heartbeats repeat it, as it may be lost. */
export function continueTransfer(state: RaftState, leader: LeaderState): void {
  if (leader.transfer === null) return;
  const { target } = leader.transfer;
  if (!mayLead(state, target)) {
    abort(state, leader, `${target} is no longer a voter`);
    return;
  }
  if (progressOf(leader, target).matchIndex !== state.log.lastIndex) return;
  leader.hasOfferedLeadership = true;
  state.send(target, { kind: 'timeout-now', term: state.term }, 'nothing');
}

export function tickTransfer(state: RaftState, leader: LeaderState): void {
  if (leader.transfer === null) return;
  const { target, sinceTick } = leader.transfer;
  if (state.tick - sinceTick < state.config.transferTicksMax) return;
  leader.failedTransfers.set(target, (leader.failedTransfers.get(target) ?? 0) + 1);
  abort(state, leader, `${target} did not take over within ${state.config.transferTicksMax} ticks`);
}

function abort(state: RaftState, leader: LeaderState, reason: string): void {
  const transferId = leader.transfer?.transferId ?? null;
  leader.transfer = null;
  end(state, { transferId, outcome: 'aborted', reason });
}

/** Called when leadership is lost. A higher term counts as success: another node is taking over. */
export function endTransfer(
  state: RaftState,
  options: { readonly of: LeaderState; readonly isTermOver: boolean },
): void {
  const { transfer } = options.of;
  if (transfer === null) return;
  const { transferId } = transfer;
  options.of.transfer = null;
  if (options.isTermOver) {
    end(state, { transferId, outcome: 'handed-over', reason: 'a higher term was seen' });
  } else {
    const reason = 'this node gave up leadership before the target took over';
    end(state, { transferId, outcome: 'rejected', reason });
  }
}

/**
 * Chooses a successor among the voters that responded within an election timeout, never a witness.
 * It prefers, in this order: fewer failed transfers, not lagging far behind another, the rank,
 * having all committed entries, and the highest applied index, because that MySQL can be promoted
 * soonest.
 */
export function bestTarget(
  state: RaftState,
  leader: LeaderState,
  among: readonly NodeId[] = state.peers,
): NodeId | null {
  const able = among.filter(
    (peer) => mayLead(state, peer) && isRecentlyActive(state, leader, peer),
  );
  const appliedBy = (peer: NodeId): number => progressOf(leader, peer).appliedIndex ?? 0;
  const complete = able.filter(
    (peer) => progressOf(leader, peer).matchIndex >= state.log.commitIndex,
  );
  const appliedMin = Math.max(...complete.map(appliedBy)) - state.config.applyLagMax;
  const candidates = able
    .map((peer) => {
      const { matchIndex } = progressOf(leader, peer);
      const lags = appliedBy(peer) < appliedMin ? 1 : 0;
      const lacks = complete.includes(peer) ? 0 : 1;
      const untaken = leader.failedTransfers.get(peer) ?? 0;
      return { peer, untaken, lags, lacks, matchIndex };
    })
    .sort(
      (one, other) =>
        one.untaken - other.untaken ||
        one.lags - other.lags ||
        rankOf(state, one.peer) - rankOf(state, other.peer) ||
        one.lacks - other.lacks ||
        appliedBy(other.peer) - appliedBy(one.peer) ||
        other.matchIndex - one.matchIndex,
    );
  return candidates[0]?.peer ?? null;
}

export function rankOf({ ranks }: RaftState, id: NodeId): number {
  return ranks.get(id) ?? ranks.size;
}

function refusalOf(state: RaftState, leader: LeaderState, target: NodeId | null): string | null {
  if (leader.transfer !== null) return `a transfer to ${leader.transfer.target} is under way`;
  if (target === null) return 'no other voter has responded recently';
  if (target === state.config.self) return `${target} leads already`;
  const progress = leader.followers.get(target);
  if (progress === undefined || !mayLead(state, target)) {
    return `${target} is not a voter of this cluster`;
  }
  const isNew = progress.respondedAtTick === null;
  const mayStillAnswer = isNew && state.tick - leader.sinceTick < state.config.electionTicksMin;
  if (mayStillAnswer || isRecentlyActive(state, leader, target)) return null;
  return `${target} has not responded for an election timeout`;
}

/** A successor must be a voter, and not a witness, in the incoming configuration. */
function mayLead(state: RaftState, id: NodeId): boolean {
  const { incoming } = state.memberships.current.membership;
  return memberOf({ incoming, outgoing: [] }, id)?.kind === 'voter';
}

function end(
  state: RaftState,
  how: Omit<Extract<Effect, { readonly kind: 'transfer-ended' }>, 'kind'>,
): void {
  state.emit({ kind: 'transfer-ended', ...how });
}
