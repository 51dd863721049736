import { connect, isIP, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { assert } from '../../../base/assert.ts';
import type { Clock } from '../../../base/clock.ts';
import { bypassStreams } from '../../../base/direct-socket.ts';
import { OperationalError } from '../../../base/errors.ts';
import { lookupHost } from '../../../base/host-resolver.ts';
import { type Command, writeCommand } from '../../formats/protocol/commands.ts';
import { CommandCode } from '../../formats/protocol/constants.ts';
import { isErr, readErr } from '../../formats/protocol/err-packet.ts';
import { MalformedPacketError } from '../../formats/protocol/errors.ts';
import {
  type Packet,
  PacketCollector,
  PacketFramer,
} from '../../formats/protocol/packet-framer.ts';
import type { PacketPiece } from '../../formats/protocol/packet-piece.ts';
import { PacketWriter } from '../../formats/protocol/packet-writer.ts';
import { type QueryAnswer, QueryAnswerReader } from '../../formats/protocol/result-set.ts';
import type { InternalAccount } from '../mysql-server.ts';
import { MySqlConnectionError, serverError } from './errors.ts';
import { type LogInOptions, type LoginAccount, logIn, type SessionChoices } from './log-in.ts';

/**
 * Where a server listens. On a unix socket the password may travel in clear, as nobody else can
 * read it there.
 */
export type MySqlEndpoint =
  | { readonly kind: 'unix'; readonly path: string }
  | {
      readonly kind: 'tcp';
      readonly host: string;
      readonly port: number;
      /** The address to connect from, which decides the account's host. */
      readonly localAddress?: string;
      /** If given, the connection must use TLS. */
      readonly tls?: ConnectionOptions | undefined;
      /** The password may be sent as it is. MySQL itself accepts nothing else inside TLS. */
      readonly isPrivate?: boolean;
    }
  /** A node's forwarding port, where this process logs in on behalf of another client. */
  | {
      readonly kind: 'forwarded';
      readonly isClientSecure: boolean;
      connect(): Socket;
      /** Encodes the handshake response for the wire, with whatever must precede it. */
      encodeResponse(response: Uint8Array, sequence: number): Uint8Array;
    };

export interface MySqlConnectionOptions {
  readonly endpoint: MySqlEndpoint;
  readonly account: InternalAccount & Pick<LoginAccount, 'takesOlderPlugins'>;
  readonly choices?: SessionChoices;
  /** The timeout for connecting and logging in together. */
  readonly loginTimeoutMs: number;
  readonly clock: Clock;
}

/** Receives the server's packets after `startStream`. */
export interface StreamListener {
  /**
   * All pieces of one read from the socket. An OperationalError thrown here ends the connection
   * with it.
   */
  onPieces(pieces: readonly PacketPiece[]): void;
  /** Called once, last. The error is null if this side closed the connection. */
  onEnd(error: Error | null): void;
}

/**
 * Answers to administrative statements are small; anything larger is a fault of the server or of
 * the statement.
 */
const answerBytesMax = 1024 * 1024;
const answerRowsMax = 1000;

/**
 * A connection to a MySQL server for the replication commands, which client libraries lack.
 * Commands run one at a time: the caller awaits each before it sends the next.
 */
export class MySqlConnection implements AsyncDisposable {
  #socket: Socket;
  readonly #framer = new PacketFramer();
  readonly #collector = new PacketCollector({ payloadBytesMax: answerBytesMax });
  readonly #packets: Packet[] = [];
  readonly #closed = Promise.withResolvers<void>();
  #capabilities = 0;
  /** A command or the login is in progress. The server must send nothing at other times. */
  #isAnswerDue = true;
  #waiting: { resolve(packet: Packet): void; reject(reason: Error): void } | null = null;
  #stream: StreamListener | null = null;
  #end: Error | null = null;
  #isClosing = false;

  private constructor(socket: Socket) {
    this.#socket = socket;
    this.#listen();
  }

  #listen(): void {
    const socket = this.#socket;
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('error', (error) => this.#lose(`the connection failed: ${error.message}`, error));
    socket.on('close', () => {
      this.#lose('the server closed the connection');
      this.#closed.resolve();
    });
  }

  /**
   * Rejects with MySqlConnectionError: MYSQL_CONNECTION_LOST, MYSQL_LOGIN_TIMEOUT,
   * MYSQL_ACCESS_DENIED, …
   */
  static async open(options: MySqlConnectionOptions): Promise<MySqlConnection> {
    const { endpoint, loginTimeoutMs } = options;
    const connection = new MySqlConnection(dial(endpoint));
    const timer = new AbortController();
    const timeout = options.clock.delay(loginTimeoutMs, { signal: timer.signal }).then(
      () => connection.#fail(loginTimeout(loginTimeoutMs)),
      () => {},
    );
    try {
      await connection.#logIn(options);
      return connection;
    } catch (thrown) {
      connection.#lose('the log-in failed');
      throw thrown;
    } finally {
      timer.abort();
      await timeout;
    }
  }

  /** Runs one statement. Rejects with MYSQL_SERVER_ERROR when the server refuses it. */
  async query(sql: string): Promise<Exclude<QueryAnswer, { readonly kind: 'err' }>> {
    this.#begin({ kind: 'query', sql });
    const answer = await this.#answer(() => this.#queryAnswer());
    if (answer.kind === 'err') throw serverError(answer.err, sql);
    return answer;
  }

  /** Runs a command that is answered by one packet, and returns that. Rejects as `query` does. */
  async command(command: Command): Promise<Uint8Array> {
    this.#begin(command);
    const { payload } = await this.#answer(() => this.#next());
    if (isErr(payload)) throw serverError(readErr(payload), command.kind);
    return payload;
  }

  /**
   * Sends a command whose answer has no end; from here on the listener gets everything, and no
   * command may follow.
   */
  startStream(command: Command, listener: StreamListener): void {
    this.#begin(command);
    this.#stream = listener;
    bypassStreams(this.#socket, 32 * 1024);
  }

  /**
   * Sends one packet with sequence id 0 during a stream. Returns false if the socket's buffer is
   * full.
   */
  send(payload: Uint8Array): boolean {
    return this.#write(payload, 0);
  }

  /** Hands the paused socket over to the caller. No command may follow. */
  detach(): Socket {
    if (this.#end !== null) throw this.#end;
    return this.#socket.removeAllListeners('data').pause();
  }

  /** Stops reading from the socket; the server is held back once the kernel's buffers are full. */
  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** Closes the connection, gracefully if possible. Idempotent. */
  async close(): Promise<void> {
    if (!this.#isClosing && this.#end === null) {
      this.#isClosing = true;
      if (this.#stream === null) this.#write(Uint8Array.of(CommandCode.quit), 0);
      this.#lose('this side closed the connection');
    }
    await this.#closed.promise;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #logIn({ account, choices, endpoint }: MySqlConnectionOptions): Promise<void> {
    const secure = endpoint.kind === 'tcp' &&
      endpoint.tls && { ...endpoint.tls, host: endpoint.host };
    this.#capabilities = await this.#answer(() =>
      logIn({
        account: { takesOlderPlugins: endpoint.kind === 'forwarded', ...account },
        choices,
        isPrivate: endpoint.kind === 'tcp' ? endpoint.isPrivate === true : endpoint.kind === 'unix',
        next: () => this.#next(),
        send: (payload, sequence) => this.#write(payload, sequence),
        startTls: secure ? () => this.#startTls(secure) : undefined,
        forwarded: this.#forwardingAt(endpoint),
      }),
    );
  }

  #forwardingAt(endpoint: MySqlEndpoint): LogInOptions['forwarded'] {
    if (endpoint.kind !== 'forwarded') return undefined;
    return {
      isClientSecure: endpoint.isClientSecure,
      sendResponse: (response, sequence) =>
        this.#socket.write(endpoint.encodeResponse(response, sequence)),
    };
  }

  /** Settles only after the server's certificate was verified, so that no proof is sent before. */
  async #startTls(options: ConnectionOptions & { readonly host: string }): Promise<void> {
    const name = isIP(options.host) === 0 ? { servername: options.host } : {};
    const socket = connectTls({
      ...options,
      ...name,
      socket: this.#socket.removeAllListeners('data'),
    });
    this.#socket = socket;
    this.#listen();
    const secured = new Promise((resolve) => socket.once('secureConnect', resolve));
    await Promise.race([secured, this.#closed.promise]);
    if (this.#end !== null) throw this.#end;
  }

  #begin(command: Command): void {
    // An unexpected packet can still be queued if it arrived in the same read as the last response.
    const unasked = this.#isAnswerDue ? undefined : this.#packets.shift();
    if (unasked !== undefined) this.#fail(unexpectedPacket(unasked.payload));
    if (this.#end !== null) throw this.#end;
    assert(this.#stream === null && !this.#isAnswerDue, 'one command runs at a time');
    this.#isAnswerDue = true;
    this.#write(writeCommand(command, this.#capabilities), 0);
  }

  /** An unreadable response ends the connection, because the start of the next one is unknown. */
  async #answer<Answer>(read: () => Promise<Answer>): Promise<Answer> {
    try {
      const answer = await read();
      this.#isAnswerDue = false;
      return answer;
    } catch (thrown) {
      if (thrown instanceof OperationalError) this.#fail(thrown);
      throw thrown;
    }
  }

  async #queryAnswer(): Promise<QueryAnswer> {
    const reader = new QueryAnswerReader({
      capabilities: this.#capabilities,
      rowsMax: answerRowsMax,
    });
    for (;;) {
      const answer = reader.add((await this.#next()).payload);
      if (answer !== null) return answer;
    }
  }

  #receive(chunk: Uint8Array): void {
    if (this.#end !== null) return;
    try {
      const pieces = this.#framer.push(chunk);
      if (this.#stream !== null) this.#stream.onPieces(pieces);
      else this.#collect(pieces);
    } catch (thrown) {
      if (!(thrown instanceof OperationalError)) throw thrown;
      this.#fail(thrown);
    }
  }

  #collect(pieces: readonly PacketPiece[]): void {
    for (const piece of pieces) {
      const packet = this.#collector.add(piece);
      if (packet === null) continue;
      if (!this.#isAnswerDue) throw unexpectedPacket(packet.payload);
      const waiting = this.#waiting;
      this.#waiting = null;
      if (waiting === null) this.#packets.push(packet);
      else waiting.resolve(packet);
    }
  }

  async #next(): Promise<Packet> {
    const packet = this.#packets.shift();
    if (packet !== undefined) return packet;
    if (this.#end !== null) throw this.#end;
    assert(this.#waiting === null, 'one packet is waited for at a time');
    const { promise, resolve, reject } = Promise.withResolvers<Packet>();
    this.#waiting = { resolve, reject };
    return await promise;
  }

  #write(payload: Uint8Array, sequence: number): boolean {
    if (this.#socket.destroyed) return false;
    const parts = new PacketWriter(sequence).packet(payload);
    return parts.map((part) => this.#socket.write(part)).every(Boolean);
  }

  #lose(message: string, cause?: Error): void {
    this.#fail(new MySqlConnectionError('MYSQL_CONNECTION_LOST', message, { cause }));
  }

  /** Ends the connection, and notifies the waiting command or the stream's listener once. */
  #fail(error: Error): void {
    if (this.#end !== null) return;
    this.#end = error;
    if (this.#isClosing) this.#socket.destroySoon();
    else this.#socket.destroy();
    this.#waiting?.reject(error);
    this.#waiting = null;
    const stream = this.#stream;
    this.#stream = null;
    stream?.onEnd(this.#isClosing ? null : error);
  }
}

function dial(endpoint: MySqlEndpoint): Socket {
  if (endpoint.kind === 'forwarded') return endpoint.connect();
  if (endpoint.kind === 'unix') return connect({ path: endpoint.path });
  const { host, port, localAddress } = endpoint;
  const source = localAddress === undefined ? {} : { localAddress };
  return connect({ host, port, ...source, lookup: lookupHost, noDelay: true });
}

/**
 * The error for an unexpected packet. MySQL sends ERR before it closes a connection, as at a
 * shutdown or an idle timeout.
 */
function unexpectedPacket(payload: Uint8Array): OperationalError {
  if (!isErr(payload)) return new MalformedPacketError('a packet that nobody asked for');
  return serverError(readErr(payload), 'nothing that was asked', 'MYSQL_CONNECTION_LOST');
}

function loginTimeout(ms: number): MySqlConnectionError {
  return new MySqlConnectionError('MYSQL_LOGIN_TIMEOUT', `no log-in within ${ms} ms`);
}
