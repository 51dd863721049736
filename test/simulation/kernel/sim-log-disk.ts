import type { Random } from '../../../base/random.ts';
import type { Disk, DiskId } from '../../../raft/core/disk.ts';
import type { Entry } from '../../../raft/core/entry.ts';
import type { LogIndex } from '../../../raft/core/types.ts';
import type { LogBatch } from '../../../raft/log-store.ts';
import { MemoryLogDisk } from '../../support/memory-log-store.ts';
import { happens } from './random-streams.ts';
import type { Simulation } from './simulation.ts';

/** How bad a disk is all the time. */
export interface DiskConditions {
  readonly syncUsMin: number;
  readonly syncUsMax: number;
  readonly readUsMax: number;
  /** This many writes in a thousand take up to `slowUsMax`. */
  readonly slowPermille: number;
  /** The share of slow reads, as of old entries or during a compaction. */
  readonly slowReadPermille: number;
  readonly slowUsMax: number;
}

export const goodDisk: DiskConditions = {
  syncUsMin: 80,
  syncUsMax: 300,
  readUsMax: 100,
  slowPermille: 0,
  slowReadPermille: 0,
  slowUsMax: 0,
};

/** A copy of the log's files. */
interface Copy {
  readonly content: MemoryLogDisk;
  readonly sequence: number;
}

/** The content of a directory before it was emptied, or replaced by an old copy. */
export interface FormerLog {
  readonly name: DiskId;
  readonly content: MemoryLogDisk;
}

/**
 * The disk under one node's Raft log, with its faults. It outlives processes. At a crash, a pending
 * write either reaches the disk completely or not at all, and is not acknowledged. So the log is
 * always a prefix of the batches.
 *
 * The durable mark (`log-store/durable-marker.ts`) records the newest durable write in a separate
 * file. It detects an old copy of the log, but not one of the whole directory.
 */
export class SimLogDisk {
  readonly host: string;
  /** The entries that a peer's copy can repair, each with a listener for the end of its damage. */
  readonly decayed = new Map<number, (how: 'repaired' | 'removed') => void>();
  onDecay: () => void = () => undefined;
  readonly #simulation: Simulation;
  readonly #random: Random;
  #conditions: DiskConditions;
  #content = new MemoryLogDisk();
  /** Writes in `content`. */
  #sequence = 0;
  /** Writes ever made durable here, as the mark says. */
  #mark = 0;
  #copy: Copy | null = null;
  #beforeRollback: MemoryLogDisk | null = null;
  readonly #names: Random;
  #name: DiskId;
  readonly #former: FormerLog[] = [];
  #underWay: LogBatch | null = null;
  #hangsUntilUs = 0;
  #isWriteToFail = false;

  constructor(simulation: Simulation, host: string, conditions: DiskConditions = goodDisk) {
    this.#simulation = simulation;
    this.host = host;
    this.#random = simulation.random(`disk ${host}`);
    this.#names = simulation.random(`name of disk ${host}`);
    this.#name = drawName(this.#names);
    this.#conditions = conditions;
  }

  /** The durable content. */
  get content(): MemoryLogDisk {
    return this.#content;
  }

  /** The disk's identity. Every simulated log began empty. */
  get identity(): Disk {
    return { id: this.#name, isNew: true };
  }

  /** An id that changes when the directory is emptied or restored, and so loses its votes. */
  get directory(): string {
    return `${this.host} ${this.#former.length}`;
  }

  /** The earlier contents of the directory, for checkers. */
  get former(): readonly FormerLog[] {
    return this.#former;
  }

  /** The pending write. Each write is a different object. */
  get writeUnderWay(): LogBatch | null {
    return this.#underWay;
  }

  /** The log is older than the mark beside it. */
  get isRolledBack(): boolean {
    return this.#sequence < this.#mark;
  }

  /** The content that `restoreCopy` has replaced, for checkers. */
  get beforeRollback(): MemoryLogDisk | null {
    return this.#beforeRollback;
  }

  setConditions(conditions: DiskConditions): void {
    this.#conditions = conditions;
  }

  // Faults.

  /** Every write under way or begun before then ends no earlier. */
  hangUntil(untilUs: number): void {
    this.#hangsUntilUs = Math.max(this.#hangsUntilUs, untilUs);
  }

  /**
   * The next write reports an error; whether it is on the disk all the same, nobody knows (HAZARDS
   * R17).
   */
  failNextWrite(): void {
    this.#isWriteToFail = true;
  }

  /** Damages the log at this entry beyond repair. False when there is no such entry. */
  damage(index: LogIndex): boolean {
    const { firstIndex, lastIndex } = this.#content;
    if (index < firstIndex || index > lastIndex) return false;
    this.#content.damageEntry(index, 'a bit flipped');
    return true;
  }

  /** A bit flips in the record of an entry. */
  decay(index: number, onEnd: (how: 'repaired' | 'removed') => void): void {
    this.decayed.set(index, onEnd);
    this.onDecay();
  }

  /** Somebody takes a copy of the log's files. */
  takeCopy(): void {
    this.#copy = { content: copyOf(this.#content), sequence: this.#sequence };
  }

  /**
   * Somebody puts the copy back, while no process uses the disk. False when there is none, or
   * nothing was written since.
   */
  restoreCopy(): boolean {
    if (this.#copy === null || this.#copy.sequence === this.#sequence) return false;
    this.#beforeRollback ??= this.#content;
    this.#content = copyOf(this.#copy.content);
    this.#sequence = this.#copy.sequence;
    return true;
  }

  /** Empties the directory while no process uses it. The next log gets a new disk id. */
  empty(): void {
    this.#replaceBy({ content: new MemoryLogDisk(), sequence: 0 });
    this.#copy = null;
    this.#name = drawName(this.#names);
  }

  /** Like `restoreCopy`, but includes the mark, so nothing on this disk reveals it. */
  restoreDirectory(): boolean {
    if (this.#copy === null || this.#copy.sequence === this.#sequence) return false;
    this.#replaceBy({ ...this.#copy, content: copyOf(this.#copy.content) });
    return true;
  }

  heal(): void {
    this.#hangsUntilUs = 0;
    this.#isWriteToFail = false;
    this.#conditions = goodDisk;
  }

  // `SimLogStore` calls the methods below.

  /** A write begins: all of the batch, or nothing of it, will be durable. */
  begin(batch: LogBatch): void {
    this.#underWay = batch;
  }

  /** The write under way is durable. */
  finish(): void {
    const batch = this.#underWay;
    this.#underWay = null;
    if (batch === null) return;
    this.#apply(batch);
    this.#sequence += 1;
    this.#mark = Math.max(this.#mark, this.#sequence);
  }

  /** After a crash or an I/O error, decides at random whether the pending write is on disk. */
  tear(): void {
    if (this.#underWay === null) return;
    const isThere = happens(this.#random, 500);
    this.#simulation.log(this.host, `torn ${isThere ? 'kept' : 'lost'} the write under way`);
    if (isThere) this.finish();
    else this.#underWay = null;
  }

  /** Overwrites the record of an entry, which must not change. */
  restore(entry: Entry): void {
    const own = entryOnDisk(this, entry.index);
    const isSame = own?.term === entry.term && Buffer.compare(own.payload, entry.payload) === 0;
    this.#simulation.check(isSame, 'H25', () => `${this.host} changed its entry ${entry.index}`);
    this.#endDecay(entry.index, 'repaired');
  }

  #endDecay(index: number, how: 'repaired' | 'removed'): void {
    this.decayed.get(index)?.(how);
    this.decayed.delete(index);
  }

  takeFailure(): boolean {
    const fails = this.#isWriteToFail;
    this.#isWriteToFail = false;
    return fails;
  }

  drawWriteUs(): number {
    const { syncUsMin, syncUsMax, slowPermille } = this.#conditions;
    const usual = this.#random.below(syncUsMin, syncUsMax + 1);
    return this.stallUs + usual + this.#drawSlowUs(slowPermille);
  }

  drawReadUs(): number {
    const { readUsMax, slowReadPermille } = this.#conditions;
    const usual = this.#random.below(1, readUsMax + 1);
    return this.stallUs + usual + this.#drawSlowUs(slowReadPermille);
  }

  /** How long the disk will not answer at all. */
  get stallUs(): number {
    return Math.max(0, this.#hangsUntilUs - this.#simulation.nowUs);
  }

  #replaceBy({ content, sequence }: Copy): void {
    this.#former.push({ name: this.#name, content: this.#content });
    this.#content = content;
    this.#sequence = sequence;
    this.#mark = sequence;
  }

  #drawSlowUs(permille: number): number {
    if (!happens(this.#random, permille)) return 0;
    return this.#random.below(0, this.#conditions.slowUsMax + 1);
  }

  #apply(batch: LogBatch): void {
    this.#content.apply(batch);
    for (const index of this.decayed.keys())
      if (index < this.#content.firstIndex || index >= (batch.truncateFrom ?? index + 1))
        this.#endDecay(index, 'removed');
    if (batch.truncateFrom === null) return;
    for (const index of [...this.#content.damage.keys()]) {
      if (index >= batch.truncateFrom) this.#content.damage.delete(index);
    }
  }
}

function drawName(random: Random): DiskId {
  const words = Array.from({ length: 4 }, () => random.below(0, 0x1_0000_0000));
  return words.map((word) => word.toString(16).padStart(8, '0')).join('') as DiskId;
}

/** Entries are immutable, so a copy shares them. */
function copyOf(content: MemoryLogDisk): MemoryLogDisk {
  const copy = new MemoryLogDisk();
  copy.hardState = content.hardState;
  copy.snapshot = content.snapshot;
  copy.firstIndex = content.firstIndex;
  copy.snapshot = content.snapshot;
  copy.entries.push(...content.entries);
  for (const [index, reason] of content.damage) copy.damage.set(index, reason);
  return copy;
}

/** The durable entry at `index`, or undefined: for checkers. */
export function entryOnDisk(
  { content }: Pick<SimLogDisk, 'content'>,
  index: number,
): Entry | undefined {
  return content.entries[index - content.firstIndex];
}
