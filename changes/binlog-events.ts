import { after, type Clock } from '../base/clock.ts';
import { scaledDeadline } from '../base/deadline.ts';
import { BinlogError } from '../mysql-bridge/formats/binlog/binlog-error.ts';
import { isChecksumRight } from '../mysql-bridge/formats/binlog/checksum.ts';
import {
  decodeEventHeader,
  eventHeaderBytes,
} from '../mysql-bridge/formats/binlog/event-header.ts';
import type { GtidSet } from '../mysql-bridge/formats/binlog/gtid-set.ts';
import type { PacketPiece } from '../mysql-bridge/formats/protocol/packet-piece.ts';
import type { DumpClient } from '../mysql-bridge/replication/client/dump-client.ts';
import { ChangesError } from './errors.ts';

/**
 * A larger binlog event is not decoded; it would hold a single row or statement. This leaves room
 * for the largest value that MySQL accepts by default.
 */
export const binlogEventBytesMax: number = 65 * 1024 * 1024;
/** What is kept of a larger event: enough to say what it is. */
const headBytes = 128 * 1024;
/** The socket is not read while this much waits to be decoded. */
const queuedBytesMax = 1024 * 1024;
/** A node sends a heartbeat every second, but only after it has found where to begin. */
const silenceMsMax = { first: scaledDeadline(15_000), later: scaledDeadline(5000) } as const;

/** The events of one dump, whole and verified, as fast as the caller takes them. */
export class BinlogEvents {
  readonly #client: DumpClient;
  readonly #clock: Clock;
  #queue: PacketPiece[] = [];
  #queuedBytes = 0;
  #hasHeard = false;
  #end: Error | null = null;
  #wake: () => void = () => undefined;
  /** Holds a packet that came in pieces. It is reused, so that large events leave no garbage. */
  #packet = Buffer.allocUnsafe(headBytes);
  #packetBytes = 0;

  /** Asks for all transactions that are not in `seen`. */
  constructor(client: DumpClient, seen: GtidSet, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
    client.start(seen.encode(), {
      onPieces: (pieces) => {
        for (const piece of pieces) {
          this.#queue.push(piece);
          this.#queuedBytes += piece.bytes.length;
        }
        if (this.#queuedBytes > queuedBytesMax) client.pause();
        this.#wake();
      },
      onEnd: (error) => {
        this.#end = error ?? new ChangesError('CHANGES_UNAVAILABLE', 'the dump was closed');
        this.#wake();
      },
    });
  }

  /**
   * Waits until bytes have arrived, and returns the events that they complete. Each event is valid
   * only until the next one is taken. Rejects when the dump has ended or is silent.
   */
  async next(): Promise<Iterable<Buffer>> {
    if (this.#queue.length === 0 && this.#end === null) await this.#waitForBytes();
    const pieces = this.#queue;
    if (pieces.length === 0)
      throw this.#end ?? new ChangesError('CHANGES_UNAVAILABLE', 'the node has fallen silent');
    this.#hasHeard = true;
    this.#queue = [];
    this.#queuedBytes = 0;
    if (this.#client.isPaused) this.#client.resume();
    return this.#eventsOf(pieces);
  }

  async #waitForBytes(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    const stop = after(this.#clock, silenceMsMax[this.#hasHeard ? 'later' : 'first'], resolve);
    await promise;
    stop();
  }

  *#eventsOf(pieces: readonly PacketPiece[]): Generator<Buffer> {
    for (const { bytes, isFirst, isLast } of pieces) {
      if (isFirst && isLast) {
        yield verified(Buffer.from(bytes.buffer, bytes.byteOffset + 1, bytes.length - 1));
        continue;
      }
      if (isFirst) this.#packetBytes = 0;
      this.#append(bytes);
      if (!isLast) continue;
      const event = this.#packet.subarray(1, this.#packetBytes);
      const isCut = decodeEventHeader(event).eventSize > binlogEventBytesMax;
      yield isCut ? event : verified(event);
    }
  }

  /** A packet is a zero byte and an event. What does not fit of an oversize event is dropped. */
  #append(bytes: Uint8Array): void {
    if (this.#packetBytes + bytes.length > this.#packet.length) {
      const head = Buffer.concat(
        [this.#packet.subarray(0, this.#packetBytes), bytes],
        1 + eventHeaderBytes,
      );
      const { eventSize } = decodeEventHeader(head, 1);
      if (eventSize <= binlogEventBytesMax && eventSize >= this.#packet.length) {
        const larger = Buffer.allocUnsafe(eventSize + headBytes);
        this.#packet.copy(larger, 0, 0, this.#packetBytes);
        this.#packet = larger;
      }
    }
    const kept = bytes.subarray(0, this.#packet.length - this.#packetBytes);
    this.#packet.set(kept, this.#packetBytes);
    this.#packetBytes += kept.length;
  }
}

function verified(event: Buffer): Buffer {
  if (decodeEventHeader(event).eventSize === event.length && isChecksumRight(event)) return event;
  throw new BinlogError('MYSQL_BINLOG_MALFORMED', 'an event arrived damaged');
}
