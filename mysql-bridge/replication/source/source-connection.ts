import type { Socket } from 'node:net';
import { AssertionFailure, assertNever } from '../../../base/assert.ts';
import { concatBytes, utf8 } from '../../../base/bytes.ts';
import { after, type Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { Logger } from '../../../base/logger.ts';
import type { TlsAcceptor } from '../../../base/tls-acceptor.ts';
import { type ConnectionFacts, connectionFacts } from '../../consumers/connection-facts.ts';
import { writeAuthMoreData } from '../../formats/protocol/auth-packets.ts';
import { ServerStatus } from '../../formats/protocol/constants.ts';
import { writeEof } from '../../formats/protocol/eof-packet.ts';
import { type ErrPacket, writeErr } from '../../formats/protocol/err-packet.ts';
import { MalformedPacketError, PacketTooLargeError } from '../../formats/protocol/errors.ts';
import { PacketCollector, PacketFramer } from '../../formats/protocol/packet-framer.ts';
import { encodePacket, PacketWriter } from '../../formats/protocol/packet-writer.ts';
import { asksForTls, tlsRequestWireBytes } from '../../formats/protocol/tls-request.ts';
import type { DumpEnd, DumpStream, DumpStreamOptions } from './dump-stream.ts';
import { PrimaryRelay } from './primary-relay.ts';
import {
  malformedPacket,
  packetTooLarge,
  primaryNotReached,
  retryableDumpError,
} from './source-error.ts';
import type { SourceLimits } from './source-limits.ts';
import type { SentPassword } from './source-login.ts';
import type {
  DumpRequest,
  FailedSourceLogin,
  RelayLogin,
  SourceEffect,
  SourceSession,
} from './source-session.ts';

export interface SourceConnectionOptions {
  readonly socket: Socket;
  readonly session: SourceSession;
  /** Null: the session offers no TLS. */
  readonly tls: TlsAcceptor | null;
  readonly limits: SourceLimits;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The stream for a request; null when this node cannot serve one yet. */
  createDump(parts: Pick<DumpStreamOptions, 'request' | 'sink' | 'signal'>): DumpStream | null;
  /** The RSA key with which clients encrypt their passwords, in PEM. */
  publicKey(): Promise<string>;
  /** Settles with null if the client may log in. */
  checkPassword(password: SentPassword, facts: ConnectionFacts): Promise<ErrPacket | null>;
  onLogin(user: string, facts: ConnectionFacts): void;
  onFailedLogin(login: FailedSourceLogin): void;
  /** Opens a logged-in connection to a read-write port. */
  openPrimary(login: RelayLogin): Promise<Socket>;
  /** Settles when the ledger has everything that is committed now. */
  catchUp(signal: AbortSignal): Promise<void>;
  onDump(connection: SourceConnection, request: DumpRequest): void;
}

/** One socket of the binlog port. It runs the effects of its `SourceSession`. */
export class SourceConnection {
  readonly #options: SourceConnectionOptions;
  readonly #session: SourceSession;
  readonly #abort = new AbortController();
  readonly #closed = Promise.withResolvers<void>();
  readonly #framer: PacketFramer;
  #socket: Socket;
  #collector: PacketCollector;
  #dump: DumpStream | null = null;
  #relay: PrimaryRelay | null = null;
  /** Commands that need the primary, in order. */
  #turns: Promise<void> = Promise.resolve();
  #running: Promise<void> = Promise.resolve();
  #stopTimer: () => void = () => {};
  #isEnding = false;

  constructor(options: SourceConnectionOptions) {
    this.#options = options;
    this.#socket = options.socket;
    this.#session = options.session;
    this.#framer = new PacketFramer({ packetBytesMax: options.limits.commandBytesMax });
    this.#collector = new PacketCollector({ payloadBytesMax: options.limits.loginBytesMax });
    if (options.tls === null) this.#listen();
    else this.#awaitAnswer(options.tls, new Uint8Array(0));
    this.#socket.on('error', (error) => this.#end(error.message));
    this.#socket.on('close', () => this.#onClose());
    this.#carryOut([this.#session.greeting()]);
  }

  /** Settles when the socket is closed and nothing of this connection runs any more. */
  get closed(): Promise<void> {
    return this.#closed.promise;
  }

  get hasTls(): boolean {
    return this.#socket !== this.#options.socket;
  }

  /** The next log index that the dump will read; null while there is no dump. */
  get nextIndex(): number | null {
    return this.#dump?.nextIndex ?? null;
  }

  /** See `DumpStream.resumeIndex`. */
  get resumeIndex(): number | null {
    return this.#dump?.resumeIndex ?? null;
  }

  /** Ends the connection at once; what was not written is lost, as with a lost network. */
  destroy(reason: string): void {
    this.#end(reason);
    this.#socket.destroy();
  }

  /**
   * Ends the dump with an error after the current transaction. A client that does not read it in
   * time is disconnected.
   */
  dismiss(err: ErrPacket): void {
    if (this.#dump === null) {
      this.destroy(err.message);
      return;
    }
    this.#dump.end(err);
    const { clock, limits } = this.#options;
    const stop = after(clock, limits.loginTimeoutMs, () => this.destroy(err.message));
    void this.closed.then(stop);
  }

  #listen(): void {
    this.#socket.on('data', (chunk: Buffer) => this.#receive(chunk));
  }

  /** Reads the answer to the greeting until it is clear whether the client asks for TLS. */
  #awaitAnswer(tls: TlsAcceptor, begun: Uint8Array): void {
    this.#socket.once('data', (chunk: Buffer) => {
      const answer = concatBytes([begun, chunk]);
      const isRequest = asksForTls(answer);
      if (isRequest === null) this.#awaitAnswer(tls, answer);
      else if (isRequest) this.#startTls(tls, answer.subarray(tlsRequestWireBytes));
      else {
        this.#listen();
        this.#receive(answer);
      }
    });
  }

  #startTls(tls: TlsAcceptor, first: Uint8Array): void {
    this.#socket.pause();
    if (first.length > 0) this.#socket.unshift(first);
    tls.accept(this.#socket, (secured) => {
      this.#socket = secured;
      secured.on('error', (error) => this.destroy(error.message));
      this.#listen();
    });
  }

  #receive(chunk: Uint8Array): void {
    if (this.#isEnding) return;
    try {
      for (const piece of this.#framer.push(chunk)) {
        const packet = this.#collector.add(piece);
        if (packet === null) continue;
        const unixSeconds = Math.floor(this.#options.clock.wallMs() / 1000);
        this.#carryOut(this.#session.receive(packet, unixSeconds));
        if (this.#isEnding) return;
      }
    } catch (thrown) {
      this.#carryOut(this.#session.refuse(refusalOf(thrown), 0));
    }
  }

  #carryOut(effects: readonly SourceEffect[]): void {
    for (const effect of effects) {
      switch (effect.kind) {
        case 'send':
          this.#send(effect.payloads, effect.sequence);
          break;
        case 'send-key':
          this.#inTurn(() => this.#sendKey(effect.sequence));
          break;
        case 'check-password':
          this.#inTurn(() => this.#checkPassword(effect.password, effect.sequence));
          break;
        case 'logged-in':
          this.#options.onLogin(effect.user, connectionFacts(this.#socket));
          this.#collector = new PacketCollector({
            payloadBytesMax: this.#options.limits.commandBytesMax,
          });
          break;
        case 'relay':
          this.#inTurn(() => this.#pass(effect.payload, effect.login));
          break;
        case 'catch-up':
          this.#inTurn(async () => {
            await this.#options.catchUp(this.#abort.signal);
            this.#carryOut([effect.answer()]);
          });
          break;
        case 'start-dump':
          // A dump must survive a failover, so it drops its session on the primary.
          this.#relay?.close();
          this.#stopTimer();
          this.#running = this.#serve(effect.request);
          break;
        case 'close':
          if (this.#session.failedLogin) this.#options.onFailedLogin(this.#session.failedLogin);
          this.#end(effect.reason);
          this.#socket.end();
          break;
        default:
          assertNever(effect);
      }
    }
    const isAlone = this.#dump === null && this.#relay === null;
    if (this.#session.isLoggedIn && isAlone && !this.#isEnding) {
      this.#armTimer(this.#options.limits.idleTimeoutMs, 'the session was idle for too long');
    }
  }

  /**
   * Runs `work` after earlier commands, with the client paused. `work` rejects only if nothing was
   * sent to the primary.
   */
  #inTurn(work: () => Promise<void>): void {
    this.#socket.pause();
    const turn = this.#turns.then(async () => {
      try {
        if (!this.#isEnding) await work();
      } catch (thrown) {
        endOnAssertion(thrown);
        this.#carryOut(this.#session.refuse(primaryNotReached(messageOf(thrown)), 1));
      }
      if (this.#turns === turn) this.#socket.resume();
    });
    this.#turns = turn;
  }

  async #sendKey(sequence: number): Promise<void> {
    const key = await this.#options.publicKey();
    if (!this.#isEnding) this.#send([writeAuthMoreData(utf8(key))], sequence);
  }

  async #checkPassword(password: SentPassword, sequence: number): Promise<void> {
    const err = await this.#options.checkPassword(password, connectionFacts(this.#socket));
    if (!this.#isEnding) this.#carryOut(this.#session.passwordChecked(err, sequence));
  }

  async #pass(payload: Uint8Array, login: RelayLogin): Promise<void> {
    this.#relay ??= new PrimaryRelay(await this.#options.openPrimary(login), this.#socket);
    // A statement may take hours: the primary's `wait_timeout` ends an idle session.
    this.#stopTimer();
    if (this.#isEnding || this.#dump !== null) this.#relay.close();
    else await this.#relay.send(payload, this.#abort.signal);
  }

  #send(payloads: readonly Uint8Array[], sequence: number): void {
    const writer = new PacketWriter(sequence);
    const parts = payloads.flatMap((payload) => writer.packet(payload));
    this.#socket.write(Buffer.concat(parts));
  }

  async #serve(request: DumpRequest): Promise<void> {
    const { logger } = this.#options;
    this.#options.onDump(this, request);
    const dump = this.#options.createDump({
      request,
      sink: { write: (bytes) => this.#write(bytes) },
      signal: this.#abort.signal,
    });
    if (dump === null) {
      const err = retryableDumpError('This node does not know the binlog format of its server yet');
      this.#finish({ kind: 'refused', err, sequence: request.sequence });
      return;
    }
    this.#dump = dump;
    try {
      this.#finish(await dump.run());
    } catch (thrown) {
      // A broken invariant ends the process.
      if (thrown instanceof AssertionFailure) throw thrown;
      if (this.#isEnding) return;
      // What cannot be read may be readable on another try, or on another node.
      logger.error('source-dump-failed', { index: dump.nextIndex, reason: messageOf(thrown) });
      this.destroy('the dump failed');
    }
  }

  #finish(end: DumpEnd): void {
    if (this.#isEnding) return;
    const { logger } = this.#options;
    if (end.kind === 'refused') logger.warn('source-dump-refused', { reason: end.err.message });
    const payload =
      end.kind === 'refused'
        ? writeErr(end.err)
        : writeEof({ warnings: 0, status: ServerStatus.autocommit });
    this.#end(end.kind);
    this.#socket.end(encodePacket(payload, end.sequence));
  }

  /** Waits while the socket's buffer is full, which is the dump's only back-pressure. */
  async #write(bytes: Uint8Array): Promise<void> {
    this.#abort.signal.throwIfAborted();
    if (this.#socket.write(bytes)) return;
    const drained = Promise.withResolvers<void>();
    const settle = (): void => drained.resolve();
    this.#socket.once('drain', settle);
    this.#abort.signal.addEventListener('abort', settle, { once: true });
    await drained.promise;
    this.#socket.off('drain', settle);
    this.#abort.signal.removeEventListener('abort', settle);
    this.#abort.signal.throwIfAborted();
  }

  #armTimer(ms: number, reason: string): void {
    this.#stopTimer();
    this.#stopTimer = this.#options.clock.every(ms, () => this.destroy(reason));
  }

  #end(reason: string): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#stopTimer();
    this.#relay?.close();
    this.#options.logger.debug('source-session-ended', { reason });
    this.#abort.abort(new Error(reason));
  }

  #onClose(): void {
    this.#end('the client closed the connection');
    void this.#running.finally(() => this.#closed.resolve());
  }
}

function refusalOf(thrown: unknown): ErrPacket {
  if (thrown instanceof PacketTooLargeError) return packetTooLarge(thrown.message);
  if (thrown instanceof MalformedPacketError) return malformedPacket(thrown.message);
  throw thrown;
}
