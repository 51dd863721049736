import { messageOf } from '../../../base/errors.ts';
import { RepeatedCheck } from '../../../base/failing-checks.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { SnapshotMeta } from '../../../raft/core/snapshot.ts';
import { SnapshotFetchError } from '../../../raft/errors.ts';
import type { SnapshotOffer, SnapshotStore } from '../../../raft/snapshot-store.ts';
import type { SnapshotCopy } from '../../server/copy/snapshot-files.ts';
import { bytesOf, metaOf } from '../../server/copy/snapshot-manifest.ts';
import { CloneDonor } from './clone-donor.ts';
import type { Donation } from './core/donor-choice.ts';
import { canPeerTakeSnapshot, isAwaited, snapshotBackOffMs } from './core/snapshot-policy.ts';
import type {
  ReaderPosition,
  SnapshotLabel,
  SnapshotPeer,
  SnapshotStatus,
} from './core/snapshot-status.ts';
import { labelOf } from './core/snapshot-status.ts';
import { LogCompactor } from './log-compactor.ts';
import { type LogStart, logStartOf } from './log-start.ts';
import { RebuildSource } from './rebuild-source.ts';
import { ReplicaTrails } from './replica-trails.ts';
import { SnapshotFetcher } from './snapshot-fetcher.ts';
import { SnapshotJobs } from './snapshot-jobs.ts';
import { SnapshotMemory } from './snapshot-memory.ts';
import type { SnapshotParts } from './snapshot-parts.ts';
import { type SnapshotRequestResult, SnapshotSchedule } from './snapshot-schedule.ts';

/**
 * Periodically compacts the log, and starts the snapshots, downloads and clones that are due. Raft,
 * repairs and the admin port reach snapshots through this class.
 */
export class SnapshotManager implements SnapshotStore {
  readonly rebuilds: RebuildSource;
  readonly donor: CloneDonor;
  readonly #parts: SnapshotParts;
  readonly #memory: SnapshotMemory;
  readonly #jobs: SnapshotJobs;
  readonly #schedule: SnapshotSchedule;
  readonly #fetcher: SnapshotFetcher;
  readonly #compactor: LogCompactor;
  readonly #trails: ReplicaTrails;
  readonly #closing = new AbortController();
  #polling: Promise<void> = Promise.resolve();
  #freeBytes: number | null = null;

  constructor(parts: SnapshotParts) {
    const memory = new SnapshotMemory(parts);
    const jobs = new SnapshotJobs(parts, this.#closing.signal);
    this.#parts = parts;
    this.#memory = memory;
    this.#jobs = jobs;
    this.#fetcher = new SnapshotFetcher(parts, memory);
    this.#compactor = new LogCompactor(parts, memory);
    this.#trails = new ReplicaTrails(parts);
    this.rebuilds = new RebuildSource(parts, memory, jobs);
    this.donor = new CloneDonor(parts, memory, () => this.#schedule.cloneFault);
    this.#schedule = new SnapshotSchedule(parts, {
      memory,
      jobs,
      donor: this.donor,
      closing: this.#closing.signal,
      askPeers: () => this.#pollPeers(),
    });
  }

  get status(): SnapshotStatus {
    const { isStanding, oldestIndex } = this.#memory;
    const { kind, progress, failure } = this.#jobs;
    const { cause } = this.#parts.bridge.status.repair;
    // A repair clones a peer, and needs no snapshot to be taken for it.
    const isWanted = this.#lacksStanding && cause === null;
    return {
      isTaking: kind === 'take',
      taking: kind === 'take' ? progress : null,
      held: this.#memory.intact.map((manifest) => ({
        ...labelOf(manifest),
        bytes: bytesOf(manifest),
      })),
      fault: failure?.reason ?? null,
      fetching: kind === 'clone' ? progress : this.#fetcher.progress,
      damaged: this.#fetcher.damaged,
      wantedFrom: isWanted ? oldestIndex : null,
      seedWantedFrom: this.rebuilds.needsSnapshot
        ? (this.rebuilds.missingSeed?.fromIndex ?? null)
        : null,
      ...this.#memory.known,
      logHold: this.#compactor.hold,
      isStanding,
      freeBytes: this.#freeBytes,
      clonedBy: this.donor.recipient,
      confirmedClockMs: this.#memory.time.confirmedMs,
      setAside: this.#parts.storage.server.setAside,
    };
  }

  /** Starts polling. */
  open(): void {
    const unsubscribe = this.#parts.bridge.onState(({ kind }) => {
      this.donor.poll();
      if (this.#schedule.isCopyingOwnServer) void this.#jobs.stop(`its MySQL is ${kind} now`);
    });
    this.#polling = this.#pollLoop().finally(unsubscribe);
  }

  async close(): Promise<void> {
    const reason = 'this node is stopping';
    this.#closing.abort(new Error(reason));
    this.donor.stop(reason);
    await Promise.all([this.rebuilds.close(), this.#jobs.stop(reason), this.#polling]);
  }

  /** Requests a snapshot for an operator or a backup. */
  request(): SnapshotRequestResult {
    return this.#schedule.request();
  }

  /** Returns a snapshot for another node or a backup to read; null if it is not stored here. */
  lend({ index, takenAt }: Pick<SnapshotLabel, 'index' | 'takenAt'>): SnapshotCopy | null {
    const { storage } = this.#parts;
    const manifest = storage.held.find((one) => one.index === index && one.takenAt === takenAt);
    return manifest === undefined ? null : storage.copyOf(manifest);
  }

  /** Records that a reader outside the cluster needs the log after its index. */
  holdFor(reader: Omit<ReaderPosition, 'seenAt'>): void {
    const seenAt = new Date(this.#memory.time.nowMs).toISOString();
    this.#memory.merge({ readers: [{ ...reader, seenAt }] });
  }

  /** For a node to which Raft has offered this index; null if the offer is outdated. */
  logStartAt(index: number): LogStart | null {
    const { held, starts } = this.#parts.storage;
    const start = [...starts, ...held].find((one) => one.index === index);
    return start === undefined ? null : logStartOf(start);
  }

  // The methods that Raft calls.

  /** A snapshot is preferred to a later log start, because its receiver can then fetch it. */
  describe(): SnapshotMeta | null {
    const { raft, storage } = this.#parts;
    const { firstIndex, lastIndex } = raft.status;
    const start = [...storage.starts, ...storage.held].findLast(
      ({ index }) => firstIndex - 1 <= index && index <= lastIndex,
    );
    return start === undefined ? null : metaOf(start);
  }

  async install(offer: SnapshotOffer): Promise<SnapshotMeta> {
    const { clock, limits } = this.#parts;
    await this.#jobs.stop('the leader offers a snapshot');
    const { outcome } = this.#jobs.begin('fetch', async (signal) => {
      if (this.#jobs.failure !== null) await clock.delay(limits.pollMs / 5, { signal });
      return await this.#installStart(offer);
    });
    return metaOf(await outcome);
  }

  /** The node then follows the log and votes at once. A rebuild gets the data afterwards. */
  async #installStart({ from: leader, meta, check }: SnapshotOffer): Promise<LogStart> {
    const { donors, storage } = this.#parts;
    const start = await donors.logStart(leader, meta.last.index);
    if (start === null) throw new SnapshotFetchError(`${leader} did not send the start of its log`);
    check();
    await storage.addStart(start, this.#memory.reachedIndex);
    return start;
  }

  // The poll loop.

  async #pollLoop(): Promise<void> {
    const { limits, logger, nextPoll, raft } = this.#parts;
    const check = new RepeatedCheck(
      'the check of snapshots and of the log',
      limits.pollMs,
      this.#parts,
    );
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        const peers = await nextPoll(signal);
        if (!raft.status.isRemoved) await check.run(() => this.#poll(this.#observe(peers)));
      } catch (thrown) {
        endOnAssertion(thrown);
        if (!signal.aborted) logger.warn('snapshots-not-judged', { reason: messageOf(thrown) });
      }
    }
  }

  async #poll(peers: readonly SnapshotPeer[]): Promise<void> {
    const { raft, replicas, storage } = this.#parts;
    if (!canPeerTakeSnapshot(peers, raft.status.leaderId !== null)) this.#memory.requireIndex(0);
    for (const replica of await this.#trails.observe(replicas())) this.holdFor(replica);
    this.donor.poll();
    await storage.refresh();
    await this.rebuilds.tidy(peers);
    this.#closing.signal.throwIfAborted();
    const pending =
      this.#jobs.progress ?? this.#fetcher.progress ?? storage.server.incoming?.manifest;
    const pendingIndexes = [pending, this.rebuilds.seed?.manifest].flatMap(
      (one) => one?.index ?? [],
    );
    await this.#compactor.poll(peers, pendingIndexes);
    this.#freeBytes = (await storage.freeBytes()).snapshots;
    await this.#beginDue(peers);
    await this.#memory.save();
  }

  async #beginDue(peers: readonly SnapshotPeer[]): Promise<void> {
    const jobs = this.#jobs;
    const donation = await this.#dueDonation(peers);
    const isCloneDue = this.rebuilds.isCopyWanted;
    const isCopyDue = donation === null && !isCloneDue && (await this.#schedule.isDue());
    if (jobs.kind !== null || this.#isBackingOff(peers)) return;
    // Stop reporting a failure once no copy is needed.
    if (donation === null && !isCopyDue && !this.#isCopyNeeded) jobs.failure = null;
    if (donation !== null) jobs.begin('fetch', (signal) => this.#fetcher.fetch(donation, signal));
    else if (this.#fetcher.isPartialStale)
      jobs.begin('fetch', () => this.#parts.storage.dropPartial());
    else if (isCloneDue && !this.#fetcher.awaitsDonor(peers)) this.rebuilds.beginClone(peers);
    else if (isCopyDue) this.#schedule.beginInTurn();
  }

  /** The snapshot of another node to fetch now. Unlike a clone, a fetch resumes after a restart. */
  async #dueDonation(peers: readonly SnapshotPeer[]): Promise<Donation | null> {
    const { bridge, ledger, limits, logBytesAfter, raft } = this.#parts;
    const newest = this.#memory.trusted.at(-1);
    const to = Math.max(raft.status.commitIndex, ledger.ledgerIndex);
    const seed = this.rebuilds.missingSeed;
    if (seed !== null) {
      const criteria = { from: seed.fromIndex, to, takenBy: seed.takenBy };
      const donation = await this.#fetcher.choose(peers, criteria);
      // A server that was marked for rebuild meanwhile accepts any trusted snapshot.
      if (donation !== null || bridge.state.kind !== 'rebuilding') return donation;
    }
    if (this.#schedule.isSeedDue) return null;
    if (!(this.#memory.isMissing && this.#isCopyNeeded)) {
      // A primary is not copied. It fetches each new snapshot of one replica instead.
      if (!this.#memory.isStanding || bridge.state.kind !== 'primary') return null;
      if (limits.everyLogBytes === 0 || (await logBytesAfter(0)) <= limits.everyLogBytes)
        return null;
    }
    const usual = peers.filter(
      ({ id, reported }) =>
        id === newest?.takenBy && reported?.isReplica === true && reported.snapshots.fault === null,
    );
    const from = newest === undefined ? this.#memory.oldestIndex : newest.index + 1;
    return await this.#fetcher.choose(usual.length > 0 ? usual : peers, { from, to });
  }

  async #pollPeers(): Promise<readonly SnapshotPeer[]> {
    return this.#observe(await this.#parts.peers());
  }

  #observe(peers: readonly SnapshotPeer[]): readonly SnapshotPeer[] {
    this.#memory.observe(peers);
    this.#schedule.observe(peers);
    this.#fetcher.observe(peers);
    return peers;
  }

  #isBackingOff(peers: readonly SnapshotPeer[]): boolean {
    const { bridge, clock, limits } = this.#parts;
    if (this.#jobs.failure === null) return false;
    const { atMs, count } = this.#jobs.failure;
    const newestIndex = this.#memory.trusted.at(-1)?.index ?? 0;
    const isWanted =
      this.#isCopyNeeded || this.#schedule.isSeedDue || isAwaited(peers, newestIndex);
    // Another copy of a damaged server would most likely fail too.
    const { cause, state } = bridge.status.repair;
    const isNeeded = isWanted && !(cause === 'damaged' && state === 'given-up');
    return clock.monotonicMs() - atMs < snapshotBackOffMs(count, limits.pollMs, isNeeded);
  }

  /** A clone that has arrived will become a standing snapshot by way of the rebuilt server. */
  get #lacksStanding(): boolean {
    const { isStanding, isMissing } = this.#memory;
    return isStanding && isMissing && this.#parts.storage.server.incoming === null;
  }

  get #isCopyNeeded(): boolean {
    return this.#lacksStanding || this.rebuilds.isCopyWanted;
  }
}
