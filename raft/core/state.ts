import { assert } from '../../base/assert.ts';
import type { Random } from '../../base/random.ts';
import type { RaftConfig } from './config.ts';
import type { Disk } from './disk.ts';
import type { Effect } from './effects.ts';
import type { Entry } from './entry.ts';
import { ForwardedReads } from './forwarded-reads.ts';
import { RaftLog, type RestoredState } from './log.ts';
import {
  allMembers,
  type MemberKind,
  type Membership,
  memberOf,
  voterSetsOf,
} from './membership.ts';
import { MembershipHistory, type MembershipRecord } from './membership-history.ts';
import type { BootstrapStage, Message } from './messages.ts';
import { Overload } from './overload.ts';
import { allVoters, type VoterSets } from './quorum.ts';
import {
  type LeaderSigns,
  type LeaderState,
  noSignsOf,
  type Patience,
  type RaftRole,
} from './role-state.ts';
import type { SnapshotMeta } from './snapshot.ts';
import {
  type HardState,
  type LogIndex,
  logIndex,
  type NodeId,
  type Role,
  type Term,
} from './types.ts';
import { Writes } from './writes.ts';

const incarnationsMax = 2 ** 32;

/** The writes that a message waits for: none, term and vote, or the log as well. */
export type Condition = 'nothing' | 'hard-state' | 'everything';

/** Another node's disk, according to its latest introduction. */
export interface ReportedDisk extends Disk {
  readonly incarnation: number;
  readonly stage: BootstrapStage;
  readonly reportedAtTick: number;
}

/** The content of a `role-changed` effect. */
export interface Announcement {
  readonly role: Role;
  readonly term: Term;
  readonly leaderId: NodeId | null;
}

/**
 * The whole state of a `RaftMachine`. The other files of the core implement Raft's rules on it.
 * This class only keeps the state consistent.
 */
export class RaftState {
  readonly config: RaftConfig;
  readonly random: Random;
  readonly memberships: MembershipHistory;
  readonly log: RaftLog;
  readonly writes: Writes;
  role: RaftRole = { kind: 'follower', leaderId: null };
  tick = 0;
  /** Ticks since the election timer was last reset. */
  electionElapsedTicks = 0;
  electionTimeoutTicks: number;
  /** Ticks since the last message from a leader. They are not counted while this node leads. */
  leaderSilenceTicks = 0;
  /** Null if no leader was heard in this term, or if it is not worth waiting for. */
  patience: Patience | null = null;
  leaderSigns: LeaderSigns = noSignsOf(null);
  /** When each member last answered a ping. */
  readonly pingAnswerTicks: Map<NodeId, number> = new Map<NodeId, number>();
  readonly overload: Overload;
  isElectable = true;
  /** See the input `set-barred`. */
  isBarred = false;
  /** True by default: in a new cluster no MySQL runs yet, and some node must lead. */
  isServerUp = true;
  /** A transfer prefers a member with a lower rank, and any ranked member to one without. */
  ranks: ReadonlyMap<string, number> = new Map();
  /** The local MySQL needs seconds for the rest of the log, however few its entries are. */
  isLagging = false;
  /** See `RaftConfig.needsBootstrapPermit`. */
  hasBootstrapPermit = false;
  /** The newest quorum round seen from the leader of the current term. */
  seenReadRound = 0;
  /** The write that the latest answer to a heartbeat waits for. */
  heartbeatAnswerIoId: number | null = null;
  /** The snapshot that is being fetched. */
  fetching: SnapshotMeta | null = null;
  /** Pre-votes denied because of apply lag since the last message from a leader. */
  lagDenials = 0;
  /** Reads that wait for a read index from the leader. */
  readonly forwardedReads: ForwardedReads = new ForwardedReads();
  /** Counts refused messages that no correct peer sends. */
  refusedMessages = 0;
  /** The disks that the other nodes have reported. */
  readonly disks: Map<NodeId, ReportedDisk> = new Map<NodeId, ReportedDisk>();
  /** The index of the configuration that removed this node, according to a peer; else 0. */
  removedAtIndex: LogIndex = logIndex(0);
  /** The content of the latest `role-changed` effect. */
  announced: Announcement;
  /** Drawn when it is first needed: see `ReadIndexRequest`. */
  #incarnation: number | null = null;
  #hardState: HardState;
  #effects: Effect[] = [];
  #peers: readonly NodeId[];

  constructor(options: {
    readonly config: RaftConfig;
    readonly random: Random;
    readonly restored: RestoredState;
  }) {
    const { config, random, restored } = options;
    this.config = config;
    this.random = random;
    this.overload = new Overload(config);
    this.memberships = new MembershipHistory(
      restored.snapshot?.membership ?? configuredMembership(config),
    );
    this.memberships.restoreEntries(restored.membershipEntries);
    this.#peers = this.#othersNow();
    this.log = new RaftLog(restored);
    this.writes = new Writes(restored.lastIndex);
    this.#hardState = restored.hardState;
    this.announced = { role: 'follower', term: this.term, leaderId: null };
    assert(this.term >= this.log.last.term, `the log is ahead of term ${this.term}`);
    this.electionTimeoutTicks = this.#drawElectionTimeout();
    // A leader may hold a lease that this node's vote must not break, so a start counts as contact
    // with a leader. A sole voter need not wait.
    if (this.isOnlyVoter) this.electionElapsedTicks = this.electionTimeoutTicks;
  }

  get term(): Term {
    return this.#hardState.term;
  }

  get votedFor(): NodeId | null {
    return this.#hardState.votedFor;
  }

  get leaderId(): NodeId | null {
    if (this.role.kind === 'leader') return this.config.self;
    return this.role.kind === 'follower' ? this.role.leaderId : null;
  }

  get incarnation(): number {
    this.#incarnation ??= this.random.below(0, incarnationsMax);
    return this.#incarnation;
  }

  get leader(): LeaderState | null {
    return this.role.kind === 'leader' ? this.role : null;
  }

  /** The voters of the current configuration. */
  get voters(): VoterSets {
    return this.memberships.voters;
  }

  /** The other members, in the order of the configuration in effect. */
  get peers(): readonly NodeId[] {
    return this.#peers;
  }

  /** This node's kind; null if the current configuration does not list it. */
  get memberKind(): MemberKind | null {
    return memberOf(this.memberships.current.membership, this.config.self)?.kind ?? null;
  }

  /** Whether this node votes, but has no database. */
  get isWitness(): boolean {
    const kind = this.memberKind;
    return kind === 'witness' || (kind === 'voter' && this.config.isStateless === true);
  }

  /**
   * Whether this node never applies entries. That comes from its settings, and not from the Raft
   * configuration, which may be truncated, or date from before this id was added again as a voter.
   */
  get isStateless(): boolean {
    return this.config.isStateless === true;
  }

  /** Whether this node is the sole voter, now and before the last change, so no other can lead. */
  get isOnlyVoter(): boolean {
    const { current, previous } = this.memberships;
    if (!isOnlyVoterOf(current.membership, this.config.self)) return false;
    // A leader that has just removed itself may still hold a lease that relies on this node.
    if (previous === null) return current.index === 0;
    return isOnlyVoterOf(previous.membership, this.config.self);
  }

  /** Nothing is known of the cluster yet: this node waits to be added. */
  get isWaiting(): boolean {
    return this.memberships.current.membership.incoming.length === 0;
  }

  /**
   * Learners and removed nodes never campaign (Raft thesis §4.2.1). But while a voter's removal is
   * not committed, it may have the only log that can win an election. So it still campaigns,
   * without counting its own vote (§4.2.2).
   */
  get mayCampaign(): boolean {
    const { current, previous } = this.memberships;
    if (this.hasRemovalNotice || this.isBarred || !this.mayVote) return false;
    if (this.isVoter(this.config.self)) return true;
    if (current.index <= this.log.commitIndex || previous === null) return false;
    return allVoters(voterSetsOf(previous.membership)).includes(this.config.self);
  }

  /**
   * Whether this disk is the one that the cluster has recorded for this node. A new disk lacks the
   * votes and the entries of its predecessor, so the node neither votes nor campaigns until a
   * committed configuration lists the disk.
   */
  get mayVote(): boolean {
    const { disk, self } = this.config;
    if (disk === undefined) return true;
    const settled = this.memberships.settledDisk(self, this.log.commitIndex);
    return settled === undefined ? !disk.isNew : settled === disk.id;
  }

  /** Whether a peer has reported this node's removal, and the log has no newer configuration. */
  get hasRemovalNotice(): boolean {
    return this.removedAtIndex > 0 && this.removedAtIndex >= this.memberships.current.index;
  }

  /** If true, a vote could depose a live leader that may hold a lease (Raft thesis §4.2.3). */
  get mayALeaderBeAlive(): boolean {
    if (this.isOnlyVoter) return false;
    // The lease of a leader that is cut off has run out, and the others may need its vote.
    if (this.role.kind === 'leader') return !this.role.isCutOff;
    if (this.hasLeaderEnded) return false;
    return this.leaderSilenceTicks < this.config.electionTicksMin;
  }

  get hasLeaderEnded(): boolean {
    return this.leaderSigns.hasEnded && !this.leaderSigns.hasLostOthers;
  }

  get bootstrapStage(): BootstrapStage {
    // Empty nodes would tell each other of a lost cluster for ever, and no permit could end that.
    const hasBootstrappedPeer =
      this.config.needsBootstrapPermit !== true &&
      [...this.disks.values()].some(({ stage }) => stage === 'born');
    if (this.log.lastIndex > 0 || hasBootstrappedPeer) return 'born';
    return this.tick < (this.config.bootstrapTicks ?? 0) ? 'waiting' : 'ready';
  }

  /**
   * Whether the node reports another disk than the current configuration records for it. A log of
   * version 0.1.0a records none, and relies only on disks that this version wrote.
   */
  hasOtherDisk(id: NodeId): boolean {
    const reported = this.disks.get(id);
    if (reported === undefined) return false;
    const recorded = memberOf(this.memberships.current.membership, id)?.disk;
    return recorded === undefined ? reported.isNew : recorded !== reported.id;
  }

  /** A node that lost data may have voted in a later term, so its answers count in no quorum. */
  hasForgotten(id: NodeId): boolean {
    return this.hasOtherDisk(id) || this.leader?.oldCopies.has(id) === true;
  }

  /** Absent until a peer has been told it. */
  get announcedIncarnation(): number | undefined {
    return this.#incarnation ?? undefined;
  }

  isMember(id: NodeId): boolean {
    return id === this.config.self ? this.memberKind !== null : this.#peers.includes(id);
  }

  /** Whether a truncation of the current, uncommitted configuration would make it a member. */
  mayBeMemberAgain(id: NodeId): boolean {
    const { current, previous } = this.memberships;
    if (current.index <= this.log.commitIndex || previous === null) return false;
    return memberOf(previous.membership, id) !== null;
  }

  isVoter(id: NodeId): boolean {
    return this.voters.incoming.includes(id) || this.voters.outgoing.includes(id);
  }

  /**
   * Invariant: the term never goes back, and a vote is given at most once in it (HAZARDS I6, I7).
   */
  setHardState(next: HardState): void {
    const { term, votedFor } = this.#hardState;
    assert(next.term >= term, `term ${term} goes back to ${next.term}`);
    if (next.term === term) {
      assert(votedFor === null || next.votedFor === votedFor, `a second vote in term ${term}`);
      if (next.votedFor === votedFor) return;
    } else {
      this.seenReadRound = 0;
      this.patience = null;
    }
    this.#hardState = next;
    this.writes.stageHardState(next);
  }

  resetElectionTimer(): void {
    this.electionElapsedTicks = 0;
    this.electionTimeoutTicks = this.#drawElectionTimeout();
  }

  /** Invariant: truncation and appends reach the log and the next write together. */
  truncateFrom(index: LogIndex): void {
    this.log.truncateFrom(index);
    this.writes.stageTruncation(index);
    if (this.memberships.truncateFrom(index)) this.#announceMembership();
  }

  compact(snapshot: SnapshotMeta): void {
    this.log.compact(snapshot);
    this.writes.stageCompaction(snapshot);
  }

  /** Replaces the whole log and its configurations with a snapshot, which is committed. */
  resetTo(snapshot: SnapshotMeta): void {
    const { commitIndex: committedBefore, lastIndex: lastIndexBefore } = this.log;
    this.log.reset(snapshot);
    this.writes.stageReset(snapshot, { committedBefore, lastIndexBefore });
    this.memberships.restore(snapshot.membership ?? configuredMembership(this.config));
    this.#announceMembership();
    this.emit({ kind: 'committed', commitIndex: this.log.commitIndex });
  }

  /** Returns whether an entry is a configuration, which applies at once (Raft thesis §4.1). */
  append(entries: readonly Entry[]): boolean {
    this.log.append(entries);
    this.writes.stageEntries(entries);
    const hasMembership = this.memberships.append(entries);
    if (hasMembership) this.#announceMembership();
    return hasMembership;
  }

  emit(effect: Effect): void {
    this.#effects.push(effect);
  }

  send(to: NodeId, message: Message, condition: Condition): void {
    this.#effects.push({ kind: 'send', to, message, after: this.#after(condition) });
  }

  /** Returns the step's effects. The write comes first, because appends are sent from it. */
  takeEffects(): readonly Effect[] {
    const effects = this.#effects;
    const persist = this.writes.take(this.log.lastIndex);
    if (effects.length > 0) this.#effects = [];
    return persist === null ? effects : [persist, ...effects];
  }

  commitTo(index: LogIndex): void {
    if (index <= this.log.commitIndex) return;
    this.log.commitTo(index);
    this.emit({ kind: 'committed', commitIndex: index });
  }

  #after(condition: Condition): number | null {
    switch (condition) {
      case 'nothing':
        return null;
      case 'hard-state':
        return this.writes.hardState;
      case 'everything':
        return this.writes.everything;
    }
  }

  #announceMembership(): void {
    this.#peers = this.#othersNow();
    const { index, membership } = this.memberships.current;
    this.emit({ kind: 'membership-changed', index, membership });
  }

  #othersNow(): readonly NodeId[] {
    return allMembers(this.memberships.current.membership)
      .map(({ id }) => id)
      .filter((id) => id !== this.config.self);
  }

  #drawElectionTimeout(): number {
    const { electionTicksMin, electionTicksMax } = this.config;
    // Nodes with a database campaign before a witness, which would only transfer leadership.
    // Witnesses need random timeouts too, or a majority of them could split the vote forever.
    if (this.isWitness) {
      return this.random.below(electionTicksMax, 2 * electionTicksMax - electionTicksMin);
    }
    return this.random.below(electionTicksMin, electionTicksMax);
  }
}

function isOnlyVoterOf(membership: Membership, id: NodeId): boolean {
  const voters = allVoters(voterSetsOf(membership));
  return voters.length === 1 && voters[0] === id;
}

/** The initial members, which apply while the log has no configuration. */
function configuredMembership({ initialMembers }: RaftConfig): MembershipRecord {
  return { index: logIndex(0), membership: { incoming: initialMembers, outgoing: [] } };
}
