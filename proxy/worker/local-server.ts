import { assertNever } from '../../base/assert.ts';
import { sha256 } from '../../base/sha256.ts';
import { ResponseHeader, wireHeaderBytes } from '../../mysql-bridge/protocol/constants.ts';
import { tlsRequestFor, withTls } from '../../mysql-bridge/protocol/tls-request.ts';
import type { Account } from '../core/login/account-hosts.ts';
import {
  type Caller,
  hasOwnAccount,
  mayUseAccount,
  needsTls,
  strangerAddress,
} from '../core/login/client-place.ts';
import type { ClientTls } from '../core/login/client-tls.ts';
import { KnownPassword } from '../core/login/known-password.ts';
import { readAnswer, readChangeUser } from '../core/login/login.ts';
import { ServerLogin, type ServerLoginEffect } from '../core/login/server-login.ts';
import { accessDeniedText, encodeClientError } from '../mysql-errors.ts';
import { LayeredSocket } from './layered-socket.ts';
import { sealOrNull } from './seal-or-null.ts';
import type { ServerTls } from './server-tls.ts';
import type { SessionSocket } from './session-socket.ts';

export interface LocalServerOptions {
  readonly socket: SessionSocket;
  /** The client's real address, and the address that the server sees. */
  readonly address: string;
  readonly seenAddress: string;
  /** The client's TLS; asked once it has answered the greeting. */
  readonly tls: () => ClientTls | null;
  /** Largest packet of a log-in (HAZARDS S6). */
  readonly packetBytesMax: number;
  /** Null: the server has no TLS. */
  readonly serverTls: ServerTls | null;
  /** What the server has of a user now. Null: it does not say. */
  readonly accountsOf: (user: string) => Promise<readonly Account[] | null>;
  /** What the settings of the node say; null for users that they do not name. */
  readonly passwordOf: (user: string) => string | null;
}

/**
 * The local server, as the session of a client sees it that is on another machine or has TLS: it
 * lets in whom it would let in if the client had come to it by itself.
 */
export class LocalServer extends LayeredSocket implements SessionSocket {
  readonly #options: LocalServerOptions;
  readonly #login: ServerLogin;
  /** Null: the password of the client is its own affair. */
  #known: KnownPassword | null = null;
  /** The next packet of the session names an account. */
  #isNaming = false;
  #user = '';
  /** What the session has written while it is not clear whether the account may be used. */
  #waiting: Uint8Array[] | null = null;

  constructor(options: LocalServerOptions) {
    const { address, packetBytesMax, seenAddress, socket } = options;
    super(socket);
    this.#options = options;
    this.#login = new ServerLogin({ address, seenAddress, packetBytesMax });
    socket.on('data', this.#onBytes);
  }

  get writableNeedDrain(): boolean {
    return this.#waiting !== null || this.stream.writableNeedDrain;
  }

  logInStarted(): void {
    this.#isNaming = true;
    this.#login.begin();
  }

  write(bytes: Uint8Array): boolean {
    if (this.#waiting !== null) this.#waiting.push(bytes);
    else if (this.#isNaming) this.#name(bytes);
    else if (this.#login.isPassing) return this.stream.write(bytes);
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

  readonly #onBytes = (bytes: Uint8Array): void => {
    if (this.#login.isPassing) this.emit('data', bytes);
    else this.#carryOut(this.#login.fromServer(bytes));
  };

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
    this.#carryOut(this.#login.fromSession(bytes));
  }

  /** During a log-in: one packet of the server. */
  #answer(bytes: Uint8Array): void {
    const known = this.#known;
    if (known === null || known.isOver) {
      this.#toSession(bytes);
      return;
    }
    for (const effect of known.fromServer(bytes)) {
      if (effect.kind === 'to-session') this.#toSession(effect.bytes);
      else if (effect.kind === 'abort') this.stream.destroy();
      else this.#carryOut(this.#login.fromSession(effect.bytes));
    }
  }

  #toSession(bytes: Uint8Array): void {
    const { address, seenAddress } = this.#options;
    const isLetIn = bytes[wireHeaderBytes] === ResponseHeader.ok;
    if (isLetIn && seenAddress !== address && seenAddress !== strangerAddress) {
      void this.#admit(bytes);
      // The session may be in the middle of a step.
    } else queueMicrotask(() => this.emit('data', bytes));
  }

  /**
   * The server may have got an account for this machine's own address since it was asked, and taken
   * that one.
   */
  async #admit(bytes: Uint8Array): Promise<void> {
    const accounts = await this.#options.accountsOf(this.#user);
    if (accounts === null) this.stream.destroy();
    else if (hasOwnAccount(accounts, this.#caller)) this.emit('data', bytes);
    else this.#refuse(bytes[3] ?? 0);
  }

  get #caller(): Caller {
    const { address, seenAddress } = this.#options;
    return { user: this.#user, address, seenAddress };
  }

  /** A server keeps passwords in memory that it has heard once: a change of user needs no help. */
  #knownPassword(packet: Uint8Array, user: string): KnownPassword | null {
    const { packetBytesMax, passwordOf } = this.#options;
    const password = isCommand(packet) ? null : passwordOf(user);
    if (password === null) return null;
    const { nonce } = this.#login;
    return new KnownPassword({ password, nonce, packetBytesMax, sha256, seal: sealOrNull });
  }

  /** The account decides whether the packet passes, and how. */
  #name(packet: Uint8Array): void {
    const { address, seenAddress, tls } = this.#options;
    this.#isNaming = false;
    this.#user = userOf(packet);
    this.#known = this.#knownPassword(packet, this.#user);
    this.#waiting = [packet];
    const isAsked = tls() !== null || seenAddress !== address;
    if (isAsked) void this.#judge(packet);
    else this.#pass();
  }

  async #judge(packet: Uint8Array): Promise<void> {
    const { accountsOf, serverTls } = this.#options;
    const tls = this.#options.tls();
    const accounts = await accountsOf(this.#user);
    if (accounts === null) this.stream.destroy();
    else if (!mayUseAccount(accounts, this.#caller)) {
      this.#refuse(((packet[3] ?? 0) + 1) & 0xff);
    } else if (serverTls !== null && tls !== null && !isCommand(packet) && needsTls(accounts)) {
      await this.#startTls(serverTls, tls, packet);
    } else this.#pass();
  }

  async #startTls(
    serverTls: ServerTls,
    { certificate }: ClientTls,
    packet: Uint8Array,
  ): Promise<void> {
    const key = await serverTls.passwordKey();
    const plain = this.#options.socket;
    if (plain.destroyed) return;
    plain.write(tlsRequestFor(packet));
    this.#waiting?.splice(0, 1, withTls(packet));
    const secured = serverTls.start(plain, certificate, () => {
      this.#login.secured(key);
      this.#pass();
    });
    this.secure(secured);
    secured.on('data', this.#onBytes);
    if (this.isPaused) secured.pause();
  }

  #pass(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    for (const bytes of waiting) this.#logIn(bytes);
    if (!this.stream.writableNeedDrain) this.emit('drain');
  }

  /** In place of the server, which ends a connection after it. */
  #refuse(sequence: number): void {
    const detail = accessDeniedText(this.#user, this.#options.address);
    this.emit('data', encodeClientError({ code: 'PROXY_ACCESS_DENIED', sequence, detail }));
    this.stream.destroy();
  }
}

/** It begins a new row of numbers. */
function isCommand(packet: Uint8Array): boolean {
  return packet[3] === 0;
}

/** Its session has read the same packet before. */
function userOf(packet: Uint8Array): string {
  if (isCommand(packet)) return readChangeUser(packet)?.user ?? '';
  const answer = readAnswer(packet.subarray(wireHeaderBytes));
  return answer.kind === 'answered' ? answer.user : '';
}
