import { logIndex } from '../../../raft/core/types.ts';
import type { CommittedMark } from '../../replication/ledger/committed-marks.ts';
import { encodeCheckpoint } from '../../replication/ledger/ledger-checkpoint.ts';
import { markOf } from '../../replication/ledger/ledger-start.ts';
import { isServerReady } from '../../replication/role/core/role-servers.ts';
import { heldBytesMax, logBudget, retainedLogBytes } from './core/disk-space.ts';
import {
  claimsOf,
  type HoldClaim,
  isWithinLimits,
  oldestHold,
  snapshotClaim,
} from './core/log-holds.ts';
import { keptSnapshots, keptTemporarily } from './core/snapshot-policy.ts';
import type {
  LogHold,
  SnapshotLabel,
  SnapshotPeer,
  TimedSnapshot,
} from './core/snapshot-status.ts';
import type { LogStart } from './log-start.ts';
import type { SnapshotMemory } from './snapshot-memory.ts';
import type { SnapshotParts } from './snapshot-parts.ts';

/** The interval and number of polls while a new log start waits for MySQL and the disk. */
const reachPollMs = 10;
const reachPollsMax = 100;

/** The snapshots and the log that a node retains for its own needs. */
interface Retention {
  /** The indexes of the snapshots that stay. */
  readonly snapshots: readonly number[];
  readonly hold: LogHold;
  /** A log of this size is not compacted. */
  readonly uncompactedBytes: number;
}

interface LogSize {
  readonly logBytes: number;
  readonly freeBytes: number;
  readonly budgetBytes: number;
}

/** Removes the snapshots and the entries that nobody needs any more. */
export class LogCompactor {
  readonly #parts: SnapshotParts;
  readonly #memory: SnapshotMemory;
  #hold: LogHold | null = null;
  /** The size of the tables, while a member is far behind; otherwise 0. */
  #tableBytes = 0;
  /** The ledger is ahead of MySQL, so its record waits here until MySQL has applied as much. */
  #nextStart: Omit<LogStart, 'membership'> | null = null;
  /** Likewise, the point up to which a damaged log will be compacted. */
  #afterDamage: CommittedMark | null = null;

  constructor(parts: SnapshotParts, memory: SnapshotMemory) {
    this.#parts = parts;
    this.#memory = memory;
  }

  get hold(): LogHold | null {
    return this.#hold;
  }

  /**
   * `pending` has the log indexes of the copies that are on their way, or that a rebuild will use.
   * They stay, whichever are newer, and need the log after them.
   */
  async poll(peers: readonly SnapshotPeer[], pending: readonly number[]): Promise<void> {
    const { bridge, limits, logBytesAfter, storage } = this.#parts;
    const logBytes = await logBytesAfter(0);
    const freeBytes = (await storage.freeBytes()).log;
    const budgetBytes = logBudget({ ...limits, logBytes, freeBytes });
    const size = { logBytes, freeBytes, budgetBytes };
    const members = this.#memory.members.observe(peers, this.#parts.raft.status);
    const granted = [
      ...(await this.#granted(members, { ...size, cloneBytes: await this.#cloneBytes(members) })),
      ...(await this.#granted(this.#otherClaims(pending), { ...size, cloneBytes: Infinity })),
    ];
    // Rather than fill its disk, a node does without a standing snapshot.
    const isOverBudget = logBytes > size.budgetBytes;
    const own =
      this.#memory.isStanding && !isOverBudget
        ? this.#beforeSnapshots(granted)
        : await this.#beforeNewest(size);
    // A server that is not serving may be in the middle of a rebuild from a snapshot.
    const isServing = isServerReady(bridge.state.kind);
    const hold = oldestHold({
      logBytes,
      granted,
      everyLogBytes: own.uncompactedBytes,
      own: [own.hold, { by: 'its MySQL', index: isServing ? bridge.status.appliedIndex : 0 }],
    });
    this.#hold = hold;
    // A snapshot that is removed below may be the only record of where the log begins.
    const baseIndex = this.#parts.raft.status.firstIndex - 1;
    if ((await this.#startableUpTo(baseIndex)) < baseIndex) return;
    const kept = [...own.snapshots, ...pending];
    if (isServing && storage.held.some(({ index }) => !kept.includes(index)))
      await storage.keep(kept);
    const lostIndex = this.#parts.lostIndex();
    if (lostIndex === null) await this.#compact(hold);
    else if (isServing) await this.#compactPast(lostIndex);
  }

  /**
   * Removes a damaged entry as soon as MySQL has it on disk. No hold counts, because nobody can
   * read past that entry. A member that needs it gets a clone instead.
   */
  async #compactPast(lostIndex: number): Promise<void> {
    const { bridge, ledger, logger, raft } = this.#parts;
    const mark = this.#markAfter(lostIndex);
    if (mark === undefined) return;
    this.#afterDamage = mark;
    const { index } = mark;
    if (bridge.status.appliedIndex < index || raft.describeSnapshot(index) === null) return;
    if ((await this.#startableUpTo(index)) < index || !(await bridge.makeDurable(index))) return;
    await ledger.purgeTo(mark);
    raft.compact(index);
    logger.warn('log-entries-compacted', { damaged: lostIndex, upTo: index });
  }

  #markAfter(lostIndex: number): CommittedMark | undefined {
    const { ledger, raft } = this.#parts;
    const { record } = ledger;
    const marks = [this.#afterDamage ?? [], record.marks.all, markOf(record)].flat();
    // Raft may have forgotten the members at an old mark.
    const isUsable = ({ index }: CommittedMark): boolean =>
      index > raft.status.appliedIndex || raft.describeSnapshot(index) !== null;
    return marks.find((mark) => mark.index > lostIndex && isUsable(mark));
  }

  async #compact(hold: LogHold): Promise<void> {
    const { bridge, ledger, logger, raft } = this.#parts;
    if (hold.index < raft.status.firstIndex) return;
    const index = logIndex(await this.#startableUpTo(hold.index));
    if (index < raft.status.firstIndex || raft.describeSnapshot(index) === null) return;
    // What MySQL has applied may not be on its disk yet, and after a crash only the log has it.
    if (!(await bridge.makeDurable(index))) return;
    const upTo = await ledger.purge(index);
    // After damage, the ledger may have given up more entries than may go yet.
    if (upTo < raft.status.firstIndex || upTo > index) return;
    raft.compact(upTo);
    logger.info('log-compacted', { upTo, heldBy: hold.by });
  }

  /** With standing snapshots, the log goes back to the oldest of them. */
  #beforeSnapshots(holds: readonly LogHold[]): Retention {
    const { limits, storage } = this.#parts;
    const { reachedIndex } = this.#memory;
    const [held, trusted] = [indexesOf(storage.held), indexesOf(this.#memory.trusted)];
    const snapshots = keptSnapshots({
      held,
      trusted,
      holds,
      reachedIndex,
      count: limits.kept,
    });
    const oldest = trusted.find((index) => snapshots.includes(index) && index <= reachedIndex);
    const by = oldest === undefined ? 'the lack of a snapshot' : 'the oldest snapshot';
    return { snapshots, hold: { by, index: oldest ?? 0 }, uncompactedBytes: limits.everyLogBytes };
  }

  /** Otherwise the node's own MySQL stands in for a snapshot, and only the newest log stays. */
  async #beforeNewest({ logBytes, budgetBytes }: LogSize): Promise<Retention> {
    const { limits, storage } = this.#parts;
    const retainedBytes = retainedLogBytes(limits.everyLogBytes, budgetBytes);
    const uncompactedBytes = 2 * retainedBytes;
    const index = logBytes > uncompactedBytes ? await this.#indexBefore(retainedBytes) : 0;
    const hold = { by: 'snapshots.everyLogMiB', index };
    const temporary = logBytes > budgetBytes ? [] : this.#temporary;
    const needed = [...this.#memory.readSnapshots, ...temporary];
    const isNeeded = (one: number): boolean =>
      needed.includes(one) || (this.#memory.isStanding && one >= index);
    return { snapshots: indexesOf(storage.held).filter(isNeeded), hold, uncompactedBytes };
  }

  /** The highest index after which the log still has at least `bytes`. */
  async #indexBefore(bytes: number): Promise<number> {
    const { logBytesAfter, raft } = this.#parts;
    let [low, high]: [number, number] = [raft.status.firstIndex - 1, raft.status.lastIndex];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if ((await logBytesAfter(middle)) >= bytes) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** The highest index up to `wanted` after which the node could start with the rest of its log. */
  async #startableUpTo(wanted: number): Promise<number> {
    if (this.#startIndex < wanted) await this.#addStart();
    return Math.min(wanted, this.#startIndex);
  }

  /** The index of the newest log start that the log on disk has reached. */
  get #startIndex(): number {
    const { reachedIndex } = this.#memory;
    return this.#parts.storage.starts.findLast(({ index }) => index <= reachedIndex)?.index ?? 0;
  }

  async #addStart(): Promise<void> {
    const { clock, ledger, raft, storage } = this.#parts;
    const { index, term } = ledger.record.settled;
    this.#nextStart ??= { index, term, ledger: encodeCheckpoint(ledger.record) };
    const start = this.#nextStart;
    const isReached = (): boolean =>
      start.index <= Math.min(raft.status.appliedIndex, this.#memory.reachedIndex);
    for (let polls = 0; polls < reachPollsMax && !isReached(); polls += 1)
      await clock.delay(reachPollMs);
    if (!isReached()) return;
    this.#nextStart = null;
    // Raft may have forgotten the members of that time. Then the next poll takes a newer record.
    const meta = raft.describeSnapshot(logIndex(start.index));
    if (meta !== null)
      await storage.addStart({ ...start, membership: meta.membership }, this.#memory.reachedIndex);
  }

  /** The snapshot that somebody has asked for, on a node that keeps none by itself. */
  get #temporary(): readonly number[] {
    if (this.#memory.isStanding) return [];
    const { backedUp, expiryMs: nowMs } = this.#memory;
    const trusted = this.#dated;
    return keptTemporarily({ trusted, backedUp, nowMs, ageMsMax: this.#parts.limits.everyMs });
  }

  get #dated(): readonly TimedSnapshot[] {
    return this.#memory.trusted.map((snapshot) => this.#memory.withPastDate(snapshot));
  }

  /** Measuring reads every directory, so it is done only when a hold would otherwise end. */
  async #cloneBytes(members: readonly HoldClaim[]): Promise<number> {
    const { limits, logBytesAfter, raft, storage } = this.#parts;
    if (limits.isHeldLogFixed) return 0;
    const { firstIndex, lastIndex } = raft.status;
    const limited = members.filter((one) => !one.isUnlimited && one.index >= firstIndex - 1);
    const bytes = await logBytesAfter(Math.min(lastIndex, ...limited.map(({ index }) => index)));
    if (bytes <= limits.heldLogBytes) this.#tableBytes = 0;
    else if (bytes > this.#tableBytes) this.#tableBytes = await storage.server.tableBytes();
    return this.#tableBytes;
  }

  #otherClaims(pending: readonly number[]): readonly HoldClaim[] {
    const { expiryMs } = this.#memory;
    const temporary = this.#dated.filter(({ index }) => this.#temporary.includes(index));
    return [
      ...this.#memory.known.readers.flatMap((position) => claimsOf(position, expiryMs)),
      ...temporary.map((snapshot) => snapshotClaim(snapshot, expiryMs)),
      ...pending.map((index) => ({ by: 'a copy that is under way', index, isUnlimited: true })),
    ];
  }

  /** Returns the claims that are within the limits, and whose entries are still in the log. */
  async #granted(
    claims: readonly HoldClaim[],
    size: LogSize & { readonly cloneBytes: number },
  ): Promise<readonly LogHold[]> {
    const { limits, logBytesAfter, raft } = this.#parts;
    const bytesMax = heldBytesMax({ ...limits, ...size });
    const granted: LogHold[] = [];
    for (const claim of claims.filter(({ index }) => index >= raft.status.firstIndex - 1)) {
      const { by, index } = claim;
      const sizes = { ...size, bytesMax, bytes: await logBytesAfter(index) };
      if (isWithinLimits(claim, sizes)) granted.push({ by, index });
    }
    return granted;
  }
}

function indexesOf(snapshots: readonly SnapshotLabel[]): number[] {
  return snapshots.map(({ index }) => index);
}
