import { constants, createZstdDecompress } from 'node:zlib';
import { ByteReader } from '../../../base/bytes.ts';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { ChecksumAlgorithm, eventChecksum } from '../../../mysql-bridge/formats/binlog/checksum.ts';
import { decodeEvent } from '../../../mysql-bridge/formats/binlog/event-codec.ts';
import {
  decodeEventHeader,
  type EventHeader,
  eventChecksumBytes,
  eventHeaderBytes,
} from '../../../mysql-bridge/formats/binlog/event-header.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import type { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { BinlogPosition } from '../../../mysql-bridge/formats/binlog/position.ts';
import { PositionTracker } from '../../../mysql-bridge/formats/binlog/position-tracker.ts';
import { readTransactionPayloadEvent } from '../../../mysql-bridge/formats/binlog/statement-events.ts';
import { accessRefusals } from '../../../mysql-bridge/formats/protocol/error-classes.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { bodyOf, typeOf } from '../../../mysql-bridge/replication/replay/built-events.ts';
import type { DumpClient } from '../../../mysql-bridge/server/client/dump-client.ts';
import { MySqlConnectionError } from '../../../mysql-bridge/server/client/errors.ts';
import { BinlogEvents, verifiedEvent } from '../../../node/changes/binlog-events.ts';
import { ConnectionLost, FollowStop } from './interruptions.ts';

export interface SourceEvent {
  readonly header: EventHeader;
  /** The whole event, with a checksum. */
  readonly event: Buffer;
}

/** An event must fit into one BINLOG statement, and that into one string. */
const eventMiBMax = 256;
const eventBytesMax = eventMiBMax * 1024 * 1024;
const silenceMs = scaledDeadline(30_000);
const sizeAt = 9;
const zstd = 0;
/** The server cannot read its binlog, or the account may not replicate. */
const lastingErrors: readonly (number | null)[] = [
  ...accessRefusals,
  ErrorNumber.sourceFatalErrorReadingBinlog,
];
const positionTypes: readonly number[] = [
  EventType.rotate,
  EventType.heartbeat,
  EventType.heartbeatV2,
];

/** The events of a source in the form that a cluster's own have: uncompressed, with checksums. */
export class SourceEvents {
  readonly #dump: BinlogEvents;
  readonly #account: string;
  readonly #tracker = new PositionTracker();
  /** Each file says this in its first event. The dump asks for checksums until then. */
  #hasChecksums = true;

  /** `account` is named in an error. */
  constructor(client: DumpClient, account: string, from: BinlogPosition | GtidSet, clock: Clock) {
    this.#account = account;
    this.#dump = new BinlogEvents(client, from, clock, {
      eventBytesMax,
      silenceMsMax: { first: silenceMs, later: silenceMs },
      verify: (event) => this.#checkedCopy(event),
    });
  }

  /** The end of the last event; null before the first one. */
  get position(): BinlogPosition | null {
    return this.#tracker.position;
  }

  /** Never ends: an idle source sends heartbeats. */
  async *read(): AsyncGenerator<SourceEvent, never> {
    for (;;) {
      const events = await this.#dump.next().catch((thrown) => explainEnd(thrown, this.#account));
      for (const event of events) {
        const header = decodeEventHeader(event);
        checkSize(header.eventSize);
        this.#advance(header, event);
        if (header.type === EventType.transactionPayload) yield* uncompressed(event);
        else yield { header, event };
      }
    }
  }

  #checkedCopy(event: Buffer): Buffer {
    if (typeOf(event) !== EventType.formatDescription)
      return this.#hasChecksums ? Buffer.from(verifiedEvent(event)) : withChecksum(event);
    const algorithmAt = event.length - eventChecksumBytes - 1;
    this.#hasChecksums = event[algorithmAt] === ChecksumAlgorithm.crc32;
    return withChecksum(event.subarray(0, algorithmAt), Buffer.of(ChecksumAlgorithm.crc32));
  }

  #advance(header: EventHeader, event: Buffer): void {
    const body = positionTypes.includes(header.type) ? decodeEvent(event).body : null;
    if (body?.kind === 'rotate') this.#tracker.rotate(body.next);
    else if (body?.kind === 'heartbeat') this.#tracker.heartbeat(body);
    else {
      // The tracker takes the size as a minimum, so an added checksum must not count.
      const eventSize = header.eventSize - eventChecksumBytes;
      this.#tracker.advance({ ...header, eventSize }, { mayJump: true });
    }
  }
}

/** The events of a compressed transaction. Only one of them is uncompressed at a time. */
async function* uncompressed(compressed: Buffer): AsyncGenerator<SourceEvent> {
  const { compression, payload } = readTransactionPayloadEvent(new ByteReader(bodyOf(compressed)));
  // MySQL 8.0 flushes its frame without ending it.
  const options = { finishFlush: constants.ZSTD_e_flush };
  const chunks = compression === zstd ? createZstdDecompress(options).end(payload) : [payload];
  let held: Uint8Array[] = [];
  let missingBytes = eventHeaderBytes;
  for await (const chunk of chunks) {
    held.push(chunk);
    missingBytes -= chunk.length;
    if (missingBytes > 0) continue;
    let rest = Buffer.concat(held);
    for (let size = firstSize(rest); size <= rest.length; size = firstSize(rest)) {
      const event = withChecksum(rest.subarray(0, size));
      yield { header: decodeEventHeader(event), event };
      rest = rest.subarray(size);
    }
    held = [rest];
    missingBytes = firstSize(rest) - rest.length;
  }
}

/** The size of the first event, or that of a header if the bytes do not tell it yet. */
function firstSize(events: Buffer): number {
  const size = events.length < eventHeaderBytes ? eventHeaderBytes : events.readUInt32LE(sizeAt);
  checkSize(size);
  return size;
}

function withChecksum(...parts: readonly Buffer[]): Buffer {
  const event = Buffer.concat([...parts, Buffer.alloc(eventChecksumBytes)]);
  event.writeUInt32LE(event.length, sizeAt);
  event.writeUInt32LE(eventChecksum(event), event.length - eventChecksumBytes);
  return event;
}

function checkSize(size: number): void {
  if (size <= eventBytesMax) return;
  const reason = `one row or one compressed transaction is larger than ${eventMiBMax} MiB`;
  throw new FollowStop(reason, 'Avoid such changes until the cutover', 'copy');
}

function explainEnd(thrown: unknown, account: string): never {
  if (!(thrown instanceof MySqlConnectionError))
    throw new ConnectionLost('source', 'it has stopped sending its binlog');
  if (!lastingErrors.includes(thrown.serverErrorNumber))
    throw new ConnectionLost('source', thrown.message);
  const remedy = `Check that ${account} has REPLICATION SLAVE, and that the binlog is intact`;
  throw new FollowStop(messageOf(thrown), remedy, 'resume');
}
