import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { ComparedClock } from '../../../base/compared-clock.ts';
import { ageOf } from '../../../base/wall-time.ts';
import { isWithoutState } from '../../../raft/core/membership.ts';
import type { SnapshotManifest } from '../../server/copy/snapshot-manifest.ts';
import { canGiveData } from './core/data-versions.ts';
import { copiedBy, joinReaders, MemberHolds } from './core/log-holds.ts';
import { keepsStandingSnapshots } from './core/snapshot-policy.ts';
import type { SnapshotLabel, SnapshotPeer, SnapshotStatus } from './core/snapshot-status.ts';
import { isSameSnapshot } from './core/snapshot-status.ts';
import { isUntrusted, joinSuspicions, oldestStartFor } from './core/snapshot-trust.ts';
import type { SnapshotParts } from './snapshot-parts.ts';

/** How often reader positions are saved. A stale position only retains the log a little longer. */
const saveMs = 60_000;

const memorySchema = z.object({
  suspicions: z.record(z.string(), z.string()),
  lastTakenAt: z.string().optional(),
  readers: z.array(
    z.object({
      name: z.string(),
      index: z.number(),
      seenAt: z.string(),
      provenAt: z.string().nullish(),
    }),
  ),
});

type Memory = Pick<SnapshotStatus, 'suspicions' | 'readers'>;
type Stored = Memory & { readonly lastTakenAt?: string | undefined };

/** A damaged file counts as empty, because the other nodes report its content again. */
export function decodeMemory(text: string | null): Stored {
  try {
    return memorySchema.parse(JSON.parse(text ?? ''));
  } catch {
    return { suspicions: {}, readers: [] };
  }
}

/**
 * This node's knowledge about its snapshots. The untrusted snapshots and the readers of the log are
 * saved on disk and shared with all nodes.
 */
export class SnapshotMemory {
  readonly time: ComparedClock;
  readonly members = new MemberHolds();
  readonly #parts: SnapshotParts;
  /** The latest date of any copy of this node's server. The copy may now be only in a backup. */
  #lastTakenAt: string;
  /** When this process first saw each snapshot that is dated in the future. */
  readonly #firstSeenMs = new WeakMap<SnapshotLabel, number>();
  #known: Memory;
  #requiredIndex = 0;
  /** The snapshots whose local copy is damaged. Their copies on other nodes are still trusted. */
  #damaged: readonly SnapshotLabel[] = [];
  /** The indexes of the snapshots here that a backup has begun to copy. */
  #everRead: readonly number[] = [];
  #saved: { readonly known: Stored; readonly atMs: number };

  constructor(parts: SnapshotParts) {
    this.#parts = parts;
    const { lastTakenAt = '', ...known } = decodeMemory(parts.storage.memory);
    this.time = new ComparedClock(parts.clock);
    this.#lastTakenAt = lastTakenAt;
    this.#known = known;
    this.#saved = { known: { ...known, lastTakenAt }, atMs: parts.clock.monotonicMs() };
  }

  get known(): Memory {
    return this.#known;
  }

  get intact(): readonly SnapshotManifest[] {
    return this.#parts.storage.held.filter(
      (manifest) => !this.#damaged.some((one) => isSameSnapshot(one, manifest)),
    );
  }

  /** Records whether this node's copy of a snapshot is damaged. */
  recordCopyState(snapshot: SnapshotLabel, found: 'damaged' | 'intact'): void {
    const { intact } = this;
    this.#damaged = this.#parts.storage.held.filter((manifest) =>
      isSameSnapshot(manifest, snapshot) ? found === 'damaged' : !intact.includes(manifest),
    );
  }

  /** The snapshots here that a server can begin from and that the log continues, oldest first. */
  get trusted(): readonly SnapshotManifest[] {
    return this.intact.filter((manifest) => this.isUsable(manifest));
  }

  /** No server could be built from this node's log and snapshots. */
  get isMissing(): boolean {
    return !this.isLogWhole && this.trusted.length === 0;
  }

  get isStanding(): boolean {
    const { limits, raft } = this.#parts;
    const { incoming } = raft.status.membership;
    return keepsStandingSnapshots({
      isAskedFor: limits.isStandingAskedFor,
      serverCount: incoming.filter((member) => !isWithoutState(member)).length,
    });
  }

  /** The log is committed and durable up to here. */
  get reachedIndex(): number {
    const { ledger, raft } = this.#parts;
    return Math.min(raft.status.commitIndex, raft.status.persistedIndex, ledger.ledgerIndex);
  }

  /** The indexes of the snapshots that backups or other nodes are copying. */
  get readSnapshots(): readonly number[] {
    return [...this.#readByBackups, ...this.members.fetchedSnapshots];
  }

  get #readByBackups(): readonly number[] {
    return this.#known.readers.flatMap((reader) => copiedBy(reader, this.expiryMs) ?? []);
  }

  /** The time by which snapshots and holds on the log expire. */
  get expiryMs(): number {
    return this.time.confirmedMs ?? Number.NEGATIVE_INFINITY;
  }

  /** A snapshot that is dated in the future ages from when this process first saw it. */
  withPastDate<Snapshot extends SnapshotLabel>(snapshot: Snapshot): Snapshot {
    const { nowMs } = this.time;
    if (ageOf(snapshot.takenAt, nowMs) !== null) return snapshot;
    const monotonicMs = this.#parts.clock.monotonicMs();
    const seenMs = this.#firstSeenMs.get(snapshot) ?? monotonicMs;
    this.#firstSeenMs.set(snapshot, seenMs);
    return { ...snapshot, takenAt: new Date(nowMs - (monotonicMs - seenMs)).toISOString() };
  }

  /** The date for a new copy of this node's server. It is later than that of any untrusted one. */
  dateCopy(): string {
    const distrustedMs = Date.parse(this.#known.suspicions[this.#parts.raft.status.id] ?? '') || 0;
    const takenAt = new Date(Math.max(this.time.nowMs, distrustedMs + 1)).toISOString();
    if (takenAt > this.#lastTakenAt) this.#lastTakenAt = takenAt;
    return takenAt;
  }

  get lastTakenAt(): string {
    return this.#lastTakenAt;
  }

  /** Takes in the clocks and the knowledge of the other members. */
  observe(peers: readonly SnapshotPeer[]): void {
    const { clock, limits } = this.#parts;
    const wallMs = [clock.wallMs(), ...peers.flatMap(({ reported }) => reported?.clockMs ?? [])];
    this.time.observe({ wallMs, ageMsMax: limits.pollMs });
    this.merge(...peers.map(({ reported }) => reported?.snapshots));
  }

  /** The indexes of the snapshots that a backup has copied or given up. Silence is neither. */
  get backedUp(): readonly number[] {
    const named = this.#known.readers.map(({ snapshotIndex }) => snapshotIndex);
    return this.#everRead.filter((index) => !named.includes(index));
  }

  /** Whether a server can begin from this copy, and go on with this node's log. */
  isUsable(copy: SnapshotLabel): boolean {
    return this.isTrusted(copy) && copy.index >= this.oldestIndex;
  }

  /** The lowest index of a snapshot that this node can use. */
  get oldestIndex(): number {
    return Math.max(this.#replayableAfter, this.#requiredIndex);
  }

  /** Whether an empty server could be built from this node's log alone. */
  get isLogWhole(): boolean {
    return this.#replayableAfter === 0;
  }

  get #replayableAfter(): number {
    const { firstIndex } = this.#parts.raft.status;
    const lostIndex = this.#parts.lostIndex() ?? 0;
    return Math.max(firstIndex - 1, lostIndex, oldestStartFor(Infinity, this.#known.suspicions));
  }

  /** Excludes snapshots before `index`, so that a rebuild does not replay the entry that failed. */
  requireIndex(index: number): void {
    this.#requiredIndex = index;
  }

  isTrusted(snapshot: SnapshotLabel): boolean {
    return (
      !isUntrusted(snapshot, this.#known.suspicions) &&
      canGiveData(snapshot.mysqlVersion, this.#parts.installation.version)
    );
  }

  merge(...reports: readonly (Partial<Memory> | undefined)[]): void {
    const all = [...reports, this.#known];
    this.#known = {
      suspicions: joinSuspicions(all.map((one) => one?.suspicions ?? {})),
      readers: joinReaders(
        all.flatMap((one) => one?.readers ?? []),
        this.time,
      ),
    };
    const read = [...this.#everRead, ...this.#readByBackups];
    const held = this.#parts.storage.held.map(({ index }) => index);
    this.#everRead = held.filter((index) => read.includes(index));
  }

  /** Durably marks these snapshots as untrusted, and all earlier ones of the same nodes. */
  async distrust(
    ...snapshots: readonly Pick<SnapshotLabel, 'takenBy' | 'takenAt'>[]
  ): Promise<void> {
    this.merge(
      ...snapshots.map(({ takenBy, takenAt }) => ({ suspicions: { [takenBy]: takenAt } })),
    );
    await this.save();
  }

  async save(): Promise<void> {
    const { clock, storage } = this.#parts;
    const known = { ...this.#known, lastTakenAt: this.#lastTakenAt };
    const atMs = clock.monotonicMs();
    const isDue = atMs - this.#saved.atMs >= saveMs;
    const gist = ({ suspicions, lastTakenAt, readers }: Stored): unknown => [
      suspicions,
      lastTakenAt,
      isDue ? readers : readers.length,
    ];
    if (isDeepStrictEqual(gist(known), gist(this.#saved.known))) return;
    await storage.remember(JSON.stringify(known));
    this.#saved = { known, atMs };
  }
}
