import { concatBytes } from '../../../../base/bytes.ts';
import type { Clock } from '../../../../base/clock.ts';
import { silentLogger } from '../../../../base/logger.ts';
import { buildEvent } from '../../../../mysql-bridge/formats/binlog/checksum.ts';
import {
  type EntryPayload,
  encodeEntryPayload,
} from '../../../../mysql-bridge/formats/binlog/entry-payload.ts';
import {
  type BinlogEvent,
  decodeEvent,
  encodeEvent,
} from '../../../../mysql-bridge/formats/binlog/event-codec.ts';
import {
  decodeEventHeader,
  eventChecksumBytes,
  eventHeaderBytes,
} from '../../../../mysql-bridge/formats/binlog/event-header.ts';
import { EventType } from '../../../../mysql-bridge/formats/binlog/event-types.ts';
import { formatGtid, type Gtid } from '../../../../mysql-bridge/formats/binlog/gtid.ts';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import {
  PacketCollector,
  PacketFramer,
} from '../../../../mysql-bridge/formats/protocol/packet-framer.ts';
import type { LedgerPace } from '../../../../mysql-bridge/replication/ledger/ledger-options.ts';
import { TransactionLedger } from '../../../../mysql-bridge/replication/ledger/transaction-ledger.ts';
import {
  type DumpEnd,
  DumpStream,
} from '../../../../mysql-bridge/replication/source/dump-stream.ts';
import {
  DumpTimeline,
  type DumpTimelineOptions,
} from '../../../../mysql-bridge/replication/source/dump-timeline.ts';
import type { DumpRequest } from '../../../../mysql-bridge/replication/source/source-session.ts';
import type { ArrayRaft } from '../../../support/array-raft.ts';
import { serverA } from '../ledger/log-arbitrary.ts';

export const sourceServerId = 900;

/** The offset in a binlog file after FORMAT_DESCRIPTION and PREVIOUS_GTIDS. */
const firstTransactionOffset = 157;

export const formatDescription: Uint8Array = encodeEvent({
  header: {
    timestamp: 1,
    type: EventType.formatDescription,
    serverId: 1,
    eventSize: 0,
    logPos: 126,
    flags: 1,
  },
  body: {
    kind: 'format-description',
    binlogVersion: 4,
    serverVersion: '9.7.4',
    created: 1,
    headerLength: 19,
    postHeaderLengths: new Uint8Array(42).fill(8),
    checksumAlgorithm: 1,
  },
});

/** Servers begin a new binlog file, and with it a new clock, every five transactions. */
function sequenceOf(gtid: Gtid): bigint {
  return ((gtid.number - 1n) % 5n) + 1n;
}

function serverIdOf(gtid: Gtid): number {
  return gtid.serverUuid === serverA ? 1 : 2;
}

/** A GTID event, a row event of `rowBytes`, an XID event. */
export function transactionEvents(gtid: Gtid, rowBytes = 300): Uint8Array[] {
  const header = { timestamp: 1, serverId: serverIdOf(gtid), logPos: 1, flags: 0 };
  const gtidEvent = encodeEvent({
    header: { ...header, type: EventType.gtid, eventSize: 0 },
    body: {
      kind: 'gtid',
      gtid,
      flags: 0,
      lastCommitted: 0n,
      sequenceNumber: sequenceOf(gtid),
      immediateCommitTimestamp: 1n,
      originalCommitTimestamp: null,
      transactionLength: 1n,
      immediateServerVersion: 90704,
      originalServerVersion: null,
      commitGroupTicket: null,
      unknown: new Uint8Array(0),
    },
  });
  const row = new Uint8Array(rowBytes).fill(Number(gtid.number % 251n));
  const events = [
    gtidEvent,
    buildEvent({ ...header, type: EventType.writeRows }, row),
    buildEvent({ ...header, type: EventType.xid }, new Uint8Array(8)),
  ];
  const bytes = events.reduce((sum, event) => sum + event.length, 0);
  let end = firstTransactionOffset + bytes * (Number(sequenceOf(gtid)) - 1);
  return events.map((event) => {
    end += event.length;
    const body = event.subarray(eventHeaderBytes, -eventChecksumBytes);
    return buildEvent({ ...decodeEventHeader(event), logPos: end }, body);
  });
}

/** A fragment of a transaction with real events, cut anywhere after the GTID event. */
export function eventPayload(
  gtid: Gtid,
  part: { readonly fragment: number; readonly fragments: number } = { fragment: 0, fragments: 1 },
  rowBytes = 300,
): Uint8Array {
  const events = transactionEvents(gtid, rowBytes);
  const whole = concatBytes(events);
  const head = events[0]?.length ?? 0;
  const cut = (at: number): number =>
    at === 0 ? 0 : head + Math.floor(((whole.length - head) * at) / part.fragments);
  return encodeEntryPayload({
    gtid,
    fragment: part.fragment,
    isFinal: part.fragment === part.fragments - 1,
    transactionBytes: BigInt(whole.length),
    events: whole.slice(cut(part.fragment), cut(part.fragment + 1)),
  });
}

/** Decodes the wire bytes of a dump as a replica does. */
export class DumpReader {
  readonly #framer = new PacketFramer();
  readonly #collector = new PacketCollector({ payloadBytesMax: 1024 * 1024 * 1024 });
  readonly events: BinlogEvent[] = [];
  readonly #raw: Uint8Array[] = [];
  /** As a replica counts: 4 after a ROTATE, then the size of each event. */
  offset = 0;
  file = '';
  lastSequence: number | null = null;

  push(bytes: Uint8Array): void {
    for (const piece of this.#framer.push(bytes)) {
      const packet = this.#collector.add(piece);
      if (packet === null) continue;
      this.lastSequence = packet.sequence;
      this.#take(packet.payload.slice(1));
    }
  }

  #take(raw: Uint8Array): void {
    const event = decodeEvent(raw);
    this.events.push(event);
    this.#raw.push(raw);
    if (event.body.kind === 'rotate') {
      this.file = event.body.next.file;
      this.offset = Number(event.body.next.offset);
    } else if (event.body.kind !== 'heartbeat') {
      this.offset += raw.length;
    }
  }

  get isBetweenTransactions(): boolean {
    return this.#transactions().every(({ isWhole }) => isWhole);
  }

  /** GTIDs in the order received, each with its bytes. */
  get transactions(): readonly { readonly gtid: string; readonly bytes: Uint8Array }[] {
    return this.#transactions().map(({ gtid, parts }) => ({ gtid, bytes: concatBytes(parts) }));
  }

  #transactions(): { gtid: string; parts: Uint8Array[]; isWhole: boolean }[] {
    const found: { gtid: string; parts: Uint8Array[]; isWhole: boolean }[] = [];
    this.events.forEach(({ header, body }, at) => {
      const raw = this.#raw[at] ?? new Uint8Array(0);
      const open = found.at(-1);
      if (body.kind === 'gtid') {
        found.push({ gtid: formatGtid(body.gtid), parts: [raw], isWhole: false });
      } else if (open !== undefined && !open.isWhole) {
        open.parts.push(raw);
        if (header.type === EventType.xid) open.isWhole = true;
      }
    });
    return found;
  }
}

export async function ledgerOf(raft: ArrayRaft, pace?: LedgerPace): Promise<TransactionLedger> {
  return await TransactionLedger.open({
    raft,
    checkpointPath: null,
    ...(pace !== undefined && { pace }),
    logger: silentLogger,
    onFailure(error) {
      throw error;
    },
  });
}

export interface RunningDump {
  readonly reader: DumpReader;
  readonly stream: DumpStream;
  readonly end: Promise<DumpEnd>;
  readonly abort: AbortController;
}

export function startDump(options: {
  readonly raft: ArrayRaft;
  readonly ledger: TransactionLedger;
  readonly clock: Clock;
  readonly executed?: GtidSet;
  readonly request?: Partial<DumpRequest>;
  readonly timeline?: Partial<DumpTimelineOptions>;
  readonly adapt?: (payload: EntryPayload) => EntryPayload;
  readonly write?: (bytes: Uint8Array) => Promise<void>;
}): RunningDump {
  const reader = new DumpReader();
  const abort = new AbortController();
  const request: DumpRequest = {
    flags: 0,
    serverId: 7,
    file: '',
    offset: 4n,
    exclude: (options.executed ?? new GtidSet()).encode(),
    position: null,
    sequence: 1,
    heartbeatPeriodNs: 0n,
    replicaUuid: null,
    wantsChecksums: true,
    ...options.request,
  };
  const stream = new DumpStream({
    log: options.raft,
    ledger: options.ledger,
    clock: options.clock,
    timeline: new DumpTimeline({
      serverId: sourceServerId,
      formatDescription,
      isByPosition: request.position !== null && request.isMysqlbinlog !== true,
      isMysqlbinlog: request.isMysqlbinlog ?? false,
      ...options.timeline,
    }),
    request,
    adapt: options.adapt ?? ((payload) => payload),
    sink: {
      async write(bytes) {
        reader.push(bytes);
        await options.write?.(bytes);
      },
    },
    unknownGtidWaitMs: 1000,
    signal: abort.signal,
  });
  const end = stream.run();
  // A test that aborts does not look at the reason.
  end.catch(() => undefined);
  return { reader, stream, end, abort };
}
