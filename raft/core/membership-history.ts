import { assert } from '../../base/assert.ts';
import type { DiskId } from './disk.ts';
import { type Entry, EntryKind } from './entry.ts';
import { rememberedMembershipsMax } from './limits.ts';
import { type Membership, memberOf, voterSetsOf } from './membership.ts';
import { decodeMembership } from './membership-codec.ts';
import type { VoterSets } from './quorum.ts';
import { type LogIndex, logIndex, type NodeId } from './types.ts';

/** A configuration and the index of its entry. Index 0 means the initial members. */
export interface MembershipRecord {
  readonly index: LogIndex;
  readonly membership: Membership;
}

/**
 * The index of the configuration that a bootstrap writes (`bootstrap.ts`). No other configuration
 * can have it, because a leader's first entry is a no-op.
 */
export const bootstrapIndex: LogIndex = logIndex(1);

/**
 * The configurations of a log, oldest first. The newest is in effect from the moment it is
 * appended, committed or not, and the one before it is again when it is truncated (Raft thesis
 * §4.1).
 *
 * Invariant: never empty, ascending by index. A leader appends a configuration only once the one
 * before is committed, so no log ever holds two that can be truncated; what is older is kept for
 * snapshots alone, and bounded.
 */
export class MembershipHistory {
  readonly #records: MembershipRecord[];
  #voters: VoterSets;

  constructor(oldest: MembershipRecord) {
    this.#records = [oldest];
    this.#voters = voterSetsOf(oldest.membership);
  }

  /** The configuration in effect. */
  get current(): MembershipRecord {
    const newest = this.#records.at(-1);
    assert(newest !== undefined, 'a node has a configuration, if an empty one');
    return newest;
  }

  /**
   * The configuration that a truncation of the current one brings back; null if it is not known any
   * more.
   */
  get previous(): MembershipRecord | null {
    return this.#records.at(-2) ?? null;
  }

  /** The voters of the current configuration. */
  get voters(): VoterSets {
    return this.#voters;
  }

  /** The configuration in effect at `index`; null if it is forgotten. */
  at(index: LogIndex): MembershipRecord | null {
    return this.#records.findLast((record) => record.index <= index) ?? null;
  }

  /** Whether any remembered configuration lists this node. */
  hasNamed(id: NodeId): boolean {
    return this.#records.some(({ membership }) => memberOf(membership, id) !== null);
  }

  /** A node's disk id in the newest committed configuration that records one, if there is any. */
  settledDisk(id: NodeId, commitIndex: LogIndex): DiskId | undefined {
    const { current } = this;
    // A configuration with a successor is committed. So is the bootstrap entry, with which every
    // log of the cluster begins.
    const isSettled = (record: MembershipRecord): boolean =>
      record !== current || record.index <= Math.max(commitIndex, bootstrapIndex);
    // This runs after every step, and usually stops at the newest record, so it copies nothing.
    const naming = this.#records.findLast(
      (record) => isSettled(record) && memberOf(record.membership, id)?.disk !== undefined,
    );
    return naming === undefined ? undefined : memberOf(naming.membership, id)?.disk;
  }

  /** Records the configurations among appended entries. Returns whether there were any. */
  append(entries: readonly Entry[]): boolean {
    const { index } = this.current;
    for (const entry of entries) {
      if (entry.kind === EntryKind.membership) this.#push(recordOf(entry));
    }
    return this.current.index !== index;
  }

  /**
   * Restores the newest configurations of the log at startup. If two or more were found, older ones
   * may be missing, so the configuration before them is forgotten rather than guessed.
   */
  restoreEntries(entries: readonly Entry[]): void {
    if (entries.length >= 2) this.#records.length = 0;
    for (const entry of entries) this.#push(recordOf(entry));
  }

  /** Whether the configuration before `index` is known. With a correct leader it always is. */
  canTruncateFrom(index: LogIndex): boolean {
    return this.at(logIndex(index - 1)) !== null;
  }

  /** Returns whether the current configuration changed. */
  truncateFrom(index: LogIndex): boolean {
    if (this.current.index < index) return false;
    while (this.#records.length > 1 && this.current.index >= index) this.#records.pop();
    assert(this.current.index < index, `the configuration before entry ${index} is not known`);
    this.#voters = voterSetsOf(this.current.membership);
    return true;
  }

  /** Starts again from the configuration of a snapshot that has replaced the whole log. */
  restore(record: MembershipRecord): void {
    this.#records.length = 0;
    this.#push(record);
  }

  #push(record: MembershipRecord): void {
    const newest = this.#records.at(-1);
    assert(
      newest === undefined || record.index > newest.index,
      `configuration ${record.index} does not follow ${newest?.index}`,
    );
    this.#records.push(record);
    if (this.#records.length > rememberedMembershipsMax) this.#records.shift();
    this.#voters = voterSetsOf(record.membership);
  }
}

function recordOf(entry: Entry): MembershipRecord {
  const decoded = decodeMembership(entry.payload);
  // Entries from peers were validated before they were appended.
  assert(decoded.kind === 'membership', `entry ${entry.index} holds no configuration`);
  return { index: entry.index, membership: decoded.membership };
}
