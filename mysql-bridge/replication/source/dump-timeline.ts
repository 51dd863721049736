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
import type { Placement } from './event-placer.ts';
import { fileAt, type LogFilePosition } from './log-file-position.ts';

/**
 * The fields of a GTID event that decide whether a transaction may follow another in one file, and
 * that date a new file.
 */
export interface LogicalClock {
  /** The id of the server that wrote the transaction. */
  readonly serverId: number;
  readonly sequenceNumber: bigint;
  /** Seconds since 1970. */
  readonly timestamp: number;
  /** Where the transaction begins in that server's binlog file, and that plus its logged size. */
  readonly offset: number;
  readonly end: number;
}

/** Reads the GTID event at the start of a transaction. Throws `BinlogError` if there is none. */
export function readLogicalClock({
  events,
  transactionBytes,
}: Pick<EntryPayload, 'events' | 'transactionBytes'>): LogicalClock {
  try {
    const { eventSize } = decodeEventHeader(events);
    const { header, body } = decodeEvent(events.subarray(0, eventSize));
    if (body.kind === 'gtid') {
      const { serverId, timestamp } = header;
      const offset = Math.max(header.logPos - eventSize, firstBinlogOffset);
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

/** Whether a transaction directly follows another in the binlog file of their server. */
export function isNextInFile(clock: LogicalClock, before: LogicalClock): boolean {
  return isLater(clock, before) && clock.offset === before.end;
}

function isLater(clock: LogicalClock, before: LogicalClock): boolean {
  return clock.serverId === before.serverId && clock.sequenceNumber > before.sequenceNumber;
}

export interface DumpTimelineOptions {
  readonly serverId: number;
  readonly formatDescription: Uint8Array;
  /** If set, the whole log is presented as one file with this name. */
  readonly onlyFile?: string | null;
  /** False if the client expects no checksum before the first FORMAT_DESCRIPTION. */
  readonly isFirstRotateChecked?: boolean;
  /**
   * The client resumes by the positions in the events (see `LogFilePosition`), and counts none
   * itself.
   */
  readonly isByPosition?: boolean;
  /** The client is a MySQL replica, whose last dump may have ended inside a transaction. */
  readonly isReplica?: boolean;
  /** The client saves the files or counts their bytes, so each event must state its true end. */
  readonly isMysqlbinlog?: boolean;
}

/** The position at which a dump begins. */
export interface DumpStart extends LogFilePosition {
  /** The offset of the first transaction, which is lower if the position lies inside it. */
  readonly transactionOffset: number;
}

interface HeadOfFile {
  readonly serverId: number;
  readonly timestamp: number | null;
  readonly isPlaced: boolean;
}

const eventSizeOffset = 9;

/**
 * A version 1 heartbeat has 32 bits for the position. Only one huge transaction can exceed that.
 */
export const fileBytesMax: number = 1024 * 1024 * 1024;

/**
 * Divides a dump into virtual binlog files. A replica's parallel applier assumes that the logical
 * clock (`last_committed`, `sequence_number`) ascends within a file, and comes from one server. In
 * the log it restarts whenever the leader changes or a server rotates its binlog. At each such
 * point the dump begins a new file, with ROTATE and FORMAT_DESCRIPTION. The applier then waits for
 * its workers and resets its clock (`rpl_mta_submode.cc`,
 * `Mts_submode_logical_clock::schedule_next_event`).
 *
 * Positions match those that a replica counts itself: 4 after a ROTATE, plus the size of each
 * event. A heartbeat with a lower position is an error, and a higher one makes the replica write a
 * filler to its relay log.
 *
 * Unless it follows the log, `mysqlbinlog` stops where another file than the one it asked for
 * begins. It applies nothing, so it gets the rest of the log as that one file.
 */
export class DumpTimeline {
  readonly #serverId: number;
  readonly #formatDescription: Uint8Array;
  readonly #onlyFile: string | null;
  readonly #isFirstRotateChecked: boolean;
  readonly #isByPosition: boolean;
  readonly #isReplica: boolean;
  readonly #isMysqlbinlog: boolean;
  #start: DumpStart | null = null;
  #file = '';
  #offset = 0n;
  #clock: LogicalClock | null = null;

  constructor(options: DumpTimelineOptions) {
    this.#serverId = options.serverId;
    this.#formatDescription = patchFormatDescription(options.formatDescription);
    this.#onlyFile = options.onlyFile ?? null;
    this.#isFirstRotateChecked = options.isFirstRotateChecked ?? true;
    this.#isByPosition = options.isByPosition ?? false;
    this.#isReplica = options.isReplica ?? false;
    this.#isMysqlbinlog = options.isMysqlbinlog ?? false;
  }

  /** Whether the first file has begun. A replica waits for that, even if nothing follows. */
  get isBegun(): boolean {
    return this.#file !== '';
  }

  get position(): BinlogPosition {
    return { file: this.#file, offset: this.#offset };
  }

  /** The offset of a file's first transaction, if positions are counted from the file's start. */
  get countedFrom(): number | null {
    return this.#isByPosition ? null : firstBinlogOffset + this.#formatDescription.length;
  }

  /** Makes the first file continue at a counted position. */
  startAt(start: DumpStart): void {
    if (!this.#isByPosition) this.#start = start;
  }

  /**
   * Returns the events that begin a file. The file is named after its first log index, and dated by
   * its first transaction if that is known.
   */
  beginFile(index: number, first: LogicalClock | null = null): readonly Uint8Array[] {
    // An applier ignores a ROTATE before the FORMAT_DESCRIPTION has rolled half a transaction back.
    // MySQL 8.0 needs another ROTATE to reset its clock, or it refuses the repeated transaction.
    const ending = this.#isReplica && !this.isBegun ? this.#headOf(index, first) : [];
    return [...ending, ...this.#headOf(index, first)];
  }

  #headOf(index: number, first: LogicalClock | null): readonly Uint8Array[] {
    const isChecked = this.isBegun || this.#isFirstRotateChecked;
    if (this.isBegun) this.#start = null;
    const start = this.#start;
    const offset = (this.#isByPosition ? first : start)?.offset ?? firstBinlogOffset;
    this.#file = this.#onlyFile ?? fileAt(start?.index ?? index);
    this.#offset = BigInt(offset);
    this.#clock = null;
    const rotate = buildArtificialRotate(this.position, this.#serverId);
    const formatDescription = atHeadOfFile(this.#formatDescription, {
      serverId: this.#serverId,
      timestamp: first?.timestamp ?? null,
      isPlaced: !this.#isByPosition && offset === firstBinlogOffset,
    });
    if (start === null) this.sent(formatDescription.length);
    else this.#offset = BigInt(start.transactionOffset);
    return [isChecked ? rotate : withoutChecksum(rotate), formatDescription];
  }

  /**
   * Events to send before the transaction that begins at `index`; none when it may follow in the
   * same file.
   */
  before(index: number, clock: LogicalClock): readonly Uint8Array[] {
    const isContinued = this.#isByPosition
      ? this.#clock !== null && isNextInFile(clock, this.#clock)
      : this.#clock === null || isLater(clock, this.#clock);
    const isFull = this.#offset > BigInt(fileBytesMax);
    const isSameFile = this.isBegun && (this.#onlyFile !== null || (isContinued && !isFull));
    const events = isSameFile ? [] : this.beginFile(index, clock);
    this.#clock = clock;
    if (this.#isByPosition) this.#offset = BigInt(clock.end);
    return events;
  }

  /**
   * Where the transaction lies for which `before` was just called; null if the client does not use
   * positions. `bytes` is its size as it is sent.
   */
  placementOf(clock: LogicalClock, bytes: number): Placement | null {
    if (this.#isByPosition) return { offset: clock.offset, end: clock.end, from: 0, wraps: true };
    if (!this.#isMysqlbinlog) return null;
    const offset = Number(this.#offset);
    return { offset, end: offset + bytes, from: this.#start?.offset ?? 0, wraps: false };
  }

  /** Advances the logical clock past a transaction that the replica already has. */
  skip(clock: LogicalClock): void {
    if (this.#clock === null) return;
    const isContinued = isLater(clock, this.#clock);
    // An impossible server id makes the next transaction begin a new file.
    this.#clock = isContinued ? clock : { ...clock, serverId: -1 };
  }

  sent(eventBytes: number): void {
    if (!this.#isByPosition) this.#offset += BigInt(eventBytes);
  }

  heartbeat(): Uint8Array {
    return buildHeartbeat({ version: 1, position: this.position }, this.#serverId);
  }

  /** The position no longer fits a version 1 heartbeat, so a new file must begin first. */
  get isPastHeartbeats(): boolean {
    return this.#offset > 0xffff_ffffn;
  }
}

/**
 * Gives the event the end position that it has at the head of a file. MySQL versions differ in
 * whether a replica counts an event without a position, so the two sides could disagree. And
 * `mysqlbinlog` resets `gtid_next` only at one that has a position.
 *
 * It also gets the id of this source, because it was taken from the server that the node feeds.
 * Only an event with a position and another server's id makes an applier roll back the transaction
 * in which the last dump ended (`rpl_replica.cc`, `exec_relay_log_event`).
 */
function atHeadOfFile(
  formatDescription: Uint8Array,
  { serverId, timestamp, isPlaced }: HeadOfFile,
): Uint8Array {
  const header = decodeEventHeader(formatDescription);
  const body = formatDescription.subarray(eventHeaderBytes, -eventChecksumBytes);
  const logPos = isPlaced ? firstBinlogOffset + header.eventSize : 0;
  return buildEvent(
    { ...header, serverId, timestamp: timestamp ?? header.timestamp, logPos },
    body,
  );
}

function withoutChecksum(event: Uint8Array): Uint8Array {
  const bare = new Uint8Array(event.subarray(0, -eventChecksumBytes));
  new DataView(bare.buffer).setUint32(eventSizeOffset, bare.length, true);
  return bare;
}
