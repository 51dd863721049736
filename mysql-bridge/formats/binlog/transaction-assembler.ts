import { assert } from '../../../base/assert.ts';
import { ByteReader, u32At } from '../../../base/bytes.ts';
import type { PacketPiece } from '../protocol/packet-piece.ts';
import type { AssemblerEffect } from './assembler-effects.ts';
import { BinlogError, decodeWith } from './binlog-error.ts';
import {
  hasCrc32,
  readFormatDescription,
  readHeartbeat,
  readHeartbeatV2,
  readRotate,
} from './control-events.ts';
import {
  type EventHeader,
  eventChecksumBytes,
  eventHeaderBytes,
  isArtificial,
} from './event-header.ts';
import { EventScanner } from './event-scanner.ts';
import { EventType } from './event-types.ts';
import { FragmentWriter } from './fragment-writer.ts';
import type { Gtid } from './gtid.ts';
import type { GtidEvent } from './gtid-event.ts';
import { PositionTracker } from './position-tracker.ts';
import { headBytesOf, TransactionBoundaries } from './transaction-boundary.ts';

/**
 * Event bytes per payload. An entry must fit a message to a peer, and a large transaction must not
 * hold up small ones.
 */
export const fragmentBytesMaxDefault: number = 1024 * 1024;

const semisyncMagic = 0xef;

interface Transaction {
  readonly gtid: Gtid;
  readonly transactionBytes: bigint;
  readonly writer: FragmentWriter;
  needsAck: boolean;
  readonly commitTimestampUs: number;
  connectionId: number;
}

/**
 * Turns a binlog dump into entry payloads while its packets arrive. It buffers about one fragment,
 * however large a transaction or its events are. Each dump connection has its own assembler.
 *
 * A transaction must end both at the length in its GTID event and with a closing event. Every
 * checksum is verified before the final payload is emitted. Earlier fragments of a damaged
 * transaction are abandoned, like those of a lost connection (`EntryPayload`, G9).
 *
 * ERR and EOF packets end a dump, and must not be passed in.
 */
export class TransactionAssembler {
  readonly #hasSemisyncHeader: boolean;
  readonly #fragmentBytesMax: number;
  readonly #scanner: EventScanner;
  readonly #boundaries = new TransactionBoundaries();
  readonly #tracker = new PositionTracker();
  #effects: AssemblerEffect[] = [];
  #transaction: Transaction | null = null;
  #packet: { prefixHeld: number; needsAck: boolean; hasEvent: boolean } | null = null;
  #isFaulty = false;

  constructor(options: {
    /** The dump was asked for as a semisync replica. */
    readonly hasSemisyncHeader: boolean;
    readonly fragmentBytesMax?: number;
  }) {
    this.#hasSemisyncHeader = options.hasSemisyncHeader;
    this.#fragmentBytesMax = options.fragmentBytesMax ?? fragmentBytesMaxDefault;
    assert(this.#fragmentBytesMax >= 1, 'a fragment holds at least one byte');
    this.#scanner = new EventScanner({
      onEventStart: (header) => this.#onEventStart(header),
      onEventBytes: (bytes) => this.#onEventBytes(bytes),
      onEventEnd: (header, head) => this.#onEventEnd(header, head),
    });
  }

  /** Takes the next piece of the dump. After a fault it returns no more effects. */
  step(piece: PacketPiece): readonly AssemblerEffect[] {
    if (this.#isFaulty) return [];
    this.#effects = [];
    try {
      this.#takePiece(piece);
    } catch (thrown) {
      if (!(thrown instanceof BinlogError)) throw thrown;
      this.#isFaulty = true;
      this.#transaction = null;
      this.#effects.push({ kind: 'fault', code: thrown.code, reason: thrown.message });
    }
    return this.#effects;
  }

  #takePiece(piece: PacketPiece): void {
    if (piece.isFirst !== (this.#packet === null)) {
      throw malformed(piece.isFirst ? 'a packet begins inside another' : 'a packet without a head');
    }
    this.#packet ??= { prefixHeld: 0, needsAck: false, hasEvent: false };
    const { bytes } = piece;
    for (let at = this.#takePrefix(bytes); at < bytes.length;) {
      if (this.#packet.hasEvent) throw malformed(`${bytes.length - at} bytes behind the event`);
      at += this.#scanner.push(bytes.subarray(at));
    }
    if (!piece.isLast) return;
    if (!this.#packet.hasEvent) throw malformed('a packet ends inside its event');
    this.#packet = null;
  }

  /** Consumes the status byte and any semisync header, and returns the number of bytes taken. */
  #takePrefix(bytes: Uint8Array): number {
    const packet = this.#packet;
    assert(packet !== null, 'a prefix belongs to a packet');
    const prefixBytes = this.#hasSemisyncHeader ? 3 : 1;
    let taken = 0;
    while (taken < bytes.length && packet.prefixHeld < prefixBytes) {
      const byte = bytes[taken] ?? 0;
      checkPrefixByte(packet.prefixHeld, byte);
      if (packet.prefixHeld === 2) packet.needsAck = byte === 1;
      packet.prefixHeld += 1;
      taken += 1;
    }
    return taken;
  }

  #onEventStart(header: EventHeader): number {
    const left = this.#transaction?.writer.left;
    if (left !== undefined && header.eventSize > left) {
      throw malformed(`an event of ${header.eventSize} bytes where the transaction has ${left}`);
    }
    return headBytesOf(header);
  }

  #onEventBytes(bytes: Uint8Array): void {
    // A GTID event is kept whole by the scanner, and written when its transaction is known.
    this.#transaction?.writer.write(bytes, (effect) => this.#effects.push(effect));
  }

  #onEventEnd(header: EventHeader, head: Uint8Array): void {
    assert(this.#packet !== null, 'an event belongs to a packet');
    this.#packet.hasEvent = true;
    const wasInside = this.#boundaries.isInside;
    const boundary = this.#boundaries.take(header, head);
    this.#tracker.advance(header, { mayJump: !wasInside });
    if (boundary.kind === 'begin') this.#begin(boundary.event, head);
    if (this.#transaction !== null && this.#packet.needsAck) this.#transaction.needsAck = true;
    if (header.type === EventType.query) this.#takeConnection(head);
    if (boundary.kind === 'outside') this.#control(header, head);
    if (boundary.kind === 'end') this.#end();
    else if (this.#transaction?.writer.left === 0) {
      throw malformed('a transaction is complete by its length, not by its last event');
    }
  }

  /**
   * Reads the connection id from the transaction's first QUERY event, whose head was already
   * validated.
   */
  #takeConnection(head: Uint8Array): void {
    const transaction = this.#transaction;
    if (transaction === null || transaction.connectionId !== 0) return;
    transaction.connectionId = u32At(head, eventHeaderBytes);
  }

  #begin(gtidEvent: GtidEvent, event: Uint8Array): void {
    const { gtid, transactionLength, immediateCommitTimestamp } = gtidEvent;
    const transactionBytes = Number(transactionLength);
    if (!Number.isSafeInteger(transactionBytes) || transactionBytes <= event.length) {
      throw malformed(`a transaction of ${transactionLength} bytes`);
    }
    const fragmentBytesMax = this.#fragmentBytesMax;
    const writer = new FragmentWriter({ gtid, transactionBytes, fragmentBytesMax });
    this.#transaction = {
      gtid,
      transactionBytes: transactionLength,
      writer,
      needsAck: false,
      commitTimestampUs: Number(immediateCommitTimestamp),
      connectionId: 0,
    };
    this.#onEventBytes(event);
  }

  #end(): void {
    const transaction = this.#transaction;
    const end = this.#tracker.position;
    assert(transaction !== null && end !== null, 'a transaction ends after it began, in a file');
    const { writer, gtid, transactionBytes, needsAck, commitTimestampUs, connectionId } =
      transaction;
    if (writer.left > 0) {
      throw malformed(`the last event of a transaction leaves ${writer.left} of its bytes open`);
    }
    const { fragments } = writer;
    this.#transaction = null;
    this.#effects.push(writer.finish());
    this.#effects.push({
      kind: 'transaction-received',
      gtid,
      transactionBytes,
      needsAck,
      commitTimestampUs,
      connectionId,
      fragments,
      end,
    });
  }

  #control(header: EventHeader, event: Uint8Array): void {
    decodeWith({ code: 'MYSQL_BINLOG_MALFORMED', what: 'binlog event' }, () => {
      const body = event.subarray(eventHeaderBytes, Math.max(0, event.length - eventChecksumBytes));
      this.#readControl(header, event, new ByteReader(body));
    });
  }

  #readControl(header: EventHeader, event: Uint8Array, reader: ByteReader): void {
    switch (header.type) {
      case EventType.rotate: {
        const { next } = readRotate(reader);
        this.#tracker.rotate(next);
        // A file ends with its own ROTATE, which the artificial one before the next file repeats.
        if (isArtificial(header)) this.#effects.push({ kind: 'rotate', position: next });
        break;
      }
      case EventType.formatDescription:
        if (!hasCrc32(readFormatDescription(reader))) {
          throw new BinlogError(
            'MYSQL_BINLOG_UNSUPPORTED',
            'events without checksums: binlog_checksum must be CRC32',
          );
        }
        this.#effects.push({ kind: 'format-description', event: new Uint8Array(event) });
        break;
      case EventType.heartbeat:
        this.#beat(readHeartbeat(reader, header.logPos));
        break;
      case EventType.heartbeatV2:
        this.#beat(readHeartbeatV2(reader));
        break;
      default:
        break;
    }
  }

  #beat(heartbeat: ReturnType<typeof readHeartbeat>): void {
    this.#tracker.heartbeat(heartbeat);
    const { position } = this.#tracker;
    if (position === null) throw malformed('a heartbeat before the name of its file');
    this.#effects.push({ kind: 'heartbeat', position });
  }
}

function checkPrefixByte(index: number, byte: number): void {
  const isRight = index === 2 ? byte <= 1 : byte === (index === 0 ? 0 : semisyncMagic);
  if (!isRight) {
    const hex = byte.toString(16).padStart(2, '0');
    const what = index === 0 ? 'status byte of an event' : 'semisync header';
    throw malformed(`0x${hex} in the ${what}`);
  }
}

function malformed(reason: string): BinlogError {
  return new BinlogError('MYSQL_BINLOG_MALFORMED', reason);
}
