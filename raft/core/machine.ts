import { assertNever } from '../../base/assert.ts';
import type { Random } from '../../base/random.ts';
import { admitDisks } from './admission.ts';
import { tickLagTransfer } from './apply-lag.ts';
import { adoptBootstrap, tickBootstrap } from './bootstrap.ts';
import { tickCheckQuorum } from './check-quorum.ts';
import { compact, snapshotAt } from './compaction.ts';
import { checkRaftConfig, type RaftConfig } from './config.ts';
import type { Effect } from './effects.ts';
import {
  countOwnVote,
  receivePreVoteResponse,
  receiveTimeoutNow,
  receiveVoteResponse,
  tickElection,
} from './election.ts';
import {
  receiveReadIndexRequest,
  receiveReadIndexResponse,
  receiveReadOfLeader,
  tickForwardedReads,
} from './follower-reads.ts';
import { tickDeparting } from './followers.ts';
import { tickForcedTransfer } from './forced-transfer.ts';
import type { Input } from './inputs.ts';
import { introduceTo, receiveIntroduction, tickIntroductions } from './introductions.ts';
import { Invariants } from './invariants.ts';
import { continueTransfer, requestTransfer, tickTransfer } from './leadership-transfer.ts';
import { promoteLearner } from './learner-promotion.ts';
import type { RestoredState } from './log.ts';
import { followerDisconnected, leaderDisconnected, receivePortSign } from './lost-leader.ts';
import { advanceMembership, changeMembership, resumeChange } from './membership-change.ts';
import type { Message } from './messages.ts';
import { receiveStall } from './patience.ts';
import { isPing } from './ping.ts';
import { appendNoOp, type Proposal, propose } from './proposals.ts';
import { followerUnreachable, openRound, receiveRead, tickRounds } from './read-index.ts';
import { receiveAppendRequest } from './receive-append.ts';
import { advanceCommit, receiveAppendResponse } from './receive-append-response.ts';
import {
  receiveInstallSnapshot,
  receiveSnapshotFailed,
  receiveSnapshotInstalled,
} from './receive-snapshot.ts';
import { receivePreVoteRequest, receiveVoteRequest } from './receive-vote.ts';
import { notifyIfRemoved, receiveRemovedNotice } from './removal.ts';
import { broadcastCommitIndex, repeatOffers, sendHeldBack } from './replication.ts';
import type { LeaderState } from './role-state.ts';
import { becomeFollower } from './roles.ts';
import type { SnapshotMeta } from './snapshot.ts';
import { RaftState } from './state.ts';
import {
  isOnlyProgress,
  type LogProgress,
  type MachineStatus,
  type MemberView,
  statusOf,
} from './status.ts';
import type { LogIndex, NodeId, Term } from './types.ts';

/**
 * One Raft member as a deterministic state machine: `step` takes an input and returns effects. It
 * uses no clock, disk or network, and keeps no payloads. The caller executes the effects in order,
 * each once its condition holds, and reports the results as inputs. The same configuration, random
 * source and inputs always give the same effects.
 */
export class RaftMachine {
  readonly #state: RaftState;
  readonly #invariants: Invariants = new Invariants();
  #status: MachineStatus | null = null;

  constructor(options: {
    readonly config: RaftConfig;
    readonly random: Random;
    readonly restored: RestoredState;
  }) {
    checkRaftConfig(options.config);
    this.#state = new RaftState(options);
    this.#invariants.check(this.#state);
  }

  /** The view after the latest step; the same object until the next. */
  get status(): MachineStatus {
    this.#status ??= statusOf(this.#state);
    return this.#status;
  }

  get leadingTerm(): Term | null {
    return this.#state.leader === null ? null : this.#state.term;
  }

  get progress(): LogProgress {
    return this.#state.log;
  }

  get quorumRound(): number {
    return this.#state.leader?.reads.confirmed ?? 0;
  }

  isOnlyProgressSince(shown: MemberView): boolean {
    return isOnlyProgress(this.#state, shown);
  }

  /** The metadata for a snapshot at `index`; null unless that is an applied entry of this log. */
  describeSnapshot(index: LogIndex): SnapshotMeta | null {
    const { base, appliedIndex } = this.#state.log;
    const isNamed = index >= Math.max(1, base.index) && index <= appliedIndex;
    return isNamed ? snapshotAt(this.#state, index) : null;
  }

  step(input: Input): readonly Effect[] {
    this.#status = null;
    receive(this.#state, input);
    const effects = this.#state.takeEffects();
    this.#invariants.check(this.#state);
    return effects;
  }
}

function receive(state: RaftState, input: Input): void {
  switch (input.kind) {
    case 'tick':
      receiveTick(state);
      break;
    case 'stalled':
      receiveStall(state, input.ticks);
      break;
    case 'probe-disks':
      if (state.leader?.awaitsMore === false) appendNoOp(state, state.leader);
      break;
    case 'message':
      receiveMessage(state, input.from, input.message);
      break;
    case 'propose':
      receiveProposal(state, input);
      break;
    case 'persisted':
      receivePersisted(state, input.ioId);
      break;
    case 'read-index':
      receiveRead(state, input.readId);
      break;
    case 'read-index-of-leader':
      receiveReadOfLeader(state, input.readId);
      break;
    case 'transfer-leadership':
      requestTransfer(state, input);
      break;
    case 'change-membership':
      changeMembership(state, input);
      break;
    case 'step-down':
      stepDown(state);
      break;
    case 'applied':
      state.log.reportApplied(input.index);
      state.isLagging = input.isLagging === true;
      break;
    case 'set-electable':
    case 'set-barred':
    case 'set-server-up':
    case 'set-ranks':
      receiveSetting(state, input);
      break;
    case 'permit-bootstrap':
      state.hasBootstrapPermit = true;
      break;
    case 'peer-connected':
    case 'peer-unreachable':
    case 'peer-port':
    case 'send-failed':
      receiveLinkEvent(state, input);
      break;
    case 'compact':
      compact(state, input.upTo);
      break;
    case 'snapshot-installed':
      receiveSnapshotInstalled(state, input.meta);
      break;
    case 'snapshot-failed':
      receiveSnapshotFailed(state, input.meta);
      break;
    default:
      assertNever(input);
  }
}

function receiveSetting(
  state: RaftState,
  input: Extract<Input, { readonly kind: `set-${string}` }>,
): void {
  if (input.kind === 'set-electable') setElectable(state, input.isElectable);
  else if (input.kind === 'set-barred') setBarred(state, input.isBarred);
  else if (input.kind === 'set-server-up') state.isServerUp = input.isServerUp;
  else state.ranks = input.ranks;
}

function receiveLinkEvent(
  state: RaftState,
  input: Extract<Input, { readonly peer: NodeId }>,
): void {
  const { kind, peer } = input;
  if (kind === 'peer-connected') introduceTo(state, peer);
  else if (kind === 'peer-port') receivePortSign(state, peer, input.sign);
  else if (kind === 'send-failed' || state.leader !== null) receiveUnreachable(state, peer);
  else if (peer === state.leaderId) leaderDisconnected(state, peer);
  else followerDisconnected(state, peer);
}

function receiveTick(state: RaftState): void {
  state.tick += 1;
  const { leader } = state;
  state.overload.tick(state.tick, state.leaderId === null ? null : state.term);
  tickBootstrap(state);
  tickIntroductions(state);
  if (leader === null) tickElection(state);
  else tickLeader(state, leader);
  tickForwardedReads(state);
}

function tickLeader(state: RaftState, leader: LeaderState): void {
  if (!tickCheckQuorum(state, leader)) return;
  tickTransfer(state, leader);
  if (leader.isCutOff) return;
  tickDeparting(state, leader);
  if (!tickForcedTransfer(state, leader)) return;
  tickLagTransfer(state, leader);
  admitDisks(state, leader);
  promoteLearner(state, leader);
  sendHeldBack(state, leader);
  tickRounds(state, leader);
  leader.ticksSinceHeartbeat += 1;
  if (leader.ticksSinceHeartbeat < state.config.heartbeatTicks) {
    broadcastCommitIndex(state, leader);
    return;
  }
  openRound(state, leader);
  repeatOffers(state, leader);
  continueTransfer(state, leader);
}

/** Deferred membership changes run now, because the next proposal may defer them again. */
function receiveProposal(state: RaftState, proposal: Proposal): void {
  const { leader } = state;
  const wasAwaited = leader?.awaitsMore === true;
  propose(state, proposal);
  if (!wasAwaited || leader.awaitsMore) return;
  advanceMembership(state, leader);
  resumeChange(state, leader);
  admitDisks(state, leader);
  promoteLearner(state, leader);
}

function receiveMessage(state: RaftState, from: NodeId, message: Message): void {
  const isOther = from !== state.config.self;
  const wasNotified = isOther && notifyIfRemoved(state, from, message);
  if (!isOther || !shouldProcess(state, from, message)) {
    if (!wasNotified) state.refusedMessages += 1;
    return;
  }
  switch (message.kind) {
    case 'pre-vote-request':
      receivePreVoteRequest(state, from, message);
      break;
    case 'pre-vote-response':
      receivePreVoteResponse(state, from, message);
      break;
    case 'vote-request':
      receiveVoteRequest(state, from, message);
      break;
    case 'vote-response':
      receiveVoteResponse(state, from, message);
      break;
    case 'append-request':
      receiveAppendRequest(state, from, message);
      break;
    case 'append-response':
      receiveAppendResponse(state, from, message);
      break;
    case 'timeout-now':
      receiveTimeoutNow(state, from, message);
      break;
    case 'install-snapshot':
      receiveInstallSnapshot(state, from, message);
      break;
    case 'read-index-request':
      receiveReadIndexRequest(state, from, message);
      break;
    case 'read-index-response':
      receiveReadIndexResponse(state, from, message);
      break;
    case 'removed-notice':
      receiveRemovedNotice(state, message);
      break;
    case 'introduction':
      receiveIntroduction(state, from, message);
      if (message.firstMembership !== null) adoptBootstrap(state, message.firstMembership);
      break;
    default:
      assertNever(message);
  }
}

/**
 * Whether to process a message. Only the responses of members count (HAZARDS R3, I12). But a leader
 * or a candidate may be a member in a newer configuration than this node has (Raft thesis §4.1), so
 * requests of non-members are processed too, unless a known leader may be alive. A sole voter
 * ignores them, because it has the newest configuration. A node whose removal is not committed is
 * treated as a member.
 */
function shouldProcess(state: RaftState, from: NodeId, message: Message): boolean {
  if (state.isMember(from) || state.leaderId === from) return true;
  switch (message.kind) {
    case 'pre-vote-request':
    case 'vote-request':
    case 'append-request':
    case 'install-snapshot': {
      // A leader of an old term gets a response even if it was removed, so that it steps down.
      const isVoteAsked = message.kind === 'pre-vote-request' || message.kind === 'vote-request';
      if (!isVoteAsked && message.term < state.term) return true;
      if (state.mayBeMemberAgain(from)) return true;
      return !state.isOnlyVoter && (state.isWaiting || !state.mayALeaderBeAlive);
    }
    case 'append-response':
      return state.leader?.followers.has(from) === true;
    case 'read-index-request':
      return isPing(message);
    // An introduction only changes what is known about its sender.
    case 'introduction':
      return true;
    // A removed node asks the members that it knows, so a valid notice comes from one of them.
    case 'removed-notice':
    case 'timeout-now':
    case 'pre-vote-response':
    case 'vote-response':
    case 'read-index-response':
      return false;
    default:
      return assertNever(message);
  }
}

function receivePersisted(state: RaftState, ioId: number): void {
  state.writes.complete(ioId);
  countOwnVote(state);
  const { leader } = state;
  if (leader !== null) advanceCommit(state, leader);
}

function stepDown(state: RaftState): void {
  if (state.role.kind !== 'follower') {
    becomeFollower(state, { term: state.term, leaderId: null });
  }
  // Wait longer than any other node, so that another one leads next if it can.
  state.resetElectionTimer();
  state.electionTimeoutTicks = state.config.electionTicksMax;
}

function receiveUnreachable(state: RaftState, peer: NodeId): void {
  const { leader } = state;
  const progress = leader?.followers.get(peer);
  if (leader === null || progress === undefined) return;
  progress.probeAgain();
  followerUnreachable(state, leader, peer);
}

function setBarred(state: RaftState, isBarred: boolean): void {
  state.isBarred = isBarred;
  if (isBarred) stepDown(state);
}

/** Becoming unelectable also ends a campaign that is under way. */
function setElectable(state: RaftState, isElectable: boolean): void {
  state.isElectable = isElectable;
  const isCampaigning = state.role.kind === 'pre-candidate' || state.role.kind === 'candidate';
  if (!isElectable && isCampaigning) becomeFollower(state, { term: state.term, leaderId: null });
}
