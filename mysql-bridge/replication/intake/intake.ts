import type { Gtid } from '../../formats/binlog/gtid.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { BinlogPosition } from '../../formats/binlog/position.ts';

/** The node's connection to its own server, as that server's only semisync replica. */
export interface Intake {
  attach(exclude: GtidSet): Promise<void>;
  /**
   * Starts to propose arriving transactions and to ack committed ones, in this term only. Returns
   * false and changes nothing after an errant write or a lost connection, which the listeners have
   * already received.
   */
  beginProposing(term: number): boolean;
  /** Stops proposing and acking. Any later transaction counts as an errant write. */
  stopAcks(): void;
  readonly unackedCount: number;
  /** A transaction, or a part of one, waits for a majority or for flow control. */
  readonly isWaitingForLog: boolean;
  /** The end position of the last transaction received for proposal; null if there was none. */
  readonly receivedEnd: BinlogPosition | null;
  /** The log has a transaction of this server with other bytes than its binlog. */
  readonly hasCompleted?: boolean;
  /**
   * Returns a transaction of `executed` that this node has not acked, or null. `executed` must have
   * been read before this call.
   */
  passedWithoutAck(executed: GtidSet): Gtid | null;
  /**
   * Reports a connection that is permanently lost, a stream that cannot be parsed, or a statement
   * that must be rolled back. The server can then no longer commit.
   */
  onLost(listener: (reason: string) => void): void;
  /** A transaction arrived while not proposing. It waits for an ack it will never get. */
  onErrant(listener: (gtid: Gtid) => void): void;
  /**
   * Reports a new transaction whose GTID is already in the log. Neither it nor any later
   * transaction is proposed.
   */
  onReused(listener: (gtid: Gtid) => void): void;
  close(): void;
}
