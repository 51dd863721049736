import { after, type Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { BinlogError } from '../../mysql-bridge/formats/binlog/binlog-error.ts';
import { isChecksumRight } from '../../mysql-bridge/formats/binlog/checksum.ts';
import {
  decodeEventHeader,
  eventHeaderBytes,
} from '../../mysql-bridge/formats/binlog/event-header.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { BinlogPosition } from '../../mysql-bridge/formats/binlog/position.ts';
import type { PacketPiece } from '../../mysql-bridge/formats/protocol/packet-piece.ts';
import type { DumpClient, DumpListener } from '../../mysql-bridge/server/client/dump-client.ts';
import { ChangesError } from './errors.ts';

/**
 * A larger binlog event is not decoded; it would hold a single row or statement. This leaves room
 * for the largest value that MySQL accepts by default.
 */
export const binlogEventBytesMax: number = 65 * 1024 * 1024;
/** This much of a larger event is kept, which is enough to identify it. */
const headBytes = 128 * 1024;
/** The socket is not read while this much waits to be decoded. */
const queuedBytesMax = 1024 * 1024;

/** What to expect of the server that sends a dump. */
export interface DumpSender {
  /** Only the first bytes of a larger event are returned, and they are not verified. */
  readonly eventBytesMax: number;
  readonly silenceMsMax: { readonly first: number; readonly later: number };
  /** Returns the event to pass on, and throws if it is damaged. */
  readonly verify: (event: Buffer) => Buffer;
}

const binlogPort: DumpSender = {
  eventBytesMax: binlogEventBytesMax,
  // A node sends a heartbeat every second, but only after it has found where to begin.
  silenceMsMax: { first: scaledDeadline(15_000), later: scaledDeadline(5000) },
  verify: verifiedEvent,
};

/** The events of one dump, whole and verified, as fast as the caller takes them. */
export class BinlogEvents {
  readonly #client: DumpClient;
  readonly #clock: Clock;
  readonly #sender: DumpSender;
  #queue: PacketPiece[] = [];
  #queuedBytes = 0;
  #hasReceived = false;
  #end: Error | null = null;
  #wake: () => void = () => undefined;
  /** Holds a packet that came in pieces. It is reused, so that large events leave no garbage. */
  #packet = Buffer.allocUnsafe(headBytes);
  #packetBytes = 0;

  /** Asks for all transactions that are not in a GTID set, or that follow a position. */
  constructor(
    client: DumpClient,
    seen: GtidSet | BinlogPosition,
    clock: Clock,
    sender: DumpSender = binlogPort,
  ) {
    this.#client = client;
    this.#clock = clock;
    this.#sender = sender;
    const listener: DumpListener = {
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
    };
    if (seen instanceof GtidSet) client.start(seen.encode(), listener);
    else client.startAt(seen, listener);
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
    this.#hasReceived = true;
    this.#queue = [];
    this.#queuedBytes = 0;
    if (this.#client.isPaused) this.#client.resume();
    return this.#eventsOf(pieces);
  }

  async #waitForBytes(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    const { silenceMsMax } = this.#sender;
    const stop = after(this.#clock, silenceMsMax[this.#hasReceived ? 'later' : 'first'], resolve);
    await promise;
    stop();
  }

  *#eventsOf(pieces: readonly PacketPiece[]): Generator<Buffer> {
    const { verify, eventBytesMax } = this.#sender;
    for (const { bytes, isFirst, isLast } of pieces) {
      if (isFirst && isLast) {
        yield verify(Buffer.from(bytes.buffer, bytes.byteOffset + 1, bytes.length - 1));
        continue;
      }
      if (isFirst) this.#packetBytes = 0;
      this.#append(bytes);
      if (!isLast) continue;
      const event = this.#packet.subarray(1, this.#packetBytes);
      const isCut = decodeEventHeader(event).eventSize > eventBytesMax;
      yield isCut ? event : verify(event);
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
      if (eventSize <= this.#sender.eventBytesMax && eventSize >= this.#packet.length) {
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

export function verifiedEvent(event: Buffer): Buffer {
  if (decodeEventHeader(event).eventSize === event.length && isChecksumRight(event)) return event;
  throw new BinlogError('MYSQL_BINLOG_MALFORMED', 'an event arrived damaged');
}
