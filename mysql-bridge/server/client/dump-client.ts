import { after, type Clock } from '../../../base/clock.ts';
import type { BinlogPosition } from '../../formats/binlog/position.ts';
import { BinlogDumpFlag, firstBinlogOffset } from '../../formats/protocol/commands.ts';
import { ResponseHeader } from '../../formats/protocol/constants.ts';
import { isEof } from '../../formats/protocol/eof-packet.ts';
import { isErr, readErr } from '../../formats/protocol/err-packet.ts';
import { MalformedPacketError } from '../../formats/protocol/errors.ts';
import { PacketCollector } from '../../formats/protocol/packet-framer.ts';
import type { PacketPiece } from '../../formats/protocol/packet-piece.ts';
import { encodeSemisyncAck } from '../../replication/semisync/semisync-ack.ts';
import { MySqlConnectionError, serverError } from './errors.ts';
import {
  MySqlConnection,
  type MySqlConnectionOptions,
  type MySqlEndpoint,
  type StreamListener,
} from './mysql-connection.ts';

export interface DumpOptions {
  readonly endpoint: MySqlEndpoint;
  readonly account: MySqlConnectionOptions['account'];
  /** Must differ from the `server_id` of every server. */
  readonly serverId: number;
  /** Must differ from every `server_uuid`. A second dump with the same UUID ends the first. */
  readonly replicaUuid: string;
  readonly heartbeatPeriodMs: number;
  /** Whether to register as a semisync replica, from which the server expects acks. */
  readonly isSemisync: boolean;
  /**
   * Tells a binlog port that this is a consumer of changes, and its name. It is empty or has only
   * letters, digits, dots, dashes and underscores.
   */
  readonly consumer?: string;
  /** Does not register as a replica, so `SHOW REPLICAS` does not list this client. */
  readonly isUnlisted?: boolean;
  readonly loginTimeoutMs: number;
  readonly clock: Clock;
}

/** Receives the stream of a dump, in order. */
export interface DumpListener {
  /**
   * The parts of event packets from one socket read; never empty. Each packet begins with a zero
   * byte.
   */
  onPieces(pieces: readonly PacketPiece[]): void;
  /** Called last. The error is null if this side closed the dump. */
  onEnd(error: Error | null): void;
}

/** A real ERR packet has a few hundred bytes at most, so a longer one is malformed. */
const errBytesMax = 64 * 1024;
const yearSeconds = 365 * 24 * 60 * 60;

/**
 * Receives a server's binlog as a replica does (COM_BINLOG_DUMP_GTID). `open` logs in and registers
 * the replica, and `start` requests the events. The caller can run queries between the two.
 */
export class DumpClient implements AsyncDisposable {
  readonly #connection: MySqlConnection;
  readonly #serverId: number;
  #isPaused = false;

  private constructor(connection: MySqlConnection, serverId: number) {
    this.#connection = connection;
    this.#serverId = serverId;
  }

  /**
   * Rejects as `MySqlConnection.open`, and with MYSQL_SERVER_ERROR when the account may not
   * replicate.
   */
  static async open(options: DumpOptions): Promise<DumpClient> {
    const connection = await MySqlConnection.open(options);
    // A consumer can turn to another node, so it does not wait for one that has fallen silent.
    const stopTimer =
      options.consumer === undefined
        ? null
        : after(options.clock, options.loginTimeoutMs, () => void connection.close());
    try {
      await connection.query(sessionVariables(options));
      if (options.isUnlisted !== true)
        await connection.command({
          kind: 'register-replica',
          serverId: options.serverId,
          host: '',
          user: '',
          password: '',
          port: 0,
        });
      return new DumpClient(connection, options.serverId);
    } catch (thrown) {
      await connection.close();
      throw thrown;
    } finally {
      stopTimer?.();
    }
  }

  /**
   * `@@GLOBAL.gtid_executed`; only before `start`. A transaction that waits for its ack is not in
   * it.
   */
  async executedGtids(): Promise<string> {
    const value = await this.query('SELECT @@GLOBAL.gtid_executed');
    if (value === null) {
      throw new MalformedPacketError('no row to a question for @@GLOBAL.gtid_executed');
    }
    return value;
  }

  /**
   * What `SHOW BINARY LOG STATUS` says is committed; only before `start`. A binlog port gives a
   * consumer this answer after asking the leader, so it includes every acknowledged commit.
   */
  async committedGtids(): Promise<string> {
    const answer = await this.#connection.query('SHOW BINARY LOG STATUS');
    const value = answer.kind === 'rows' ? answer.rows[0]?.[4] : undefined;
    if (typeof value !== 'string') throw new MalformedPacketError('no status of the binary log');
    return value;
  }

  /** Whether the server has `lower_case_table_names`; only before `start`. */
  async hasLowerCaseNames(): Promise<boolean> {
    const answer = await this.#connection.query('SELECT @@lower_case_table_names');
    return answer.kind === 'rows' && answer.rows[0]?.[0] !== '0';
  }

  /** Runs a statement, and returns its first value if it has one; only before `start`. */
  async query(sql: string): Promise<string | null> {
    const answer = await this.#connection.query(sql);
    return (answer.kind === 'rows' ? answer.rows[0]?.[0] : null) ?? null;
  }

  /** Asks for every event from a position on. Its offset must fit into 32 bits. */
  startAt({ file, offset }: BinlogPosition, listener: DumpListener): void {
    this.#connection.startStream(
      { kind: 'binlog-dump', flags: 0, serverId: this.#serverId, file, offset: Number(offset) },
      new EventStream(listener),
    );
  }

  /** Asks for every transaction that is not in `exclude`, a GTID set in its binary encoding. */
  start(exclude: Uint8Array, listener: DumpListener): void {
    this.#connection.startStream(
      {
        kind: 'binlog-dump-gtid',
        // A skipped range ends with a heartbeat, and a version 1 heartbeat has only 32 bits for its
        // position.
        flags: BinlogDumpFlag.heartbeatV2,
        serverId: this.#serverId,
        file: '',
        offset: BigInt(firstBinlogOffset),
        exclude,
      },
      new EventStream(listener),
    );
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /**
   * Stops reading, which makes the server wait. The rest of the current read is still delivered.
   */
  pause(): void {
    this.#isPaused = true;
    this.#connection.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#connection.resume();
  }

  /**
   * Releases every commit that waits at or before this position. Does nothing on a closed
   * connection.
   */
  sendAck(position: BinlogPosition): void {
    this.#connection.send(encodeSemisyncAck(position));
  }

  async close(): Promise<void> {
    await this.#connection.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/**
 * Sets the user variables that describe this replica to the server, under both the names of MySQL
 * 8.0.26 and the older ones. `rpl_binlog_sender.cc` and the semisync source plugin read them when
 * the dump starts.
 */
function sessionVariables(options: DumpOptions): string {
  const heartbeatNs = BigInt(options.heartbeatPeriodMs) * 1_000_000n;
  const isSemisync = options.isSemisync ? 1 : 0;
  const variables = {
    heartbeat_period: heartbeatNs.toString(),
    binlog_checksum: "'CRC32'",
  };
  const ofSource = Object.entries(variables).flatMap(([name, value]) => [
    `@source_${name} = ${value}`,
    `@master_${name} = ${value}`,
  ]);
  const ofReplica = ['replica', 'slave'].flatMap((word) => [
    `@rpl_semi_sync_${word} = ${isSemisync}`,
    `@${word}_uuid = '${options.replicaUuid}'`,
  ]);
  const { consumer } = options;
  const ofConsumer = consumer === undefined ? [] : [`@binraft_consumer = '${consumer}'`];
  // Without its semisync replica, a server that shuts down would release waiting commits at once.
  const ofSemisync = options.isSemisync ? [`SESSION net_write_timeout = ${yearSeconds}`] : [];
  return `SET ${[...ofSource, ...ofReplica, ...ofConsumer, ...ofSemisync].join(', ')}`;
}

/** Lets event packets through, and turns the packets that end a dump into errors. */
class EventStream implements StreamListener {
  readonly #listener: DumpListener;
  readonly #lastPacket = new PacketCollector({ payloadBytesMax: errBytesMax });
  #isEnding = false;

  constructor(listener: DumpListener) {
    this.#listener = listener;
  }

  onPieces(pieces: readonly PacketPiece[]): void {
    const end = this.#isEnding ? 0 : pieces.findIndex(endsEvents);
    const events = end === -1 ? pieces : pieces.slice(0, end);
    if (events.length > 0) this.#listener.onPieces(events);
    if (end === -1) return;
    this.#isEnding = true;
    for (const piece of pieces.slice(end)) {
      const packet = this.#lastPacket.add(piece);
      if (packet !== null) throw endOfDump(packet.payload);
    }
  }

  onEnd(error: Error | null): void {
    this.#listener.onEnd(error);
  }
}

function endsEvents(piece: PacketPiece): boolean {
  return piece.isFirst && piece.bytes[0] !== ResponseHeader.ok;
}

function endOfDump(payload: Uint8Array): Error {
  if (isErr(payload)) return serverError(readErr(payload), 'the binlog dump');
  if (isEof(payload)) return new MySqlConnectionError('MYSQL_CONNECTION_LOST', 'the dump ended');
  return new MalformedPacketError(`a dump does not send packets that begin with ${payload[0]}`);
}
