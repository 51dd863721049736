import { fromUtf8 } from '../../../base/bytes.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import { formatGtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import type { BinlogPosition } from '../../../mysql-bridge/formats/binlog/position.ts';
import type { PacketPiece } from '../../../mysql-bridge/formats/protocol/packet-piece.ts';
import type { Simulation } from '../kernel/simulation.ts';
import type { SimMysqlEffect } from '../mysql/effects.ts';
import { eventTypeAt, readGtidAt, u32At } from '../mysql/event-reader.ts';
import type { CommittedLog } from '../node/committed-log.ts';
import type { MysqldHost } from '../node/mysqld-host.ts';
import type { DumpObserver } from '../node/sim-dump.ts';

/** Status byte, semisync magic and flag in front of each event of a dump. */
const prefixBytes = 3;

/** The transactions of a dump that no ack has covered yet, in order. */
interface Dumped {
  file: string;
  readonly waiting: { readonly gtid: string; readonly file: string; endOffset: number }[];
}

/**
 * G1: an ack covers only what is committed. G2: no engine, of no node, makes anything visible that
 * is not. G6: each engine commits in the order of the log, and under each GTID what the log has
 * under it. This is checked when it happens.
 */
export class VisibilityChecker implements DumpObserver {
  readonly #simulation: Simulation;
  readonly #log: CommittedLog;
  readonly #dumps = new Map<string, Dumped>();
  /** By server: the log index of the newest transaction in this life. */
  readonly #newest = new Map<string, number>();
  readonly #unchecked: { host: MysqldHost; program: MysqldHost['program']; claim: () => void }[] =
    [];
  #visible = 0;
  #acks = 0;
  #forced = 0;

  constructor(simulation: Simulation, log: CommittedLog) {
    this.#simulation = simulation;
    this.#log = log;
  }

  get counts(): { readonly visible: number; readonly acks: number; readonly forced: number } {
    return { visible: this.#visible, acks: this.#acks, forced: this.#forced };
  }

  started(host: MysqldHost): void {
    this.#newest.set(host.name, 0);
  }

  committed(
    host: MysqldHost,
    { gtid, content, by }: Extract<SimMysqlEffect, { readonly kind: 'committed' }>,
    /** The first index of the node's log. */
    firstIndex = 1,
  ): void {
    this.#visible += 1;
    if (gtid === null) {
      this.#simulation.violated('G2', `${host.name} committed by ${by} what has no gtid`);
      return;
    }
    const name = formatGtid(gtid);
    host.process?.log(`visible ${name} ${by}`);
    // A graceful shutdown commits the waiting transactions (H2), so the node never requests one
    // then. If somebody else does, no client may get an OK or see them, and either the server is
    // rebuilt or the log has them (G3, C7, G5).
    if (host.isEndedByAdmin && host.program?.state === 'shutting-down') {
      this.#forced += 1;
      host.process?.log(`forced ${name}`);
      return;
    }
    // The cut cannot compare compacted entries. No client connects before the server is validated.
    if (by === 'recovery' && (this.#log.find(name)?.finalIndex ?? Infinity) < firstIndex) {
      const { program } = host;
      this.#unchecked.push({
        host,
        program,
        claim: () => this.#log.claim(name, 'G2', { who: `${host.name} serves`, content }),
      });
      return;
    }
    this.#log.claim(name, 'G2', { who: `${host.name} made visible by ${by}`, content });
    const index = this.#log.find(name)?.finalIndex;
    if (index === undefined || by === 'recovery') return;
    const before = this.#newest.get(host.name) ?? 0;
    this.#simulation.check(
      index > before,
      'G6',
      () => `${host.name} committed ${name} of log index ${index} behind log index ${before}`,
    );
    this.#newest.set(host.name, index);
  }

  /** The node has found its server fit to serve. */
  trusted(node: string): void {
    for (const { host, program, claim } of this.#unchecked)
      if (host.host.name === node && host.program === program) claim();
  }

  attached(server: string): void {
    this.#dumps.set(server, { file: '', waiting: [] });
  }

  received(server: string, pieces: readonly PacketPiece[]): void {
    const dumped = this.#dumps.get(server);
    if (dumped === undefined) return;
    for (const { bytes, isFirst } of pieces) {
      if (isFirst && bytes.length > prefixBytes) this.#record(dumped, bytes.subarray(prefixBytes));
    }
  }

  acked(server: string, position: BinlogPosition): void {
    this.#acks += 1;
    const dumped = this.#dumps.get(server);
    if (dumped === undefined) return;
    for (;;) {
      const [next] = dumped.waiting;
      if (next === undefined) return;
      const isCovered =
        next.file < position.file ||
        (next.file === position.file && BigInt(next.endOffset) <= position.offset);
      if (!isCovered) return;
      dumped.waiting.shift();
      const who = `ack to ${server} for ${position.file}:${position.offset}`;
      this.#log.claim(next.gtid, 'G1', { who });
    }
  }

  #record(dumped: Dumped, event: Uint8Array): void {
    const type = eventTypeAt(event);
    if (type === EventType.rotate) {
      // The body has eight bytes of position, the file name, and a checksum.
      dumped.file = fromUtf8(event.subarray(19 + 8, -4));
      return;
    }
    const { file, waiting } = dumped;
    const endOffset = u32At(event, 13);
    if (type === EventType.gtid) {
      waiting.push({ gtid: formatGtid(readGtidAt(event, 0)), file, endOffset });
      return;
    }
    const newest = waiting.at(-1);
    if (newest?.file === file && endOffset > newest.endOffset) newest.endOffset = endOffset;
  }
}
