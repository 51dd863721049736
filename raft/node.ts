import { assert, assertNever } from '../base/assert.ts';
import type { Random } from '../base/random.ts';
import type { Effect } from './core/effects.ts';
import type { Entry } from './core/entry.ts';
import { RaftMachine } from './core/machine.ts';
import type { MemberChange } from './core/member-changes.ts';
import { allMembers, isJoint, type Membership } from './core/membership.ts';
import type { MembershipRecord } from './core/membership-history.ts';
import type { SnapshotMeta } from './core/snapshot.ts';
import type { LogProgress } from './core/status.ts';
import type { LogIndex, NodeId, Term } from './core/types.ts';
import { EffectRunner, type Notice } from './effect-runner.ts';
import { ElectionCauses } from './election-causes.ts';
import { compacted, NotLeaderError, proposalError, ShuttingDownError } from './errors.ts';
import { HandOver } from './hand-over.ts';
import { LeaderWatch } from './leader-watch.ts';
import { LeaderLease, leaseDurationMs } from './lease.ts';
import { ListenerList } from './listener-list.ts';
import type { Machine } from './machine.ts';
import { MembershipCallers } from './membership-callers.ts';
import type { RaftNodeOptions } from './node-options.ts';
import type { EntryRange } from './peer-outbox.ts';
import { PeerSilence } from './peer-silence.ts';
import type { CommitListener, ProposalReceipt, Raft, RaftStatus } from './raft-api.ts';
import { SnapshotExchange } from './snapshot-exchange.ts';
import { StatusFeed } from './status-feed.ts';
import { Ticker } from './ticker.ts';
import { TurnLoop } from './turn-loop.ts';
import { isRead, type ReadKind, WaitingReads } from './waiting-reads.ts';

/** Creates a node from the state in its store. `random` only decides election timeouts. */
export function createRaftNode(
  options: Omit<RaftNodeOptions, 'machine'> & { readonly random: Random },
): RaftNode {
  const { config, random, store } = options;
  const machine = new RaftMachine({ config, random, restored: store.opened });
  return new RaftNode({ ...options, machine });
}

const defaultTickMs = 25;
const defaultDriftBound = 0.1;
// Large payloads are views of the messages they came in, so that memory is up to twice this.
const defaultCacheBytesMax = 12 * 1024 * 1024;

type Lifecycle = 'new' | 'open' | 'closed';

/**
 * One Raft member: the state machine, connected to its log, its peers and a clock. `TurnLoop` steps
 * the machine, `EffectRunner` executes the effects, and listeners are called after each turn.
 */
export class RaftNode implements Raft {
  readonly #options: RaftNodeOptions;
  readonly #tickMs: number;
  readonly #machine: Machine;
  readonly #loop: TurnLoop;
  readonly #runner: EffectRunner;
  readonly #ticker: Ticker;
  readonly #handOver: HandOver;
  readonly #causes: ElectionCauses;
  readonly #lease: LeaderLease;
  readonly #reads = new WaitingReads();
  readonly #memberships = new MembershipCallers();
  readonly #snapshots: SnapshotExchange;
  readonly #feed: StatusFeed;
  readonly #commitListeners = new ListenerList<CommitListener>();
  readonly #closing = new AbortController();
  #lifecycle: Lifecycle = 'new';
  /** The term this node leads in, as the lease knows it. */
  #leaseTerm: Term | null = null;

  constructor(options: RaftNodeOptions) {
    this.#options = options;
    this.#machine = options.machine;
    const silence = new PeerSilence(options.config.electionTicksMin);
    this.#feed = new StatusFeed(options.machine, silence, options.logger);
    this.#tickMs = options.tickMs ?? defaultTickMs;
    this.#lease = new LeaderLease({
      durationMs: leaseDurationMs({
        electionTicksMin: options.config.electionTicksMin,
        tickMs: this.#tickMs,
        driftBound: options.driftBound ?? defaultDriftBound,
      }),
    });
    this.#causes = new ElectionCauses({
      ...options,
      self: options.config.self,
      electionMsMin: this.#electionMsMin,
    });
    this.#loop = this.#buildLoop();
    this.#runner = this.#buildRunner(options);
    this.#handOver = new HandOver({
      clock: options.clock,
      logger: options.logger,
      abdicationMsMax: this.#electionMsMin,
      status: () => this.status,
      onInput: (input) => this.#loop.enqueue(input),
      signal: this.#closing.signal,
    });
    this.#snapshots = new SnapshotExchange({
      store: options.snapshots ?? null,
      logger: options.logger,
      send: (to, message) => options.transport.send(to, message),
      onInput: (input) => this.#loop.enqueue(input),
      commitIndex: () => this.#machine.progress.commitIndex,
      tickMs: this.#tickMs,
      onFatal: (error) => this.#fail(error),
      signal: this.#closing.signal,
    });
    this.#ticker = this.#buildTicker(options);
  }

  /** Begins to listen, to connect and to count time. Rejects as `Transport.open` does. */
  async open(): Promise<void> {
    assert(this.#lifecycle === 'new', 'a node is opened once');
    this.#lifecycle = 'open';
    await this.#options.transport.open({
      onMessage: (from, message) => this.#loop.enqueue({ kind: 'message', from, message }),
      onPeer: (peer, state) => this.#onPeer(peer, state),
      onPort: (peer, sign) => this.#loop.enqueue({ kind: 'peer-port', peer, sign }),
    });
    if (this.#isOver()) return;
    this.#updateTransportMembers(
      this.#machine.status.membershipIndex,
      this.#machine.status.membership,
    );
    this.#ticker.start();
    this.#loop.wake();
  }

  /** Stops at once: nothing more is sent or written, and waiting calls reject. Idempotent. */
  async close(): Promise<void> {
    this.#end();
    await this.#options.transport.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  get status(): RaftStatus {
    return this.#feed.status;
  }

  get progress(): LogProgress {
    return this.#machine.progress;
  }

  propose(payloads: readonly Uint8Array[], { hasMore = false } = {}): ProposalReceipt {
    if (this.#isOver()) throw new ShuttingDownError();
    const answer = this.#loop
      .stepNow({ kind: 'propose', payloads, hasMore })
      .find(isProposalAnswer);
    assert(answer !== undefined, 'a proposal is answered in its step');
    if (answer.kind === 'proposal-rejected') throw proposalError(answer);
    return { term: answer.term, firstIndex: answer.firstIndex, count: answer.count };
  }

  readIndex(): Promise<LogIndex> {
    return this.#read('read-index');
  }

  readIndexOfLeader(): Promise<LogIndex> {
    return this.#read('read-index-of-leader');
  }

  leaseUntilMs(): number {
    const { isLeaseOn = false } = this.#options.config;
    if (!isLeaseOn || this.#isOver()) return 0;
    const { leaderReadyIndex, isTransferring, isLeaseSafe } = this.#machine.status;
    return leaderReadyIndex !== null && !isTransferring && isLeaseSafe ? this.#lease.untilMs : 0;
  }

  transferLeadership(target: NodeId | null): Promise<void> {
    if (this.#isOver()) return Promise.reject(new ShuttingDownError());
    return this.#handOver.transfer(target);
  }

  changeMembership(changes: readonly MemberChange[]): Promise<LogIndex> {
    if (this.#isOver()) return Promise.reject(new ShuttingDownError());
    const { promise, changeId } = this.#memberships.join();
    this.#loop.enqueue({ kind: 'change-membership', changeId, changes });
    return promise;
  }

  abdicate(reason: string, successor?: NodeId): void {
    if (!this.#isOver()) this.#handOver.abdicate(reason, successor);
  }

  setApplied(index: LogIndex, options?: { readonly isLagging: boolean }): void {
    this.#loop.enqueue({ kind: 'applied', index, ...options });
  }

  setElectable(isElectable: boolean): void {
    this.#loop.enqueue({ kind: 'set-electable', isElectable });
  }

  /** See `OriginGuardOptions.onBarred`. */
  setBarred(isBarred: boolean): void {
    this.#loop.enqueue({ kind: 'set-barred', isBarred });
  }

  /** See `RaftConfig.needsBootstrapPermit`. */
  permitBootstrap(): void {
    this.#loop.enqueue({ kind: 'permit-bootstrap' });
  }

  setServerUp(isServerUp: boolean): void {
    this.#loop.enqueue({ kind: 'set-server-up', isServerUp });
  }

  setRanks(ranks: ReadonlyMap<string, number>): void {
    this.#loop.enqueue({ kind: 'set-ranks', ranks });
  }

  compact(upTo: LogIndex): void {
    const { snapshots, config } = this.#options;
    const mayCompact = snapshots !== undefined || config.isStateless === true;
    assert(mayCompact, 'who drops entries can give away or take a snapshot in their place');
    this.#loop.enqueue({ kind: 'compact', upTo });
  }

  describeSnapshot(index: LogIndex): SnapshotMeta | null {
    return this.#machine.describeSnapshot(index);
  }

  async read(range: EntryRange): Promise<readonly Entry[]> {
    if (this.#isOver()) throw new ShuttingDownError();
    // The disk may still hold what a snapshot has replaced, and that was perhaps never committed.
    if (range.first < this.status.firstIndex) throw compacted(range.first, this.status.firstIndex);
    return await this.#runner.read(range);
  }

  onChange(listener: (status: RaftStatus) => void): () => void {
    return this.#feed.changeListeners.add(listener);
  }

  onProgress(listener: () => void): () => void {
    return this.#feed.progressListeners.add(listener);
  }

  onCommit(listener: CommitListener): () => void {
    return this.#commitListeners.add(listener);
  }

  #read(kind: ReadKind): Promise<LogIndex> {
    if (this.#isOver()) return Promise.reject(new ShuttingDownError());
    const { promise, opened } = this.#reads.join(kind);
    if (opened !== null) this.#loop.enqueue({ kind, readId: opened });
    return promise;
  }

  #isOver(): boolean {
    return this.#lifecycle === 'closed';
  }

  #buildLoop(): TurnLoop {
    return new TurnLoop({
      machine: this.#machine,
      beforeStep: (input) => {
        if (isRead(input)) this.#reads.seal(input.readId);
        this.#causes.observe(input);
        this.#feed.observe(input);
      },
      afterStep: () => this.#feed.stepped(),
      afterInputs: () => this.#followLease(),
      onEffects: (effects) => {
        this.#runner.run(effects);
        this.#feed.notify();
      },
      onFailure: (error) => this.#fail(error),
    });
  }

  #buildRunner(options: RaftNodeOptions): EffectRunner {
    return new EffectRunner({
      store: options.store,
      transport: options.transport,
      clock: options.clock,
      logger: options.logger,
      cacheBytesMax: options.cacheBytesMax ?? defaultCacheBytesMax,
      appendBytesMax: options.config.appendBytesMax,
      isCurrent: ({ term }) => this.#machine.leadingTerm === term,
      onRoundSent: (round) => {
        if (options.config.isLeaseOn) this.#lease.sending(round, options.clock.monotonicMs());
      },
      onInput: (input) => this.#loop.enqueue(input),
      onNotice: (notice) => this.#onNotice(notice),
      onFatal: (error) => this.#fail(error),
      observer: options.observer,
    });
  }

  #buildTicker({ clock, config, afterPendingIo }: RaftNodeOptions): Ticker {
    const watch = new LeaderWatch({
      config,
      tickMs: this.#tickMs,
      isLeader: () => this.#machine.leadingTerm !== null,
      status: () => this.status,
      writeInFlightSinceMs: () => this.#runner.writeInFlightSinceMs,
      wasDiskBusy: () => this.#options.wasDiskBusy?.() ?? false,
      abdicate: (reason) => this.abdicate(reason),
      onInput: (input) => this.#loop.enqueue(input),
    });
    return new Ticker({
      clock,
      tickMs: this.#tickMs,
      onTick: () => {
        watch.tick();
        this.#snapshots.tick();
        this.#loop.enqueue({ kind: 'tick' });
      },
      onStall: (stalledMs) => this.#onStall(stalledMs),
      ...(afterPendingIo && { afterPendingIo }),
    });
  }

  get #electionMsMin(): number {
    return this.#options.config.electionTicksMin * this.#tickMs;
  }

  #onStall(stalledMs: number): void {
    if (stalledMs < this.#electionMsMin / 2) return;
    this.#loop.enqueue({ kind: 'stalled', ticks: Math.round(stalledMs / this.#tickMs) });
    if (stalledMs >= this.#electionMsMin)
      this.#options.logger.warn('stalled', { stalledMs: Math.round(stalledMs) });
  }

  /** Round numbers restart in each term, so the lease must forget the rounds of earlier terms. */
  #followLease(): void {
    if (!this.#options.config.isLeaseOn) return;
    const term = this.#machine.leadingTerm;
    if (term === null || term !== this.#leaseTerm) this.#lease.reset();
    else this.#lease.confirmed(this.#machine.quorumRound);
    this.#leaseTerm = term;
  }

  #onNotice(notice: Notice): void {
    switch (notice.kind) {
      case 'read-ready':
        this.#reads.ready(notice.readId, notice.index);
        return;
      case 'read-rejected':
        this.#reads.rejected(notice.readId, new NotLeaderError(notice.leaderId));
        return;
      case 'send-snapshot':
        this.#snapshots.offer(notice);
        return;
      case 'fetch-snapshot':
        this.#snapshots.fetch(notice);
        return;
      case 'transfer-ended':
        this.#causes.transferEnded();
        this.#handOver.ended(notice);
        return;
      case 'role-changed':
        this.#options.logger.info('role-changed', {
          role: notice.role,
          term: notice.term,
          leader: notice.leaderId,
        });
        this.#causes.roleChanged(notice, this.#feed.notified);
        return;
      case 'membership-changed':
        this.#onMembership(notice);
        return;
      case 'membership-change-ended':
        this.#memberships.ended(notice.changeId, notice.end);
        return;
      case 'committed':
        this.#onCommitted(notice.commitIndex);
        return;
      // The answer to `propose` was given in its step.
      case 'proposal-accepted':
      case 'proposal-rejected':
        return;
      default:
        assertNever(notice);
    }
  }

  #onCommitted(commitIndex: LogIndex): void {
    const term = this.#machine.leadingTerm;
    if (term === null) return;
    for (const listener of this.#commitListeners.all) listener(commitIndex, term);
  }

  #onMembership({ index, membership }: MembershipRecord): void {
    this.#options.logger.info('membership-changed', {
      index,
      members: membership.incoming.map(({ id, kind }) => `${id} ${kind}`),
      ...(isJoint(membership) && { leaving: membership.outgoing.map(({ id }) => id) }),
    });
    this.#updateTransportMembers(index, membership);
  }

  #updateTransportMembers(index: LogIndex, membership: Membership): void {
    const { config, transport } = this.#options;
    const others = allMembers(membership).filter(({ id }) => id !== config.self);
    transport.setMembers(others, index);
  }

  #onPeer(peer: NodeId, state: 'up' | 'down'): void {
    if (this.#isOver()) return;
    this.#feed.setConnected(peer, state === 'up');
    this.#loop.enqueue({ kind: state === 'up' ? 'peer-connected' : 'peer-unreachable', peer });
  }

  #fail(error: unknown): void {
    if (this.#isOver()) return;
    this.#options.logger.error('raft-failed', { error });
    this.#end();
    this.#options.onFatal(error);
  }

  #end(): void {
    if (this.#isOver()) return;
    this.#lifecycle = 'closed';
    this.#loop.stop();
    this.#feed.stop();
    this.#ticker.stop();
    this.#runner.stop();
    const error = new ShuttingDownError();
    this.#closing.abort(error);
    this.#reads.rejectAll(error);
    this.#handOver.end(error);
    this.#memberships.rejectAll(error);
  }
}

type ProposalAnswer = Extract<Effect, { readonly kind: 'proposal-accepted' | 'proposal-rejected' }>;

function isProposalAnswer(effect: Effect): effect is ProposalAnswer {
  return effect.kind === 'proposal-accepted' || effect.kind === 'proposal-rejected';
}
