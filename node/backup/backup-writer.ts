import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { assert } from '../../base/assert.ts';
import { emptyRecord, LedgerState } from '../../mysql-bridge/replication/ledger/ledger-state.ts';
import type { SnapshotManifest } from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import { recordOf } from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import type { Entry } from '../../raft/core/entry.ts';
import { logIndex } from '../../raft/core/types.ts';
import { backupLayoutOf, hasTrustedStart } from './backup-layout.ts';
import { ledgerAt } from './backup-log.ts';
import type { BackupClaim, ClaimedBackup } from './backup-owner.ts';
import { checkOwner, claimBackup, putIdentity } from './backup-owner.ts';
import { repairManifest, snapshotName, unfinishedSnapshotOf } from './backup-snapshot.ts';
import { BackupError } from './errors.ts';
import { encodeFrames } from './log-frames.ts';
import { type CommitArrival, withDatedAhead } from './log-times.ts';
import type { BackupIdentity, SegmentManifest } from './manifests.ts';
import {
  encodeBefore,
  encodeSegmentManifest,
  laterPartOffset,
  noMarks,
  partName,
  segmentName,
} from './manifests.ts';
import { openBackup } from './open-backup.ts';
import { PartBuilder } from './part-builder.ts';
import { commitTimeOf } from './read-entry.ts';
import { manifestOf } from './rebuild-index.ts';
import { readSegmentContent, unpacked } from './segment-content.ts';
import type { ObjectStore } from './store/object-store.ts';
import { severalAtOnce } from './store/object-store.ts';
import type { StoredBackup } from './stored-backup.ts';

/** A segment ends with the entry that reaches this size, or when it has `partsMax` parts. */
const defaultSegmentBytes = 64 * 1024 * 1024;
const partsMax = 600;

export interface BackupWriterOptions extends Omit<BackupClaim, 'writer'> {
  /** The id under which this process writes; by default a new one. */
  readonly writer?: string;
  /** See `defaultSegmentBytes`. */
  readonly segmentBytes?: number;
}

/** The state of the open segment, apart from what the ledger tracks. */
interface OpenSegment extends Pick<SegmentManifest, 'before' | 'first' | 'previousLast'> {
  /** The parts in the store, compressed or not. They are kept to be joined. */
  readonly parts: { readonly offset: number; readonly stored: Uint8Array }[];
  bytes: number;
  crc32: number;
  earliestCommit: string | null;
  latestCommit: string | null;
  datedAhead?: SegmentManifest['datedAhead'];
}

/**
 * Appends committed entries to a backup. An entry counts once the manifest of its segment includes
 * it. The manifest is replaced atomically, so a kill or a power cut leaves no partial segment.
 * After any rejection, open a new writer.
 */
export class BackupWriter {
  /** The damage that was found when the backup was opened, and is being repaired. */
  readonly repairs: string[] = [];
  /** The log index of the snapshot that the former writer was copying. */
  unfinishedSnapshot: number | undefined;
  readonly #store: ObjectStore;
  readonly #segmentBytes: number;
  #identity: BackupIdentity;
  #segments: readonly SegmentManifest[] = [];
  /** The manifests before this log index were not read; null if all were. */
  #readFrom: number | null = null;
  #ledger = new LedgerState(emptyRecord(noMarks.marksMax), noMarks);
  #segment: OpenSegment | null = null;
  /** The entries that are not saved yet; null if there are none. */
  #waiting: PartBuilder | null = null;
  #completeUntil: string | null = null;
  #identityWritten: Promise<unknown> = Promise.resolve();

  /**
   * Continues the backup in the store, or starts one. Rejects with BACKUP_FOREIGN if the store
   * holds anything else, and with BACKUP_DAMAGED if the end of the backup cannot be read.
   */
  static async open(options: BackupWriterOptions): Promise<BackupWriter> {
    const claimed = await claimBackup({ ...options, writer: options.writer ?? randomUUID() });
    const found = await openBackup(claimed.store, (newest) =>
      hasTrustedStart(newest.segments.at(-1)?.last ?? 0, newest),
    );
    const lostEnd = found.faults.find(({ to }) => to === null);
    if (lostEnd !== undefined)
      throw new BackupError('BACKUP_DAMAGED', `${found.store.location}: ${lostEnd.what}`);
    const writer = new BackupWriter(claimed, options.segmentBytes ?? defaultSegmentBytes);
    for (const name of new Set([...claimed.repaired, ...found.rebuilt]))
      writer.repairs.push(`${name} was damaged or missing`);
    await writer.#resume(found);
    return writer;
  }

  private constructor({ store, identity }: ClaimedBackup, segmentBytes: number) {
    this.#store = store;
    this.#identity = identity;
    this.#segmentBytes = segmentBytes;
  }

  /** The backup as far as it is saved. Until `readOlder`, it may begin at the newest snapshot. */
  get backup(): StoredBackup {
    const listed = this.#segments.map((record) => ({ first: record.first, record }));
    const oldestPiece = this.#readFrom ?? this.#identity.oldestPiece;
    const plan = backupLayoutOf(listed, { ...this.#identity, oldestPiece });
    return { store: this.#store, identity: this.#identity, rebuilt: [], ...plan };
  }

  /** Whether all entries that were added are in the store. */
  get isSaved(): boolean {
    return (this.#segments.at(-1)?.last ?? 0) === this.#ledger.index;
  }

  /** The ledger of all entries added so far, saved or not. */
  get ledger(): Pick<LedgerState, 'index' | 'settled' | 'logHash' | 'committed'> {
    return this.#ledger;
  }

  /** Adds the next entry of the log. It is durable once `save` has resolved. */
  async add(
    entry: Entry,
    frame: Uint8Array = encodeFrames([entry]),
    arrival?: CommitArrival,
  ): Promise<void> {
    // A full segment stays open until the next entry, so that its `completeUntil` keeps advancing.
    const { bytes = 0, parts = [] } = this.#segment ?? {};
    const waitingBytes = this.#waiting?.bytes ?? 0;
    if (bytes + waitingBytes >= this.#segmentBytes || parts.length >= partsMax)
      await this.#endSegment();
    const segment = this.#segment ?? this.#beginSegment();
    this.#ledger.take(entry);
    const commitMs = commitTimeOf(entry);
    if (commitMs !== null) {
      const time = new Date(commitMs).toISOString();
      if (time <= (segment.earliestCommit ?? time)) segment.earliestCommit = time;
      if (time >= (segment.latestCommit ?? time)) segment.latestCommit = time;
      const ahead = arrival && withDatedAhead(segment.datedAhead, entry.index, commitMs, arrival);
      if (ahead) segment.datedAhead = ahead;
    }
    this.#waiting ??= new PartBuilder({ isCompressed: this.#isCompressed, crc32: segment.crc32 });
    this.#waiting.add(frame);
  }

  /**
   * Writes the added entries. They include every commit acknowledged before `completeAtMs`, which
   * is null if no such time is known.
   */
  async save(completeAtMs: number | null): Promise<void> {
    if (completeAtMs !== null) this.#completeUntil = new Date(completeAtMs).toISOString();
    const segment = this.#segment;
    if (segment === null) return;
    await this.#checkOwner();
    if (this.#waiting !== null) {
      const { bytes, crc32, stored } = await this.#waiting.finish();
      await this.#store.put(partName(segment.first, segment.bytes), stored);
      // A successor must see the first part of a segment if its manifest can still arrive.
      if (segment.bytes === 0) await this.#checkOwner();
      segment.parts.push({ offset: segment.bytes, stored });
      segment.bytes += bytes;
      segment.crc32 = crc32;
      this.#waiting = null;
    }
    const { parts: _parts, ...sums } = segment;
    const { index: last, logHash, committed } = this.#ledger;
    const record: SegmentManifest = {
      ...sums,
      version: 1,
      last,
      logHash,
      committed: committed.toString(),
      completeUntil: this.#completeUntil,
    };
    await this.#putManifest(record);
    this.#segments = [...this.#segments.filter(({ first }) => first !== segment.first), record];
    if (this.#identity.newestPiece !== segment.first)
      await this.updateIdentity(() => ({ newestPiece: segment.first }));
  }

  /**
   * Continues the log after a snapshot in the backup, because no node has the next entry any more.
   */
  async skipToSnapshot(manifest: SnapshotManifest): Promise<void> {
    assert(manifest.index > this.#ledger.index, 'an archive leaps forward');
    await this.#endSegment();
    const previousLast = this.#segments.at(-1)?.last;
    if (previousLast === undefined)
      await this.updateIdentity(() => ({ oldestPiece: manifest.index + 1 }));
    this.#ledger = new LedgerState(recordOf(manifest), noMarks);
    this.#segment = { ...this.#beginSegment(), previousLast };
    this.#completeUntil = null;
    await this.save(null);
  }

  /** Reads and repairs the manifests that `open` did not need. Entries may be added meanwhile. */
  async readOlder(): Promise<void> {
    const from = this.#readFrom;
    if (from === null) return;
    const whole = await openBackup(this.#store);
    const segments = whole.segments.filter(({ first }) => first < from);
    await this.#putRebuilt({ ...whole, segments });
    this.#segments = [...segments, ...this.#segments.filter(({ first }) => first >= from)];
    this.#readFrom = null;
  }

  /** Changes `archive.json`. May be called at any time, also while entries are added. */
  updateIdentity(change: (identity: BackupIdentity) => Partial<BackupIdentity>): Promise<void> {
    const written = this.#identityWritten.then(async () => {
      const identity = { ...this.#identity, ...change(this.#identity) };
      await this.#checkOwner();
      if (isDeepStrictEqual(identity, this.#identity)) return;
      await putIdentity(this.#store, identity);
      this.#identity = identity;
      this.#segments = this.#segments.filter(({ first }) => first >= identity.oldestPiece);
    });
    this.#identityWritten = written.catch(() => undefined);
    return written;
  }

  /**
   * Removes the objects that are no longer needed. Must not run while a snapshot is being copied.
   */
  async sweep(): Promise<void> {
    const { oldestPiece, snapshots } = this.#identity;
    const isDead = (name: string): boolean =>
      name.startsWith('snapshot.')
        ? !snapshots.some((snapshot) => name.startsWith(`${snapshotName(snapshot)}.`))
        : /^\d{15}\./.test(name) && Number(name.slice(0, 15)) < oldestPiece;
    const dead = (await this.#store.list()).filter(isDead);
    // Check the owner after the listing, so that the listing has no object of a successor.
    await this.#checkOwner();
    await severalAtOnce(dead, (name) => this.#store.remove(name));
  }

  /**
   * Resumes at the end of the newest manifest, or before a damaged part. The rest is copied again.
   */
  async #resume(found: StoredBackup): Promise<void> {
    const names = await this.#store.list();
    this.unfinishedSnapshot = unfinishedSnapshotOf(names, found.identity.snapshots);
    await this.#putRebuilt(found);
    if (found.isPartial) this.#readFrom = found.segments[0]?.first ?? null;
    for (const snapshot of found.identity.snapshots) await repairManifest(this.#store, snapshot);
    const stored = found.segments.at(-1);
    if (stored === undefined) return await this.updateIdentity(() => ({ oldestPiece: 1 }));
    const content = await readSegmentContent(this.#store, stored);
    if (content.damage !== null) this.repairs.push(content.damage);
    const newest = content.damage === null ? stored : await manifestOf(found, stored, content);
    // From now on the store refuses a manifest that the former writer still has under way.
    await this.#putManifest(newest);
    this.#segments = found.segments.with(-1, newest);
    this.#ledger = await ledgerAt(this.backup, logIndex(newest.last));
    this.#completeUntil = newest.completeUntil;
    const { bytes } = content;
    this.#segment = { ...newest, parts: bytes.length === 0 ? [] : [{ offset: 0, stored: bytes }] };
    const { first, last } = newest;
    const later = names.filter((name) => (laterPartOffset(name, first) ?? Infinity) < stored.bytes);
    await this.#join(first, this.#segment.parts, later);
    // The former writer has begun another segment here, whose manifest may still arrive.
    if (last >= first && names.includes(partName(last + 1, 0))) this.#segment = null;
  }

  async #putRebuilt({ segments, rebuilt }: StoredBackup): Promise<void> {
    await this.#checkOwner();
    for (const segment of segments)
      if (rebuilt.includes(`${segmentName(segment.first)}.json`)) await this.#putManifest(segment);
  }

  #beginSegment(): OpenSegment {
    const sums = { bytes: 0, crc32: 0, earliestCommit: null, latestCommit: null };
    this.#segment = {
      first: this.#ledger.index + 1,
      before: encodeBefore(this.#ledger.record),
      parts: [],
      ...sums,
    };
    return this.#segment;
  }

  async #endSegment(): Promise<void> {
    await this.save(null);
    const { first = 0, parts = [] } = this.#segment ?? {};
    const later = parts.slice(1).map(({ offset }) => partName(first, offset));
    if (later.length > 0) {
      // A successor that has not seen the last part would continue with a part of the same name.
      await this.#checkOwner();
      await this.#join(first, parts, later);
    }
    this.#segment = null;
  }

  /** Replaces the first part with the whole segment. A reader then needs no other part. */
  async #join(first: number, parts: OpenSegment['parts'], later: readonly string[]): Promise<void> {
    if (parts.length > 0) {
      const whole = new PartBuilder({ isCompressed: this.#isCompressed, crc32: 0 });
      for (const { stored } of parts) whole.add(await unpacked(stored));
      await this.#store.put(partName(first, 0), (await whole.finish()).stored);
    }
    await severalAtOnce(later, (name) => this.#store.remove(name));
  }

  get #isCompressed(): boolean {
    return this.#identity.version > 1;
  }

  async #putManifest(record: SegmentManifest): Promise<void> {
    const bytes = encodeSegmentManifest({ ...record, writer: this.#identity.writer });
    await this.#store.put(`${segmentName(record.first)}.json`, bytes);
  }

  #checkOwner(): Promise<void> {
    return checkOwner(this.#store, this.#identity.writer);
  }
}
