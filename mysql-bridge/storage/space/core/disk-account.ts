import type { ServerThread, TemporaryFile } from './file-owners.ts';
import {
  type DiskSpace,
  endBelowBytes,
  inspectionStepBytes,
  levelOf,
  type SpaceLevel,
} from './space-limits.ts';

/** Ending statements that hold less together would not help, however little is free. */
const blamedBytesMin = 4 * 1024 * 1024;
/** Less does not indicate growth: a COMMIT flushes the last buffer of its binlog cache. */
const growthBytesMin = 512 * 1024;
/** Large files are stopped earlier, by this share of their size, to leave more time for it. */
const leadShare = 1 / 32;

export interface WatchedDisk extends DiskSpace {
  readonly device: number;
  /** How often a commit copies its transaction to this disk: to the binlog, and to the Raft log. */
  readonly commitCopies: number;
}

export interface SpaceVictim {
  readonly thread: ServerThread;
  /** What it holds on the disk, and what its commit would add. */
  readonly bytes: number;
  /** Temporary tables and the binlog cache can outlast the statement. */
  readonly ends: 'statement' | 'session';
}

interface Claim {
  readonly file: TemporaryFile;
  readonly owner: ServerThread | undefined;
  readonly heldBytes: number;
  /** With the copies that a commit would write. */
  readonly bytes: number;
  /** The size of the file when its growth was last counted. */
  readonly countedBytes: number;
  /** Since the last inspection. */
  readonly grownBytes: number;
}

/**
 * Keeps track of what fills one disk, and chooses the statements to end. A file is blamed only if
 * it grew while space was running out, and temporary files account for a good part of the loss. So
 * no statement pays for the growth of tables, or for another process.
 */
export class DiskAccount {
  #disk: WatchedDisk;
  /** The most free space since the last inspection. */
  #peakBytes: number;
  #claims: ReadonlyMap<string, Claim> = new Map();
  #blamed: ReadonlySet<string> = new Set();
  /** The files of the sessions that are being ended. */
  #ending: ReadonlySet<string> = new Set();
  /** The space that was lost since temporary files last caused a loss. */
  #lostToOthersBytes = 0;
  /** What the commits of the open transactions will write. */
  #commitBytes = 0;
  /** What the end of the blamed statements would free. */
  #returningBytes = 0;

  constructor(disk: WatchedDisk) {
    this.#disk = disk;
    this.#peakBytes = disk.freeBytes;
  }

  /** How much may still be written before statements are ended. */
  get marginBytes(): number {
    return this.#availableBytes - endBelowBytes(this.#disk);
  }

  /** The space of statements that can be ended counts as free. */
  get level(): SpaceLevel {
    if (this.#disk.commitCopies === 0) return 'ample';
    return levelOf({ ...this.#disk, freeBytes: this.#disk.freeBytes + this.#returningBytes });
  }

  /** The last inspection found files that matter, so another must find out when they are gone. */
  get isUnsettled(): boolean {
    if (this.#ending.size > 0) return true;
    return this.#commitBytes > 0 || (this.#blamed.size > 0 && this.marginBytes < 0);
  }

  get #availableBytes(): number {
    return this.#disk.freeBytes - this.#commitBytes;
  }

  measured(disk: WatchedDisk): void {
    this.#disk = disk;
    this.#peakBytes = Math.max(this.#peakBytes, disk.freeBytes);
  }

  /** `marginBytes` is the least of all disks, because a binlog cache claims space on others. */
  needsInspection(marginBytes: number): boolean {
    return this.#peakBytes - this.#disk.freeBytes >= inspectionStepBytes(marginBytes);
  }

  /**
   * Returns the statements to end now. Read the files after the free space, or growth from before a
   * shortage would count as growth during it.
   */
  inspected(
    files: readonly TemporaryFile[],
    threads: readonly ServerThread[],
  ): readonly SpaceVictim[] {
    const byId = new Map<number | null, ServerThread>(
      threads.map((thread) => [thread.connectionId, thread]),
    );
    const claims = files.map((file) => this.#claimOf(file, byId.get(file.connectionId)));
    this.#commitBytes = sum(claims.map(({ bytes, heldBytes }) => bytes - heldBytes));
    const largestBytes = Math.max(0, ...claims.map(({ bytes }) => bytes));
    const floorBytes = Math.max(endBelowBytes(this.#disk), largestBytes * leadShare);
    const blamed = this.#blame(claims, floorBytes);
    const endable = blamed.filter(({ owner }) => owner === undefined || canBeEnded(owner));
    this.#returningBytes = sum(endable.map(({ heldBytes }) => heldBytes));
    this.#blamed = new Set(blamed.map(({ file }) => file.key));
    this.#claims = new Map(claims.map((claim) => [claim.file.key, claim]));
    this.#peakBytes = this.#disk.freeBytes;
    return this.#withEnding(chooseVictims(blamed, this.#availableBytes, floorBytes), claims);
  }

  /** A session that was chosen earlier must end even if it has stopped growing: it holds locks. */
  #withEnding(chosen: readonly SpaceVictim[], claims: readonly Claim[]): readonly SpaceVictim[] {
    const victims = new Map(chosen.map((victim) => [victim.thread, victim]));
    const ending = new Set<string>();
    for (const { bytes, file, owner } of claims) {
      if (!canBeEnded(owner)) continue;
      if (this.#ending.has(file.key)) victims.set(owner, { thread: owner, bytes, ends: 'session' });
      if (file.kind !== 'work' && victims.get(owner)?.ends === 'session') ending.add(file.key);
    }
    this.#ending = ending;
    return [...victims.values()];
  }

  #claimOf(file: TemporaryFile, owner: ServerThread | undefined): Claim {
    const heldCopies = file.device === this.#disk.device ? 1 : 0;
    const mayCommit = file.kind === 'binlog-cache' && canBeEnded(owner);
    const copies = heldCopies + (mayCommit ? this.#disk.commitCopies : 0);
    // The number of copies changes with the owner's activity, and that is not growth.
    const before = Math.min(file.bytes, this.#claims.get(file.key)?.countedBytes ?? 0);
    const countedBytes = copies * (file.bytes - before) < growthBytesMin ? before : file.bytes;
    return {
      file,
      owner,
      heldBytes: heldCopies * file.bytes,
      bytes: copies * file.bytes,
      countedBytes,
      grownBytes: copies * (countedBytes - before),
    };
  }

  #blame(claims: readonly Claim[], floorBytes: number): readonly Claim[] {
    if (this.#availableBytes >= 2 * floorBytes) return [];
    const lostBytes = this.#peakBytes - this.#disk.freeBytes;
    const isCause = growthOf(claims) > lostBytes / 3;
    this.#lostToOthersBytes = isCause ? 0 : this.#lostToOthersBytes + lostBytes;
    const blamed = claims.filter(
      (claim) => this.#blamed.has(claim.file.key) || (isCause && claim.grownBytes > 0),
    );
    // Blame outlasts a pause in the growth, but not a loss that has another cause.
    return this.#lostToOthersBytes > sum(blamed.map(({ bytes }) => bytes)) / 8 ? [] : blamed;
  }
}

function chooseVictims(
  blamed: readonly Claim[],
  availableBytes: number,
  floorBytes: number,
): readonly SpaceVictim[] {
  const blamedBytes = sum(blamed.map(({ bytes }) => bytes));
  // The files will grow as much again until the next inspection, which is much on a busy host.
  const comingBytes = Math.min(growthOf(blamed), floorBytes / 2);
  const leftBytes = availableBytes - comingBytes;
  // On a disk that is short of space already, statements may use half of the rest.
  if (blamedBytes < blamedBytesMin || blamedBytes + comingBytes < leftBytes) return [];
  const holders = [...Map.groupBy(blamed, ({ owner }) => owner)]
    .map(([thread, claims]) => ({ thread, claims, bytes: sum(claims.map(({ bytes }) => bytes)) }))
    .toSorted((one, other) => other.bytes - one.bytes);
  // A small holder is not ended in place of a large one that cannot be.
  const bytesMin = (holders[0]?.bytes ?? 0) / 2;
  const victims: SpaceVictim[] = [];
  let missingBytes = floorBytes - leftBytes;
  for (const { thread, claims, bytes } of holders) {
    if (missingBytes <= 0 || bytes < bytesMin) break;
    if (!canBeEnded(thread)) continue;
    const ends = claims.every(({ file }) => file.kind === 'work') ? 'statement' : 'session';
    victims.push({ thread, bytes, ends });
    missingBytes -= bytes;
  }
  return victims;
}

function canBeEnded(thread: ServerThread | undefined): thread is ServerThread {
  return thread !== undefined && thread.user !== null && thread.activity !== 'commit';
}

function growthOf(claims: readonly Claim[]): number {
  return sum(claims.map(({ grownBytes }) => grownBytes));
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}
