import type { Gtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import {
  type BinlogPosition,
  comparePositions,
} from '../../../mysql-bridge/formats/binlog/position.ts';
import { firstBinlogOffset } from '../../../mysql-bridge/formats/protocol/commands.ts';
import type { SourcePosition } from '../core/source-position.ts';
import type { BinlogFacts } from './check-source.ts';
import { binlogPositionOf, type FollowState } from './follow-state.ts';

/** A dump cannot be asked to begin at a higher offset. */
const dumpOffsetMax = 0xffff_ffffn;

/** The end of the last whole transaction of a dump, and the GTIDs up to there. Pure. */
export class ReadPosition {
  /** What the dump must ask for. */
  readonly from: BinlogPosition | GtidSet;
  readonly #facts: BinlogFacts;
  /** Everything before this position is applied. Null if the dump goes by GTIDs. */
  readonly #applied: BinlogPosition | null;
  #current: BinlogPosition | null = null;
  #gtids: GtidSet | null;

  constructor(stored: SourcePosition, start: BinlogPosition | GtidSet, facts: BinlogFacts) {
    this.#facts = facts;
    this.#gtids = typeof stored.gtids === 'string' ? GtidSet.parse(stored.gtids) : null;
    this.#applied = start instanceof GtidSet ? null : start;
    // Unknown GTIDs are collected from the beginning of the file.
    const readsWholeFile =
      (this.#gtids === null && facts.hasGtids) || (this.#applied?.offset ?? 0n) > dumpOffsetMax;
    this.from = readsWholeFile
      ? binlogPositionOf({ ...stored, position: firstBinlogOffset })
      : start;
  }

  /** Null until the dump has reached the stored position. */
  get current(): BinlogPosition | null {
    return this.#current;
  }

  /** The fields of the state that have to change. */
  get state(): Partial<FollowState> {
    if (this.#current === null) return {};
    const { file, offset } = this.#current;
    const gtids = this.#gtids?.toString() || null;
    return { file, position: Number(offset), gtids, server: this.#facts.uuid };
  }

  /** Whether the cluster has the next transaction. A new source may have them in another order. */
  isApplied(gtid: Gtid | null): boolean {
    return this.#current === null || (gtid !== null && this.#gtids?.has(gtid) === true);
  }

  /** Takes the GTIDs that a file lists as those of the files before it. */
  addPrevious(previous: GtidSet): void {
    this.#gtids = previous.union(this.#gtids ?? this.#facts.purged);
  }

  /** After a transaction without a GTID, no set says what the cluster has. */
  addTransaction(gtid: Gtid | null): void {
    if (gtid === null) this.#gtids = null;
    else this.#gtids?.add(gtid);
  }

  moveTo(position: BinlogPosition): void {
    const applied = this.#current === null ? this.#applied : null;
    if (applied === null || comparePositions(position, applied) >= 0) this.#current = position;
  }
}
