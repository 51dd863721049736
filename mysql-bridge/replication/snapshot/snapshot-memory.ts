import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { isWithoutState } from '../../../raft/core/membership.ts';
import { copiedBy, joinReaders } from './core/log-holds.ts';
import { keepsStandingSnapshots } from './core/snapshot-policy.ts';
import type { SnapshotLabel, SnapshotStatus } from './core/snapshot-status.ts';
import { isSameSnapshot } from './core/snapshot-status.ts';
import { canRunOn, isSuspect, joinSuspicions, oldestStartFor } from './core/snapshot-trust.ts';
import type { SnapshotNote } from './snapshot-note.ts';
import type { SnapshotParts } from './snapshot-parts.ts';

/** Places of readers on disk may be so old: the log is then kept a little longer. */
const saveMs = 60_000;

const memorySchema = z.object({
  suspicions: z.record(z.string(), z.string()),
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

/** What a damaged file said, the other nodes tell again. */
export function decodeMemory(text: string | null): Memory {
  try {
    return memorySchema.parse(JSON.parse(text ?? ''));
  } catch {
    return { suspicions: {}, readers: [] };
  }
}

/**
 * What this node knows about its snapshots. Which are suspect, and who reads the log, is kept on
 * disk and passed on to all nodes.
 */
export class SnapshotMemory {
  readonly #parts: SnapshotParts;
  #known: Memory;
  #outgrownIndex = 0;
  /** Copies here. That is no suspicion: those of other nodes are good. */
  #damaged: readonly SnapshotLabel[] = [];
  /** The indexes of the snapshots here that a backup has begun to copy. */
  #everRead: readonly number[] = [];
  #saved: { readonly known: Memory; readonly atMs: number };

  constructor(parts: SnapshotParts) {
    this.#parts = parts;
    this.#known = decodeMemory(parts.shelf.memory);
    this.#saved = { known: this.#known, atMs: parts.clock.monotonicMs() };
  }

  get known(): Memory {
    return this.#known;
  }

  get intact(): readonly SnapshotNote[] {
    return this.#parts.shelf.held.filter(
      (note) => !this.#damaged.some((one) => isSameSnapshot(one, note)),
    );
  }

  /** What was found of this node's copy of a snapshot. */
  judgeCopy(snapshot: SnapshotLabel, found: 'damaged' | 'intact'): void {
    const { intact } = this;
    this.#damaged = this.#parts.shelf.held.filter((note) =>
      isSameSnapshot(note, snapshot) ? found === 'damaged' : !intact.includes(note),
    );
  }

  /** The snapshots here that a server can begin from and that the log continues, oldest first. */
  get sound(): readonly SnapshotNote[] {
    return this.intact.filter((note) => this.isUsable(note));
  }

  /** No server could be built from this node's log and snapshots. */
  get isMissing(): boolean {
    return !this.isLogWhole && this.sound.length === 0;
  }

  /** Whether the formats allow a compacted log without a snapshot. */
  get mayGoWithout(): boolean {
    return this.#parts.formats.areOn;
  }

  get isStanding(): boolean {
    const { limits, raft } = this.#parts;
    const { incoming } = raft.status.membership;
    return keepsStandingSnapshots({
      mayGoWithout: this.mayGoWithout,
      isAskedFor: limits.isStandingAskedFor,
      serverCount: incoming.filter((member) => !isWithoutState(member)).length,
    });
  }

  /** The log is committed and durable up to here. */
  get reachedIndex(): number {
    const { ledger, raft } = this.#parts;
    return Math.min(raft.status.commitIndex, raft.status.persistedIndex, ledger.ledgerIndex);
  }

  /** The indexes of the snapshots that backups are copying. */
  get readSnapshots(): readonly number[] {
    const nowMs = this.#parts.clock.wallMs();
    return this.#known.readers.flatMap((reader) => copiedBy(reader, nowMs) ?? []);
  }

  /** The indexes of the snapshots that a backup has copied, or has given up. */
  get backedUp(): readonly number[] {
    const { readSnapshots } = this;
    return this.#everRead.filter((index) => !readSnapshots.includes(index));
  }

  /** Whether a server can begin from this copy, and go on with this node's log. */
  isUsable(copy: SnapshotLabel): boolean {
    return this.isSound(copy) && copy.index >= this.oldestIndex;
  }

  /** An older snapshot is of no use here. */
  get oldestIndex(): number {
    return Math.max(this.#replayableAfter, this.#outgrownIndex);
  }

  /** Whether an empty server could be built from this node's log alone. */
  get isLogWhole(): boolean {
    return this.#replayableAfter === 0;
  }

  get #replayableAfter(): number {
    const { firstIndex } = this.#parts.raft.status;
    return Math.max(firstIndex - 1, oldestStartFor(Infinity, this.#known.suspicions));
  }

  /** A server that begins behind this entry cannot fail on what is in front of it again. */
  outgrow(index: number): void {
    this.#outgrownIndex = index;
  }

  isSound(snapshot: SnapshotLabel): boolean {
    return (
      !isSuspect(snapshot, this.#known.suspicions) &&
      canRunOn(snapshot, this.#parts.installation.version)
    );
  }

  hear(...news: readonly (Partial<Memory> | undefined)[]): void {
    const all = [...news, this.#known];
    this.#known = {
      suspicions: joinSuspicions(all.map((one) => one?.suspicions ?? {})),
      readers: joinReaders(
        all.flatMap((one) => one?.readers ?? []),
        this.#parts.clock.wallMs(),
      ),
    };
    const read = [...this.#everRead, ...this.readSnapshots];
    const held = this.#parts.shelf.held.map(({ index }) => index);
    this.#everRead = held.filter((index) => read.includes(index));
  }

  /** These, and all that their nodes took before them. Durable when it settles. */
  async suspect(
    ...snapshots: readonly Pick<SnapshotLabel, 'takenBy' | 'takenAt'>[]
  ): Promise<void> {
    this.hear(...snapshots.map(({ takenBy, takenAt }) => ({ suspicions: { [takenBy]: takenAt } })));
    await this.save();
  }

  async save(): Promise<void> {
    const { clock, shelf } = this.#parts;
    const [known, atMs] = [this.#known, clock.monotonicMs()];
    const isDue = atMs - this.#saved.atMs >= saveMs;
    const gist = ({ suspicions, readers }: Memory): unknown => [
      suspicions,
      isDue ? readers : readers.length,
    ];
    if (isDeepStrictEqual(gist(known), gist(this.#saved.known))) return;
    await shelf.remember(JSON.stringify(known));
    this.#saved = { known, atMs };
  }
}
