import type { Gtid } from '../../formats/binlog/gtid.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { BinlogPosition } from '../../formats/binlog/position.ts';

interface Unacked {
  readonly gtid: Gtid;
  readonly position: BinlogPosition;
}

/** Tracking the oldest is enough: if one transaction bypassed semisync, so did the later ones. */
const transactionsMax = 1024;

/**
 * Tracks the received transactions that this node has not acked. If InnoDB has committed one of
 * them, another replica must have acked it. Such an ack may name a position far ahead, stays in
 * effect, and shows in no status variable once that replica is gone (H11). The server then requests
 * no more acks, so the transactions stay in this list until a poll finds them.
 */
export class UnackedTransactions {
  /** The transactions are in the order of their arrival. */
  #waiting: Unacked[] = [];
  /** Null before the first ack, and `unknown` if the acked transaction was not tracked. */
  #newestAcked: Gtid | 'unknown' | null = null;

  received(gtid: Gtid, position: BinlogPosition): void {
    if (this.#waiting.length < transactionsMax) this.#waiting.push({ gtid, position });
  }

  /**
   * Records an ack for this transaction and all earlier ones. Call it before sending the ack.
   * Returns the transaction, unless it was not tracked.
   */
  acking({ file, offset }: BinlogPosition): Gtid | null {
    const at = this.#waiting.findIndex(
      ({ position }) => position.file === file && position.offset === offset,
    );
    const gtid = this.#waiting[at]?.gtid ?? null;
    this.#newestAcked = gtid ?? 'unknown';
    // An untracked transaction came after all tracked ones.
    this.#waiting = at === -1 ? [] : this.#waiting.slice(at + 1);
    return gtid;
  }

  /**
   * Whether the set has every acked transaction; false if unknown. The server commits in order, so
   * checking the newest is enough.
   */
  hasAllAcked(executed: GtidSet): boolean {
    const newest = this.#newestAcked;
    return newest === null || (newest !== 'unknown' && executed.has(newest));
  }

  /** The oldest unacked transaction in `executed`, which must have been read before this call. */
  oldestIn(executed: GtidSet): Gtid | null {
    return this.#waiting.find(({ gtid }) => executed.has(gtid))?.gtid ?? null;
  }
}
