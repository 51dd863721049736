import { messageOf } from '../../base/errors.ts';
import { endOnAssertion } from '../../base/fatal.ts';
import type { SnapshotMeta } from '../../raft/core/snapshot.ts';
import { SnapshotFetchError } from '../../raft/errors.ts';
import type { SnapshotOffer, SnapshotStore } from '../../raft/snapshot-store.ts';
import type { CopySource, RebuildStart, SeedWish } from '../repair/copy-source.ts';
import type { Condemnation } from '../role/core/role-types.ts';
import { CopyCheck } from './copy-check.ts';
import type { Donation } from './core/donor-choice.ts';
import { ReplicaTrails } from './core/log-holds.ts';
import {
  copyFault,
  isAwaited,
  isSnapshotDue,
  mayLaterOneCome,
  restMs,
  seedIndexOf,
} from './core/snapshot-policy.ts';
import type {
  ReaderPlace,
  SnapshotLabel,
  SnapshotPeer,
  SnapshotStatus,
} from './core/snapshot-status.ts';
import { labelOf } from './core/snapshot-status.ts';
import {
  barrierName,
  barriersOf,
  canRunOn,
  type ReplayBarrier,
  startingSnapshot,
} from './core/snapshot-trust.ts';
import { LogCompactor } from './log-compactor.ts';
import { SnapshotFetcher } from './snapshot-fetcher.ts';
import type { SnapshotCopy } from './snapshot-files.ts';
import { SnapshotMemory } from './snapshot-memory.ts';
import { bytesOf, metaOf, type SnapshotNote } from './snapshot-note.ts';
import type { SnapshotParts } from './snapshot-parts.ts';
import { takeSnapshot } from './snapshot-taker.ts';

/** Answer to an order: `begun` is over when `SnapshotStatus.isTaking` is false. */
export interface SnapshotOrderReport {
  readonly outcome: 'begun' | 'refused';
  readonly reason: string;
}

/** The one thing at a time that is written to the shelf. */
interface Job {
  readonly kind: 'take' | 'fetch';
  readonly stop: AbortController;
  readonly over: Promise<unknown>;
}

/**
 * Sees to it that this node has a snapshot from which its log goes on: takes one, or fetches one.
 * Raft and the bridge get theirs from here.
 */
export class SnapshotKeeper implements Omit<CopySource, 'origin'>, SnapshotStore {
  readonly #parts: SnapshotParts;
  readonly #memory: SnapshotMemory;
  readonly #fetcher: SnapshotFetcher;
  readonly #compactor: LogCompactor;
  readonly #check: CopyCheck;
  readonly #trails = new ReplicaTrails();
  readonly #closing = new AbortController();
  readonly #openedAt: string;
  #looking: Promise<void> = Promise.resolve();
  /** As of the last look; null before the first. */
  #peers: readonly SnapshotPeer[] | null = null;
  #job: Job | null = null;
  #seedWish: SeedWish | null = null;
  #takenMs = -Infinity;
  #failure: { readonly reason: string; readonly count: number; readonly atMs: number } | null =
    null;

  constructor(parts: SnapshotParts) {
    this.#parts = parts;
    this.#memory = new SnapshotMemory(parts);
    this.#fetcher = new SnapshotFetcher(parts, this.#memory);
    this.#compactor = new LogCompactor(parts, this.#memory);
    this.#check = new CopyCheck(parts, (copy) => this.discard(copy));
    this.#openedAt = this.#now;
  }

  get status(): SnapshotStatus {
    return {
      isTaking: this.#job?.kind === 'take',
      held: this.#memory.intact.map((note) => ({ ...labelOf(note), bytes: bytesOf(note) })),
      fault: this.#failure?.reason ?? null,
      fetching: this.#fetcher.progress,
      damaged: this.#fetcher.damaged,
      wantedFrom: this.#isMissing ? this.#memory.oldestIndex : null,
      seedWantedFrom: this.#missingSeed?.fromIndex ?? null,
      ...this.#memory.known,
      logHold: this.#compactor.hold,
    };
  }

  /** Begins to look what is due. */
  open(): void {
    const unsubscribe = this.#parts.bridge.onState(({ kind }) => {
      if (this.#job?.kind === 'take') this.#job.stop.abort(new Error(`its MySQL is ${kind} now`));
    });
    this.#looking = this.#keepLooking().finally(unsubscribe);
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error('this node is stopping'));
    this.#job?.stop.abort(this.#closing.signal.reason);
    await Promise.all([this.#check.close(), this.#job?.over, this.#looking]);
  }

  /** Never rejects. */
  order(): SnapshotOrderReport {
    if (this.#job?.kind === 'take')
      return { outcome: 'begun', reason: 'one is being taken already' };
    const fault = this.#job === null ? this.#copyFault : 'it fetches one of another node';
    if (fault !== null) return { outcome: 'refused', reason: fault };
    this.#begin('take', (signal) => takeSnapshot(this.#parts, this.#memory, signal));
    return { outcome: 'begun', reason: '' };
  }

  /** For another node or a backup; null when it is not held. */
  lend({ index, takenAt }: Pick<SnapshotLabel, 'index' | 'takenAt'>): SnapshotCopy | null {
    const { shelf } = this.#parts;
    const note = shelf.held.find((one) => one.index === index && one.takenAt === takenAt);
    return note === undefined ? null : shelf.copyOf(note);
  }

  /** Somebody outside of the cluster needs the log behind this index. */
  holdFor(reader: Omit<ReaderPlace, 'seenAt'>): void {
    this.#memory.hear({ readers: [{ ...reader, seenAt: this.#now }] });
  }

  // For Raft.

  describe(): SnapshotMeta | null {
    const { raft, shelf } = this.#parts;
    const note = shelf.held.findLast(({ index }) => index <= raft.status.lastIndex);
    return note === undefined ? null : metaOf(note);
  }

  async install({ from: leader, meta, check }: SnapshotOffer): Promise<SnapshotMeta> {
    const { clock, limits, raft, shelf } = this.#parts;
    while (this.#job !== null) {
      this.#job.stop.abort(new Error('the leader offers a snapshot'));
      await this.#job.over;
    }
    const { outcome } = this.#begin('fetch', async (signal) => {
      if (this.#failure !== null) await clock.delay(limits.lookMs / 5, { signal });
      const peers = await this.#ask();
      const to = meta.last.index;
      const continued = (peers.find(({ id }) => id === leader)?.told?.firstIndex ?? to + 1) - 1;
      const from = Math.max(continued, raft.status.commitIndex + 1);
      const here = shelf.held.findLast(({ index }) => from <= index && index <= to);
      if (here !== undefined) return here;
      const donation = this.#fetcher.choose(peers, { from, to, takesUnsound: true });
      if (donation === null)
        throw new SnapshotFetchError('no node that has it answers at its admin port');
      return await this.#fetcher.fetch(donation, signal, check);
    });
    return metaOf(await outcome);
  }

  // For repairs.

  /** From now on no server is built by replaying these entries. Durable when it settles. */
  async forbidReplay(barrier: ReplayBarrier): Promise<void> {
    const known = barriersOf(this.#memory.known.suspicions);
    if (known.some(({ first, last }) => first <= barrier.last && barrier.last <= last)) return;
    this.#parts.logger.warn('replay-forbidden', { first: barrier.first, last: barrier.last });
    await this.#memory.suspect({ takenBy: barrierName(barrier), takenAt: this.#now });
  }

  /** This server's data may be wrong after this index, and so may its copies that reach further. */
  async distrustAfter(index: number): Promise<void> {
    const { raft, shelf } = this.#parts;
    const own = shelf.held.filter(({ takenBy }) => takenBy === raft.status.id);
    await this.#memory.suspect(...own.filter(({ reachesAtMost }) => reachesAtMost > index));
  }

  /** Asks the primary for a snapshot of itself, fetches it, and begins the next rebuild from it. */
  wantSeed(wish: SeedWish | null): void {
    this.#seedWish = wish;
  }

  hasSeed(): boolean {
    return this.#seed !== undefined;
  }

  isLogWhole(): boolean {
    return this.#memory.isLogWhole;
  }

  isVerified(copy: SnapshotCopy): boolean {
    return this.#check.isVerified(copy);
  }

  async distrust(untilMs: number): Promise<void> {
    const { raft, shelf } = this.#parts;
    const takenBy = raft.status.id;
    this.#memory.outgrow(this.#parts.ledger.record.settled.index);
    const origin = await shelf.origin();
    await this.#memory.suspect(
      { takenBy, takenAt: new Date(untilMs).toISOString() },
      ...shelf.held.filter((note) => note.takenBy === takenBy),
      ...(origin === null ? [] : [origin]),
    );
  }

  async inPlaceOf(condemned: Pick<Condemnation, 'isFresh'> | null): Promise<RebuildStart> {
    const { mysqlVersion, raft, shelf } = this.#parts;
    const builtFrom = (await shelf.origin())?.index ?? null;
    const { firstIndex } = raft.status;
    const { isLogWhole, oldestIndex } = this.#memory;
    const fault = { isLogWhole, isFresh: condemned?.isFresh === true, builtFrom };
    const note = this.#seed ?? startingSnapshot(this.#memory.sound, fault);
    if (note !== 'none-fits') return { kind: 'ready', copy: note && shelf.copyOf(note) };
    const why =
      firstIndex > 1
        ? `the log begins at ${firstIndex}`
        : `the log cannot be replayed up to ${oldestIndex}`;
    const reason = `${why}, and no sound snapshot for MySQL ${mysqlVersion} has come from another node yet`;
    return { kind: 'wait', reason };
  }

  async discard({ note }: SnapshotCopy): Promise<void> {
    const { raft, shelf } = this.#parts;
    const { firstIndex, lastIndex } = raft.status;
    const others = shelf.held.filter((other) => other !== note).map(({ index }) => index);
    if (firstIndex === 1 || others.some((index) => firstIndex - 1 <= index && index <= lastIndex))
      return await shelf.keep(others);
    // Its note may be all that tells the next start what was before the log: it stays, unused.
    this.#memory.judgeCopy(note, 'damaged');
  }

  // By itself.

  async #keepLooking(): Promise<void> {
    const { logger, nextPoll, raft } = this.#parts;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        const peers = await nextPoll(signal);
        if (!raft.status.isRemoved) await this.#look(this.#hear(peers));
      } catch (thrown) {
        endOnAssertion(thrown);
        if (!signal.aborted) logger.warn('snapshots-not-judged', { reason: messageOf(thrown) });
      }
    }
  }

  async #look(peers: readonly SnapshotPeer[]): Promise<void> {
    const { raft, replicas, shelf } = this.#parts;
    if (!mayLaterOneCome(peers, raft.status.leaderId !== null)) this.#memory.outgrow(0);
    for (const replica of this.#trails.look(replicas())) this.holdFor(replica);
    await shelf.refresh();
    this.#closing.signal.throwIfAborted();
    await this.#compactor.look(peers);
    await this.#beginDue(peers);
    await this.#memory.save();
  }

  async #beginDue(peers: readonly SnapshotPeer[]): Promise<void> {
    const donation = await this.#dueDonation(peers);
    const isCopyDue = donation === null && (await this.#isCopyDue(peers));
    if (this.#job !== null || this.#isResting) return;
    // A failure is no news once nothing is wanted.
    if (donation === null && !isCopyDue && !this.#isMissing) this.#failure = null;
    if (donation !== null) this.#begin('fetch', (signal) => this.#fetcher.fetch(donation, signal));
    else if (this.#fetcher.isBegunStale) this.#begin('fetch', () => this.#parts.shelf.dropBegun());
    else if (isCopyDue && this.#copyFault === null)
      this.#begin('take', (signal) => this.#takeInTurn(signal));
  }

  /** A server that cannot be copied gets the snapshots of one replica, as that takes them. */
  async #dueDonation(peers: readonly SnapshotPeer[]): Promise<Donation | null> {
    const { bridge, ledger, limits, logBytesBehind, raft } = this.#parts;
    const newest = this.#memory.sound.at(-1);
    const to = Math.max(raft.status.commitIndex, ledger.ledgerIndex);
    const seed = this.#missingSeed;
    if (seed !== null) {
      const range = { from: seed.fromIndex, to, takenBy: seed.takenBy, takesUnsound: false };
      const donation = this.#fetcher.choose(peers, range);
      // A server that was condemned meanwhile takes any sound snapshot.
      if (donation !== null || bridge.state.kind !== 'rebuilding') return donation;
    }
    if (this.#isSeedDue) return null;
    if (!this.#isMissing) {
      if (bridge.state.kind !== 'primary' || limits.everyLogBytes === 0) return null;
      if ((await logBytesBehind(0)) <= limits.everyLogBytes) return null;
    }
    const usual = peers.filter(
      ({ id, told }) =>
        id === newest?.takenBy && told?.isReplica === true && told.snapshots.fault === null,
    );
    const from = newest === undefined ? this.#memory.oldestIndex : newest.index + 1;
    return this.#fetcher.choose(usual.length > 0 ? usual : peers, {
      from,
      to,
      takesUnsound: false,
    });
  }

  async #isCopyDue(peers: readonly SnapshotPeer[]): Promise<boolean> {
    const { clock, ledger, limits, logBytesBehind, shelf } = this.#parts;
    if (this.#copyFault !== null || peers.some(({ told }) => told?.snapshots.isTaking))
      return false;
    const { index = 0, takenAt = this.#openedAt } = this.#memory.sound.at(-1) ?? {};
    if (this.#isMissing || this.#isSeedDue || isAwaited(peers, index)) return true;
    const since = {
      ...limits,
      // The store counts bytes only once they have left its memory.
      grownBytes: Math.max(await logBytesBehind(index), ledger.record.settled.index - index),
      restedLooks: (clock.monotonicMs() - this.#takenMs) / limits.lookMs,
      ageMs: clock.wallMs() - Date.parse(takenAt),
    };
    // Tables are only measured where it matters.
    return (
      isSnapshotDue({ ...since, tableBytes: 0 }) &&
      isSnapshotDue({ ...since, tableBytes: await shelf.tableBytes() })
    );
  }

  /** Two at a time would slow down every commit of three nodes: the first name goes first. */
  async #takeInTurn(signal: AbortSignal): Promise<void> {
    const self = this.#parts.raft.status.id;
    if ((await this.#ask()).some(({ id, told }) => id < self && told?.snapshots.isTaking)) return;
    await takeSnapshot(this.#parts, this.#memory, signal);
  }

  #begin<Result>(
    kind: Job['kind'],
    work: (signal: AbortSignal) => Promise<Result>,
  ): { readonly outcome: Promise<Result> } {
    const stop = new AbortController();
    const outcome = Promise.resolve().then(() => {
      this.#closing.signal.throwIfAborted();
      return work(stop.signal);
    });
    const over = outcome.then(
      () => this.#over(kind, null),
      (thrown: unknown) => {
        endOnAssertion(thrown);
        this.#over(kind, messageOf(stop.signal.aborted ? stop.signal.reason : thrown));
      },
    );
    this.#job = { kind, stop, over };
    return { outcome };
  }

  #over(kind: Job['kind'], reason: string | null): void {
    const { clock, logger } = this.#parts;
    this.#job = null;
    if (kind === 'take') this.#takenMs = clock.monotonicMs();
    if (reason !== null && reason !== this.#failure?.reason)
      logger.warn(kind === 'take' ? 'snapshot-not-taken' : 'snapshot-not-fetched', { reason });
    // A fetch goes on where it was, so another attempt costs nothing.
    const count = kind === 'take' ? (this.#failure?.count ?? 0) + 1 : 1;
    this.#failure = reason === null ? null : { reason, count, atMs: clock.monotonicMs() };
  }

  async #ask(): Promise<readonly SnapshotPeer[]> {
    return this.#hear(await this.#parts.peers());
  }

  #hear(peers: readonly SnapshotPeer[]): readonly SnapshotPeer[] {
    this.#peers = peers;
    this.#memory.hear(...peers.map(({ told }) => told?.snapshots));
    this.#fetcher.hear(peers);
    return peers;
  }

  get #isResting(): boolean {
    const { bridge, clock, limits } = this.#parts;
    if (this.#failure === null) return false;
    const { atMs, count } = this.#failure;
    const newestIndex = this.#memory.sound.at(-1)?.index ?? 0;
    const isWanted =
      this.#isMissing || this.#isSeedDue || isAwaited(this.#peers ?? [], newestIndex);
    // Another copy of a damaged server would most likely fail too.
    const { cause, state } = bridge.status.repair;
    const isNeeded = isWanted && !(cause === 'damaged' && state === 'given-up');
    return clock.monotonicMs() - atMs < restMs(count, limits.lookMs, isNeeded);
  }

  /** No server could be built from this node's folder. */
  get #isMissing(): boolean {
    return !this.#memory.isLogWhole && this.#memory.sound.length === 0;
  }

  get #seed(): SnapshotNote | undefined {
    return this.#seedWish === null ? undefined : this.#soundOf(this.#seedWish);
  }

  get #missingSeed(): SeedWish | null {
    const wish = this.#seedWish;
    if (wish === null || this.hasSeed()) return null;
    return { ...wish, fromIndex: Math.max(wish.fromIndex, this.#memory.oldestIndex) };
  }

  /** This node is the primary, and a replica waits for a snapshot that it has yet to take. */
  get #isSeedDue(): boolean {
    const { bridge, raft } = this.#parts;
    const fromIndex = seedIndexOf(this.#peers ?? []);
    if (fromIndex === 0 || bridge.state.kind !== 'primary') return false;
    return this.#soundOf({ takenBy: raft.status.id, fromIndex }) === undefined;
  }

  #soundOf({ takenBy, fromIndex }: SeedWish): SnapshotNote | undefined {
    return this.#memory.sound.findLast(
      (note) => note.takenBy === takenBy && note.index >= fromIndex,
    );
  }

  get #copyFault(): string | null {
    const { bridge, mysqlVersion, raft } = this.#parts;
    if (this.#closing.signal.aborted) return 'this node is stopping';
    const { rebuild, standstill } = bridge.status;
    if (standstill !== null) return 'its MySQL cannot apply the log';
    const hasReplica = this.#peers?.some(
      ({ told }) => told?.isReplica === true && canRunOn(told, mysqlVersion),
    );
    return copyFault({
      role: bridge.state.kind,
      isAlone: this.#isSeedDue || !(hasReplica ?? raft.status.peers.length > 0),
      isRebuilding: rebuild !== 'none',
    });
  }

  get #now(): string {
    return new Date(this.#parts.clock.wallMs()).toISOString();
  }
}
