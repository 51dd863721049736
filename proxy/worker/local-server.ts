import { assertNever } from '../../base/assert.ts';
import { ByteReader } from '../../base/bytes.ts';
import { sha256 } from '../../base/sha256.ts';
import { localhost } from '../../mysql-bridge/formats/protocol/account-hosts.ts';
import { ResponseHeader, wireHeaderBytes } from '../../mysql-bridge/formats/protocol/constants.ts';
import { encodePacket } from '../../mysql-bridge/formats/protocol/packet-writer.ts';
import { tlsRequestFor, withTls } from '../../mysql-bridge/formats/protocol/tls-request.ts';
import type { UserLookup } from '../account-lookups.ts';
import type { ProxyClientError } from '../core/client-error.ts';
import type { ClientTls } from '../core/login/client-tls.ts';
import { KnownPassword } from '../core/login/known-password.ts';
import { GreetingReader } from '../core/login/login.ts';
import { type LoginPacket, readChangeUser, readFirstLogin } from '../core/login/login-packet.ts';
import { routeLogin } from '../core/login/login-route.ts';
import type { LoginMoment } from '../core/login/remembered-logins.ts';
import { ServerLogin, type ServerLoginEffect } from '../core/login/server-login.ts';
import { encodeClientError } from '../mysql-errors.ts';
import { LayeredSocket } from './layered-socket.ts';
import { type LocalCaller, LocalLogin, type LoginHost, type LoginWay } from './local-login.ts';
import { LoginMemory } from './login-memory.ts';
import { sealOrNull } from './seal-or-null.ts';
import type { ServerTls } from './server-tls.ts';
import type { SessionSocket } from './session-socket.ts';

export interface LocalServerOptions {
  /** The client's real address. */
  readonly address: string;
  /** The possible source hosts for this client's connection to the server, the likeliest first. */
  readonly sourceHosts: readonly [string, ...string[]];
  readonly connectFrom: (sourceHost: string) => SessionSocket;
  /** The client's TLS identity. It is read after the handshake response. */
  readonly tls: () => ClientTls | null;
  readonly requiresTls?: boolean;
  /** Null if the server has no TLS. */
  readonly serverTls: ServerTls | null;
}

/**
 * A session's connection to the local server. It admits whom the server would admit if the client
 * had connected to it directly.
 */
export class LocalServer extends LayeredSocket implements SessionSocket {
  login: LocalLogin | null = null;
  otherConnectionId: number | 'undecided' | null = 'undecided';
  readonly #options: LocalServerOptions;
  readonly #host: LoginHost;
  readonly #connected: LoginMoment;
  #sourceHost: string;
  #exchange: ServerLogin;
  /** Null unless a password file has the user's password. */
  #known: KnownPassword | null = null;
  /** The user that the session's next packet names; null if that is not a login packet. */
  #namedUser: string | null = null;
  #capabilities = 0;
  /** The session's writes, buffered until it is known whether the account may be used. */
  #waiting: Uint8Array[] | null = null;

  constructor(options: LocalServerOptions, host: LoginHost) {
    const [sourceHost] = options.sourceHosts;
    const connected = { version: host.gate.accountsVersion, atMs: host.nowMs };
    super(options.connectFrom(sourceHost));
    this.#connected = connected;
    this.#options = options;
    this.#host = host;
    this.#sourceHost = sourceHost;
    this.#exchange = this.#newExchange();
    this.#read(this.stream);
  }

  get writableNeedDrain(): boolean {
    return this.#waiting !== null || this.stream.writableNeedDrain;
  }

  logInStarted(user: string): void {
    this.#namedUser = user;
    this.#exchange.begin();
  }

  write(bytes: Uint8Array): boolean {
    if (this.#waiting !== null) this.#waiting.push(bytes);
    else if (this.#namedUser !== null) void this.#route(this.#namedUser, bytes);
    else if (this.#exchange.isPassing) return this.stream.write(bytes);
    else this.#logIn(bytes);
    return !this.writableNeedDrain;
  }

  end(): void {
    this.stream.end();
  }

  destroy(): void {
    this.stream.destroy();
  }

  setTimeout(ms: number, callback: () => void): void {
    this.stream.setTimeout(ms, callback);
  }

  get #packetBytesMax(): number {
    return this.#host.limits.preAuthPacketBytesMax;
  }

  #newExchange(): ServerLogin {
    return new ServerLogin({
      address: this.#options.address,
      seenAddress: this.#sourceHost,
      packetBytesMax: this.#packetBytesMax,
      isUnixSocket: this.#sourceHost === localhost,
      key: () => this.login?.key ?? null,
      onPassword: (message, nonce) => this.login?.password?.receive(message, nonce),
    });
  }

  #read(stream: SessionSocket): void {
    stream.on('data', (bytes) => {
      if (this.#exchange.isPassing) this.emit('data', bytes);
      else this.#carryOut(this.#exchange.fromServer(bytes));
    });
    if (this.isPaused) stream.pause();
  }

  #carryOut(effects: readonly ServerLoginEffect[]): void {
    for (const effect of effects) {
      switch (effect.kind) {
        case 'to-session':
          this.#answer(effect.bytes);
          break;
        case 'to-server':
          this.stream.write(effect.bytes);
          break;
        case 'abort':
          this.stream.destroy();
          break;
        default:
          assertNever(effect);
      }
    }
  }

  #logIn(bytes: Uint8Array): void {
    this.#known?.fromSession(bytes);
    this.#carryOut(this.#exchange.fromSession(bytes));
  }

  /** Takes one packet of the server during a login. */
  #answer(bytes: Uint8Array): void {
    if (bytes[wireHeaderBytes] === ResponseHeader.ok) this.login?.accepted();
    else if (bytes[wireHeaderBytes] === ResponseHeader.err) this.login?.refused();
    const known = this.#known;
    const effects: readonly ServerLoginEffect[] =
      known === null || known.isOver ? [{ kind: 'to-session', bytes }] : known.fromServer(bytes);
    for (const effect of effects) {
      // The session may be in the middle of a step.
      if (effect.kind === 'to-session') queueMicrotask(() => this.emit('data', effect.bytes));
      else if (effect.kind === 'abort') this.stream.destroy();
      else this.#carryOut(this.#exchange.fromSession(effect.bytes));
    }
  }

  /** The user's accounts decide whether the packet that names the user passes, and which way. */
  async #route(user: string, packet: Uint8Array): Promise<void> {
    const { address, sourceHosts, tls } = this.#options;
    this.#namedUser = null;
    this.#waiting = [];
    const caller = { user, address, hasTls: tls() !== null };
    const isChange = sequenceOf(packet) === 0;
    const fields = this.#fieldsOf(packet);
    const memory = isChange ? null : this.#memoryOf(caller, fields);
    const recalled = memory?.recall(sourceHosts) ?? null;
    const lookup = recalled?.lookup ?? (await this.#host.main.ask('lookUpUser', caller));
    if (lookup === null || this.destroyed) return this.destroy();
    const sequence = (sequenceOf(packet) + 1) & 0xff;
    const sourceHost = recalled?.sourceHost ?? this.#sourceHostOf(lookup, caller, isChange);
    const way = { lookup, memory, sourceHost: sourceHost ?? this.#sourceHost };
    this.login = new LocalLogin(caller, way, this.#host);
    const risksLock = await this.login.risksLock(fields.proof, this.#exchange.nonce);
    if (this.destroyed) return;
    const obstacle = this.#obstacleOf(caller, lookup);
    if (obstacle !== null) return this.#refuse(encodeClientError({ ...obstacle, sequence }));
    if (sourceHost === null || risksLock) return this.#refuse(this.login.refusal(sequence));
    if (isChange) this.#known = null;
    this.#pass(isChange ? packet : await this.#prepareFirst(packet, user, way));
  }

  #obstacleOf({ hasTls }: LocalCaller, { isBehind }: UserLookup): ProxyClientError | null {
    if (this.#options.requiresTls === true && !hasTls) return { code: 'PROXY_TLS_REQUIRED' };
    const detail = 'this replica has not yet applied a change of this account; try again';
    return isBehind === true ? { code: 'PROXY_REPLICA_BEHIND', detail } : null;
  }

  #memoryOf({ address, hasTls }: LocalCaller, { collation, name }: LoginPacket): LoginMemory {
    const { gate, logins } = this.#host;
    const connected = this.#connected;
    return new LoginMemory({ address, collation, hasTls, name }, { connected, gate, logins });
  }

  /** Null if the login must be refused. A change of user keeps its connection. */
  #sourceHostOf({ accounts }: UserLookup, caller: LocalCaller, isChange: boolean): string | null {
    const { address, user } = caller;
    const sourceHosts = isChange ? ([this.#sourceHost] as const) : this.#options.sourceHosts;
    const { obstacle, sourceHost } = routeLogin(accounts, caller, sourceHosts);
    if (obstacle !== null) this.#host.log('login-refused', { user, address, reason: obstacle });
    return sourceHost;
  }

  /** Readies the connection for its first login. Returns the packet as it is to be sent. */
  async #prepareFirst(packet: Uint8Array, user: string, way: LoginWay): Promise<Uint8Array> {
    const answer = await this.#connectAt(way.sourceHost, packet);
    // This is decided once, and the session may change to any account later.
    const passed = way.lookup.needsTls ? await this.#startTls(answer) : answer;
    this.#known = this.#knownPassword(user);
    return passed;
  }

  #refuse(error: Uint8Array): void {
    this.emit('data', error);
    this.destroy();
  }

  /**
   * Replaces the connection if it has another source host. Returns the handshake response for the
   * connection that stays. Never settles if that connection fails.
   */
  async #connectAt(sourceHost: string, answer: Uint8Array): Promise<Uint8Array> {
    this.#capabilities = new ByteReader(answer, wireHeaderBytes).u32();
    if (sourceHost === this.#sourceHost) {
      this.otherConnectionId = null;
      return answer;
    }
    this.#sourceHost = sourceHost;
    this.#exchange = this.#newExchange();
    this.replace(this.#options.connectFrom(sourceHost));
    this.otherConnectionId = await this.#awaitGreeting(sequenceOf(answer) + 1);
    this.#read(this.stream);
    // The client's proof is for the nonce of the first greeting.
    return encodePacket(this.#fieldsOf(answer).withoutProof(), sequenceOf(answer));
  }

  /** Returns the connection id. A refusal goes to the session, with this sequence number. */
  #awaitGreeting(sequence: number): Promise<number> {
    let reader: GreetingReader | null = new GreetingReader(this.#packetBytesMax);
    return new Promise((resolve) => {
      this.stream.on('data', (bytes) => {
        const greeting = reader?.take(bytes) ?? null;
        if (greeting === null) return;
        reader = null;
        if (greeting.kind === 'refused') this.emit('data', greeting.packet.with(3, sequence));
        if (greeting.kind === 'offered') resolve(greeting.connectionId);
        else this.destroy();
      });
    });
  }

  /** Returns the answer to the greeting as it is to be sent. Never settles if TLS fails. */
  async #startTls(answer: Uint8Array): Promise<Uint8Array> {
    const { serverTls } = this.#options;
    const tls = this.#options.tls();
    if (serverTls === null || tls === null || this.destroyed) return answer;
    this.stream.write(tlsRequestFor(answer));
    await new Promise<void>((resolve) => {
      this.secure(serverTls.start(this.stream, tls.certificate, resolve));
      this.#read(this.stream);
    });
    this.#exchange.secured();
    return withTls(answer);
  }

  #knownPassword(user: string): KnownPassword | null {
    const password = this.#host.passwordOf(user);
    if (password === null) return null;
    const { nonce } = this.#exchange;
    const packetBytesMax = this.#packetBytesMax;
    return new KnownPassword({ password, nonce, packetBytesMax, sha256, seal: sealOrNull });
  }

  #pass(packet: Uint8Array): void {
    this.login?.password?.receive(this.#fieldsOf(packet).proof, this.#exchange.nonce);
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    for (const bytes of [packet, ...waiting]) this.#logIn(bytes);
    if (!this.stream.writableNeedDrain) this.emit('drain');
  }

  /** The session has read the same packet before, so it is well-formed. */
  #fieldsOf(packet: Uint8Array): LoginPacket {
    const payload = packet.subarray(wireHeaderBytes);
    return sequenceOf(packet) === 0
      ? readChangeUser(payload, this.#capabilities)
      : readFirstLogin(payload);
  }
}

function sequenceOf(packet: Uint8Array): number {
  return packet[3] ?? 0;
}
