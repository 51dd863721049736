import { BytesError } from '../../../base/bytes.ts';
import { BinlogError } from '../../formats/binlog/binlog-error.ts';
import { buildEvent } from '../../formats/binlog/checksum.ts';
import {
  buildArtificialRotate,
  buildHeartbeat,
  patchFormatDescription,
} from '../../formats/binlog/control-events.ts';
import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import { decodeEvent } from '../../formats/binlog/event-codec.ts';
import {
  decodeEventHeader,
  eventChecksumBytes,
  eventHeaderBytes,
} from '../../formats/binlog/event-header.ts';
import type { BinlogPosition } from '../../formats/binlog/position.ts';
import { firstBinlogOffset } from '../../formats/protocol/commands.ts';
import { fileAt } from './log-place.ts';

/**
 * What decides whether a transaction may follow the one before it in one file, and how old a file
 * is that it begins.
 */
export interface LogicalClock {
  /** Of the server that wrote the transaction. */
  readonly serverId: number;
  readonly sequenceNumber: bigint;
  /** Seconds since 1970. */
  readonly timestamp: number;
  /** Where it stands in that server's binlog file. */
  readonly offset: number;
  readonly end: number;
}

/**
 * From the GTID event that every transaction begins with. Throws `BinlogError` when there is none.
 */
export function readLogicalClock({
  events,
  transactionBytes,
}: Pick<EntryPayload, 'events' | 'transactionBytes'>): LogicalClock {
  try {
    const { eventSize } = decodeEventHeader(events);
    const { header, body } = decodeEvent(events.subarray(0, eventSize));
    if (body.kind === 'gtid') {
      const { serverId, timestamp } = header;
      const offset = header.logPos - eventSize;
      const end = offset + Number(transactionBytes);
      return { serverId, timestamp, sequenceNumber: body.sequenceNumber, offset, end };
    }
    throw new BytesError(`it begins with a ${body.kind} event`);
  } catch (thrown) {
    if (!(thrown instanceof BytesError)) throw thrown;
    throw new BinlogError('MYSQL_BINLOG_MALFORMED', `transaction in the log: ${thrown.message}`, {
      cause: thrown,
    });
  }
}

/** Whether a transaction stands right behind another one in the binlog file of their server. */
export function isNextInFile(clock: LogicalClock, before: LogicalClock): boolean {
  return isLater(clock, before) && clock.offset === before.end;
}

function isLater(clock: LogicalClock, before: LogicalClock): boolean {
  return clock.serverId === before.serverId && clock.sequenceNumber > before.sequenceNumber;
}

export interface DumpTimelineOptions {
  readonly serverId: number;
  readonly formatDescription: Uint8Array;
  /** Name of the one file that the whole log is. */
  readonly onlyFile?: string | null;
  /** False: the client does not expect a checksum before a FORMAT_DESCRIPTION has spoken of one. */
  readonly isFirstRotateChecked?: boolean;
  /** The client remembers the places that events name (`log-place.ts`), and counts none itself. */
  readonly isByPlace?: boolean;
}

const eventSizeOffset = 9;

/**
 * A heartbeat of version 1 holds 32 bits of the position; no file but that of one huge transaction
 * gets near it.
 */
export const fileBytesMax: number = 1024 * 1024 * 1024;

/**
 * The pseudo files of one dump. A replica's parallel applier takes the logical clock
 * (`last_committed`, `sequence_number`) as ascending within a file, and as that of one server;
 * across the log it is neither, as leaders change and servers rotate their files. So each time it
 * would break, the stream goes on in a file of another name, begun as a source begins one: ROTATE,
 * FORMAT_DESCRIPTION. At a ROTATE the applier waits for its workers and starts its clock anew
 * (MySQL source, `rpl_mta_submode.cc`, `Mts_submode_logical_clock::schedule_next_event`).
 *
 * Positions are those a replica counts for itself: 4 after a ROTATE, then the size of each event. A
 * heartbeat that names less is an error to it, one that names more makes it write a filler to its
 * relay log.
 *
 * `mysqlbinlog` is asked for one file and stops, or overwrites what it has, where another begins.
 * It applies nothing, so to it the whole log is that file.
 */
export class DumpTimeline {
  readonly #serverId: number;
  readonly #formatDescription: Uint8Array;
  readonly #onlyFile: string | null;
  readonly #isFirstRotateChecked: boolean;
  readonly #isByPlace: boolean;
  #file = '';
  #offset = 0n;
  #clock: LogicalClock | null = null;

  constructor(options: DumpTimelineOptions) {
    this.#serverId = options.serverId;
    this.#formatDescription = patchFormatDescription(options.formatDescription);
    this.#onlyFile = options.onlyFile ?? null;
    this.#isFirstRotateChecked = options.isFirstRotateChecked ?? true;
    this.#isByPlace = options.isByPlace ?? false;
  }

  /** Its first file has begun: a replica waits for that, whatever comes then. */
  get isBegun(): boolean {
    return this.#file !== '';
  }

  get position(): BinlogPosition {
    return { file: this.#file, offset: this.#offset };
  }

  /**
   * The events that begin a file named after the log index of what comes first in it, and as old as
   * that if it is known.
   */
  beginFile(index: number, first: LogicalClock | null = null): readonly Uint8Array[] {
    const isChecked = this.isBegun || this.#isFirstRotateChecked;
    this.#file = this.#onlyFile ?? fileAt(index);
    this.#offset = BigInt((this.#isByPlace ? first?.offset : undefined) ?? firstBinlogOffset);
    this.#clock = null;
    const rotate = buildArtificialRotate(this.position, this.#serverId);
    const formatDescription = atHeadOfFile(this.#formatDescription, {
      timestamp: first?.timestamp ?? null,
      isPlaced: !this.#isByPlace,
    });
    this.sent(formatDescription.length);
    return [isChecked ? rotate : withoutChecksum(rotate), formatDescription];
  }

  /**
   * Events to send before the transaction that begins at `index`; none when it may follow in the
   * same file.
   */
  before(index: number, clock: LogicalClock): readonly Uint8Array[] {
    const isContinued = this.#isByPlace
      ? this.#clock !== null && isNextInFile(clock, this.#clock)
      : this.#clock === null || isLater(clock, this.#clock);
    const isFull = this.#offset > BigInt(fileBytesMax);
    const isSameFile = this.isBegun && (this.#onlyFile !== null || (isContinued && !isFull));
    const events = isSameFile ? [] : this.beginFile(index, clock);
    this.#clock = clock;
    if (this.#isByPlace) this.#offset = BigInt(clock.end);
    return events;
  }

  /**
   * A transaction that the replica has is left out, but its clock still runs in the file it stood
   * in.
   */
  skip(clock: LogicalClock): void {
    if (this.#clock === null) return;
    const isContinued = isLater(clock, this.#clock);
    // What comes next then begins a file, whatever its number is.
    this.#clock = isContinued ? clock : { ...clock, serverId: -1 };
  }

  sent(eventBytes: number): void {
    if (!this.#isByPlace) this.#offset += BigInt(eventBytes);
  }

  heartbeat(): Uint8Array {
    return buildHeartbeat({ version: 1, position: this.position }, this.#serverId);
  }

  /** Too far for a heartbeat of version 1: begin another file first. */
  get isPastHeartbeats(): boolean {
    return this.#offset > 0xffff_ffffn;
  }
}

/**
 * The event as it stands at the head of a file, its end told: whether a replica counts one without
 * a place in a file differs between versions, so that it and we would lose count of the position.
 */
function atHeadOfFile(
  formatDescription: Uint8Array,
  { timestamp, isPlaced }: { readonly timestamp: number | null; readonly isPlaced: boolean },
): Uint8Array {
  const header = decodeEventHeader(formatDescription);
  const body = formatDescription.subarray(eventHeaderBytes, -eventChecksumBytes);
  const logPos = isPlaced ? firstBinlogOffset + header.eventSize : 0;
  return buildEvent({ ...header, timestamp: timestamp ?? header.timestamp, logPos }, body);
}

function withoutChecksum(event: Uint8Array): Uint8Array {
  const bare = event.slice(0, -eventChecksumBytes);
  new DataView(bare.buffer).setUint32(eventSizeOffset, bare.length, true);
  return bare;
}
