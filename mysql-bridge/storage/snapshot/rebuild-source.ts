import { precondition } from '../../../base/precondition.ts';
import type {
  CopySource,
  RebuildStart,
  SeedRequest,
} from '../../consistency/repair/copy-source.ts';
import type { ReplayBarrier } from '../../consistency/repair/core/repair-types.ts';
import { isServerReady } from '../../replication/role/core/role-servers.ts';
import type { RebuildCause } from '../../replication/role/core/role-types.ts';
import type { SnapshotOrigin } from '../../server/copy/install-snapshot.ts';
import type { SnapshotCopy } from '../../server/copy/snapshot-files.ts';
import type { SnapshotManifest } from '../../server/copy/snapshot-manifest.ts';
import { CloneRecipient } from './clone-recipient.ts';
import { CopyCheck } from './copy-check.ts';
import { bytesForClone, mustDeleteSetAside, spaceFault } from './core/disk-space.ts';
import { chooseCloneDonor } from './core/donor-choice.ts';
import type { SnapshotLabel, SnapshotPeer } from './core/snapshot-status.ts';
import { barrierName, barriersOf, startingSnapshot } from './core/snapshot-trust.ts';
import type { SnapshotJobs } from './snapshot-jobs.ts';
import type { SnapshotMemory } from './snapshot-memory.ts';
import type { SnapshotParts } from './snapshot-parts.ts';

/** Data that a repair has set aside is deleted only while this many servers are healthy. */
const healthyServersMin = 2;

/** A clone does not fit beside the old data, and would fit without it. */
class OldDataInTheWayError extends Error {
  override readonly name = 'OldDataInTheWayError';
}

/** Finds the data for a rebuild of this node's server: the log, a snapshot, or a peer's clone. */
export class RebuildSource implements CopySource {
  readonly #parts: SnapshotParts;
  readonly #memory: SnapshotMemory;
  readonly #jobs: SnapshotJobs;
  readonly #check: CopyCheck;
  readonly #failedDonors = new Set<string>();
  #seedRequest: SeedRequest | null = null;
  /** Why no clone could begin at the last poll. */
  #obstacle: string | null = null;
  #needsSnapshot = false;

  constructor(parts: SnapshotParts, memory: SnapshotMemory, jobs: SnapshotJobs) {
    this.#parts = parts;
    this.#memory = memory;
    this.#jobs = jobs;
    this.#check = new CopyCheck(parts, (copy) => this.discard(copy));
  }

  /** The copy of the primary that a reseed will use; null until one is here. */
  get seed(): SnapshotCopy | null {
    const request = this.#seedRequest;
    const fits = ({ takenBy, index }: SnapshotManifest): boolean =>
      takenBy === request?.takenBy && index >= request.fromIndex;
    if (this.#incoming !== null && fits(this.#incoming.manifest)) return this.#incoming;
    const manifest = this.#memory.trusted.findLast(fits);
    return manifest === undefined ? null : this.#parts.storage.copyOf(manifest);
  }

  /** The copy of the primary that a reseed still lacks. */
  get missingSeed(): SeedRequest | null {
    const request = this.#seedRequest;
    if (request === null || this.hasSeed()) return null;
    return { ...request, fromIndex: Math.max(request.fromIndex, this.#memory.oldestIndex) };
  }

  /** Whether the data must come as a snapshot, because the MySQL versions allow no clone. */
  get needsSnapshot(): boolean {
    return this.#needsSnapshot;
  }

  /** Whether a repair waits for a copy of another node. */
  get isCopyWanted(): boolean {
    const isFetching = this.#parts.bridge.status.repair.state === 'fetching';
    return this.missingSeed !== null || (isFetching && this.#lacksCopy);
  }

  get #lacksCopy(): boolean {
    return this.#memory.isMissing && this.#incoming === null;
  }

  close(): Promise<void> {
    return this.#check.close();
  }

  /**
   * Stops or deletes a clone that no repair needs, and deletes set-aside data if space is short.
   */
  async tidy(peers: readonly SnapshotPeer[]): Promise<void> {
    const { bridge, storage } = this.#parts;
    const { cause } = bridge.status.repair;
    const donor = this.#jobs.kind === 'clone' ? this.#jobs.progress?.donor : undefined;
    const isOfOtherNode = donor !== undefined && donor !== (this.#onlyDonor(peers) ?? donor);
    if (this.#jobs.kind === 'clone' && (cause === null || isOfOtherNode))
      await this.#jobs.stop('the clone is no longer needed');
    const isWell = cause === null && isServerReady(bridge.state.kind);
    if (isWell && this.#needsSnapshot) this.#failedDonors.clear();
    if (isWell && storage.server.incoming !== null) await storage.server.deleteIncoming();
    await storage.server.refresh();
    if (this.#jobs.kind !== 'clone') await this.#makeSpace(peers);
  }

  /** Begins to clone a peer, or has it take a snapshot instead, if one can be copied now. */
  beginClone(peers: readonly SnapshotPeer[]): void {
    const { installation, raft } = this.#parts;
    const failed = this.#failedDonors;
    const onlyFrom = this.#onlyDonor(peers);
    const choice = chooseCloneDonor(peers, {
      mysqlVersion: installation.version,
      recipient: raft.status.id,
      onlyFrom,
      failed,
    });
    this.#obstacle = 'obstacle' in choice ? choice.obstacle : null;
    if ('obstacle' in choice) return;
    const { donor, needsSnapshot = false } = choice;
    this.#needsSnapshot = needsSnapshot;
    this.#obstacle = needsSnapshot ? this.#pendingSnapshot(peers) : null;
    if (this.#obstacle !== null) return;
    // Every donor has failed, so they all get another turn.
    if (failed.has(donor)) failed.clear();
    if (needsSnapshot) this.#requestSnapshot(donor);
    else this.#clone(donor);
  }

  /** A later poll fetches the snapshot. If there is none by then, another donor is asked. */
  #requestSnapshot(donor: string): void {
    this.#failedDonors.add(donor);
    this.#jobs.begin('clone', () => this.#parts.donors.requestSnapshot(donor));
  }

  /** Why one more snapshot would not help; null if it would. */
  #pendingSnapshot(peers: readonly SnapshotPeer[]): string | null {
    const onlyFrom = this.#onlyDonor(peers);
    const fits = (snapshot: SnapshotLabel): boolean =>
      this.#memory.isUsable(snapshot) &&
      snapshot.takenBy === (onlyFrom ?? snapshot.takenBy) &&
      snapshot.index >= (this.missingSeed?.fromIndex ?? 0);
    for (const { id, reported } of peers) {
      if (reported === null) continue;
      const { isTaking, held } = reported.snapshots;
      if (isTaking) return `${id} is taking a snapshot, because these MySQL versions cannot clone`;
      if (held.some(fits))
        return `the snapshot of ${id} is fetched when this node has the log up to it, and disk space for it`;
    }
    return null;
  }

  #clone(donor: string): void {
    const { storage } = this.#parts;
    const failed = this.#failedDonors;
    const task = {
      donor,
      fromIndex: this.missingSeed?.fromIndex ?? this.#memory.oldestIndex,
      checkSpace: (tableBytes: number) => this.#checkSpace(tableBytes),
      write: storage.server.receive.bind(storage.server),
    };
    const { outcome } = this.#jobs.begin('clone', (signal) =>
      new CloneRecipient(this.#parts, task, signal).run(this.#jobs),
    );
    outcome.then(
      () => failed.clear(),
      (thrown: unknown) => thrown instanceof OldDataInTheWayError || failed.add(donor),
    );
  }

  // The following methods are documented in `CopySource`.

  origin(): Promise<SnapshotOrigin | null> {
    return this.#parts.storage.server.origin();
  }

  async forbidReplay(barrier: ReplayBarrier): Promise<void> {
    const { clock, logger } = this.#parts;
    const known = barriersOf(this.#memory.known.suspicions);
    if (known.some(({ first, last }) => first <= barrier.last && barrier.last <= last)) return;
    logger.warn('replay-forbidden', { first: barrier.first, last: barrier.last });
    const takenAt = new Date(clock.wallMs()).toISOString();
    await this.#memory.distrust({ takenBy: barrierName(barrier), takenAt });
  }

  async distrustAfter(index: number): Promise<void> {
    const { raft, storage } = this.#parts;
    const own = storage.held.filter(({ takenBy }) => takenBy === raft.status.id);
    await this.#memory.distrust(...own.filter(({ reachesAtMost }) => reachesAtMost > index));
  }

  async distrust(untilMs: number): Promise<void> {
    const { ledger, raft, storage } = this.#parts;
    const takenBy = raft.status.id;
    this.#memory.requireIndex(ledger.record.settled.index);
    const origin = await this.origin();
    await this.#memory.distrust(
      { takenBy, takenAt: new Date(untilMs).toISOString() },
      // A clock may have been wrong then, or be wrong now.
      { takenBy, takenAt: this.#memory.lastTakenAt },
      ...storage.held.filter((manifest) => manifest.takenBy === takenBy),
      ...(origin === null ? [] : [origin]),
    );
  }

  wantSeed(request: SeedRequest | null): void {
    this.#seedRequest = request;
  }

  hasSeed(): boolean {
    return this.seed !== null;
  }

  isLogWhole(): boolean {
    return this.#memory.isLogWhole;
  }

  isVerified(copy: SnapshotCopy): boolean {
    return copy === this.#incoming || this.#check.isVerified(copy);
  }

  async replacementData(cause: Pick<RebuildCause, 'isFresh'> | null): Promise<RebuildStart> {
    const { storage } = this.#parts;
    const builtFrom = (await this.origin())?.index ?? null;
    const { isLogWhole, trusted } = this.#memory;
    const copy = this.seed ?? (isLogWhole ? null : this.#incoming);
    if (copy !== null) return { kind: 'ready', copy };
    const fault = { isLogWhole, isFresh: cause?.isFresh === true, builtFrom };
    const manifest = startingSnapshot(trusted, fault);
    if (manifest !== 'none-fits')
      return { kind: 'ready', copy: manifest && storage.copyOf(manifest) };
    return { kind: 'wait', reason: this.#waitReason };
  }

  cloneSpaceFault(): string | null {
    const { error } = this.#jobs.failure ?? {};
    // The fault must last while the repair claims its turn, and so is not fetching.
    const isNeeded = this.missingSeed !== null || this.#lacksCopy;
    const isCurrent = this.#jobs.progress === null && this.#obstacle === null && isNeeded;
    return isCurrent && error instanceof OldDataInTheWayError ? error.message : null;
  }

  async canDeleteData(): Promise<boolean> {
    const { server } = this.#parts.storage;
    return server.setAside === null && (await server.tableBytes()) > 0;
  }

  async deleteData(): Promise<void> {
    precondition(this.#parts.bridge.state.kind === 'rebuilding', 'the server is being rebuilt');
    await this.#parts.storage.server.deleteData();
    this.#jobs.failure = null;
  }

  async discard(copy: SnapshotCopy): Promise<void> {
    const { raft, storage } = this.#parts;
    if (copy === storage.server.incoming) return await storage.server.deleteIncoming();
    const { firstIndex, lastIndex } = raft.status;
    const others = storage.held.filter((other) => other !== copy.manifest);
    const isContinued = ({ index }: { readonly index: number }): boolean =>
      firstIndex - 1 <= index && index <= lastIndex;
    if (firstIndex === 1 || [...others, ...storage.starts].some(isContinued))
      return await storage.keep(others.map(({ index }) => index));
    // Keep the snapshot, unused: its manifest may be the only record of what precedes the log.
    this.#memory.recordCopyState(copy.manifest, 'damaged');
  }

  /** Null unless a server can begin from the clone that has arrived. */
  get #incoming(): SnapshotCopy | null {
    const { incoming } = this.#parts.storage.server;
    return incoming !== null && this.#memory.isUsable(incoming.manifest) ? incoming : null;
  }

  /** A reseed needs the primary's data. Once the local data is lost, any healthy server will do. */
  #onlyDonor(peers: readonly SnapshotPeer[]): string | null {
    const takenBy = this.#seedRequest?.takenBy ?? null;
    const isPrimary = peers.some(
      ({ id, reported }) => id === takenBy && reported?.isPrimary === true,
    );
    return isPrimary || this.#parts.bridge.state.kind !== 'rebuilding' ? takenBy : null;
  }

  get #waitReason(): string {
    const { firstIndex } = this.#parts.raft.status;
    const why =
      firstIndex > 1
        ? `the log begins at ${firstIndex}`
        : `the log cannot be replayed up to ${this.#memory.oldestIndex}`;
    const fault = this.#jobs.kind === null ? (this.#obstacle ?? this.#jobs.failure?.reason) : null;
    return `${why}, so the data must come from another node${fault ? `: ${fault}` : ''}`;
  }

  async #checkSpace(tableBytes: number): Promise<void> {
    const { storage } = this.#parts;
    // Nothing here can be used, or no clone would be needed.
    await storage.server.deleteIncoming();
    await storage.dropPartial();
    const freeBytes = await storage.server.freeBytes();
    const ownBytes = await storage.server.tableBytes();
    const fault = spaceFault(
      freeBytes,
      bytesForClone(tableBytes, { isBesideOldData: ownBytes > 0 }),
    );
    if (fault === null) return;
    throw freeBytes + ownBytes >= bytesForClone(tableBytes)
      ? new OldDataInTheWayError(`a clone does not fit beside the old data: ${fault}`)
      : new Error(`the disk is too small for a clone: ${fault}`);
  }

  async #makeSpace(peers: readonly SnapshotPeer[]): Promise<void> {
    const { bridge, logger, storage } = this.#parts;
    const { setAside } = storage.server;
    if (setAside === null) return;
    const { repair, rebuild } = bridge.status;
    const isHealthy = isServerReady(bridge.state.kind) && rebuild === 'none';
    const others = peers.filter(({ reported }) => reported?.isPrimary || reported?.isReplica);
    if (others.length + Number(isHealthy) < healthyServersMin) return;
    const isPending = repair.state === 'fetching' || repair.state === 'waiting';
    const ownBytes = isPending ? await storage.server.tableBytes() : 0;
    const cloneBytes = Math.max(ownBytes, setAside.bytes);
    const sizes = {
      setAsideBytes: setAside.bytes,
      freeBytes: await storage.server.freeBytes(),
      neededBytes: isPending ? bytesForClone(cloneBytes, { isBesideOldData: true }) : 0,
    };
    // A rebuild may have set other data aside meanwhile.
    if (!mustDeleteSetAside(sizes) || bridge.status.rebuild !== rebuild) return;
    precondition(bridge.status.repair.marked?.isKeeping !== true, 'no operator is rescuing data');
    await storage.server.deleteSetAside();
    logger.warn('set-aside-deleted', { path: setAside.path, bytes: setAside.bytes });
  }
}
