import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { assertNever } from '../../base/assert.ts';
import { concatBytes } from '../../base/bytes.ts';
import { type CertificateNames, namesOf } from '../../base/certificate-names.ts';
import { bypassStreams } from '../../base/direct-socket.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import type { LogEvent } from '../../base/log-events.ts';
import { clientPortOptions, TlsAcceptor } from '../../base/tls-acceptor.ts';
import { ResponseHeader, wireHeaderBytes } from '../../mysql-bridge/formats/protocol/constants.ts';
import { offerTls, readGreeting } from '../../mysql-bridge/formats/protocol/handshake.ts';
import {
  asksForTls,
  tlsRequestWireBytes,
} from '../../mysql-bridge/formats/protocol/tls-request.ts';
import type { ClientErrorCode } from '../core/client-error.ts';
import type { ClientTls } from '../core/login/client-tls.ts';
import { SecureLogin, type SecureLoginEffect } from '../core/login/secure-login.ts';
import { encodeClientError } from '../mysql-errors.ts';
import type { TlsIdentity } from '../options.ts';
import { LayeredSocket } from './layered-socket.ts';
import { sealOrNull } from './seal-or-null.ts';
import type { SessionSocket } from './session-socket.ts';

/** Terminates TLS for the clients of a worker. */
export function tlsForClients(
  identity: TlsIdentity,
  log: (event: LogEvent<'warn'>, fields: Readonly<Record<string, string>>) => void,
): TlsAcceptor {
  // No ALPN: some clients are refused with it.
  return new TlsAcceptor(clientPortOptions(identity), (error) => {
    // A client that resets the connection reports the reason to its own user.
    if (codeOf(error) !== 'ECONNRESET') log('tls-failed', { reason: messageOf(error) });
  });
}

/**
 * A client's socket that offers TLS, transparently: the session sends and receives the same packets
 * as without TLS.
 */
export class TlsClient extends LayeredSocket implements SessionSocket {
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  refusal: ClientErrorCode | null = null;
  readonly #acceptor: TlsAcceptor;
  readonly #packetBytesMax: number;
  readonly #socket: Socket;
  #phase: 'greeting' | 'answer' | 'plain' | 'handshake' | 'secured' = 'greeting';
  /** The client's answer to the greeting, until it is clear whether it asks for TLS. */
  #answer: Uint8Array = new Uint8Array(0);
  #login: SecureLogin | null = null;
  #nonce: Uint8Array = new Uint8Array(0);
  #certificate: CertificateNames | null = null;

  constructor(socket: Socket, acceptor: TlsAcceptor, packetBytesMax: number) {
    super(socket);
    this.#socket = socket;
    this.#acceptor = acceptor;
    this.#packetBytesMax = packetBytesMax;
    this.remoteAddress = socket.remoteAddress;
    this.remotePort = socket.remotePort;
    socket.on('data', this.#onBytes);
  }

  get tls(): ClientTls | null {
    return this.#phase === 'secured' ? { certificate: this.#certificate } : null;
  }

  get writableNeedDrain(): boolean {
    return this.stream.writableNeedDrain;
  }

  /** The session has begun a log-in or a change of user. */
  logInStarted(): void {
    this.#login?.logInAgain();
  }

  write(bytes: Uint8Array): boolean {
    switch (this.#phase) {
      case 'greeting':
        return this.stream.write(this.#greeting(bytes));
      case 'answer':
      case 'plain':
        return this.stream.write(bytes);
      case 'handshake':
        // The client could not read an error during the TLS handshake.
        return true;
      case 'secured':
        return this.#writeSecured(bytes);
      default:
        return assertNever(this.#phase);
    }
  }

  end(bytes?: Uint8Array): void {
    if (bytes !== undefined) this.write(bytes);
    if (this.#phase === 'handshake') this.#socket.destroy();
    else this.stream.end();
  }

  destroy(): void {
    // A refusal still goes out.
    if (this.refusal !== null) this.stream.destroySoon();
    else this.stream.destroy();
  }

  /** During the handshake, the TLS layer controls the socket. */
  override pause(): void {
    if (this.#phase === 'handshake') this.isPaused = true;
    else super.pause();
  }

  override resume(): void {
    if (this.#phase === 'handshake') this.isPaused = false;
    else super.resume();
  }

  setTimeout(ms: number, callback: () => void): void {
    this.#socket.setTimeout(ms, callback);
  }

  #greeting(packet: Uint8Array): Uint8Array {
    const payload = packet.subarray(wireHeaderBytes);
    if (payload[0] === ResponseHeader.err) return packet;
    this.#phase = 'answer';
    this.#nonce = readGreeting(payload).nonce;
    return concatBytes([packet.subarray(0, wireHeaderBytes), offerTls(payload)]);
  }

  readonly #onBytes = (bytes: Uint8Array): void => {
    if (this.#phase === 'answer') this.#readAnswer(bytes);
    else this.emit('data', bytes);
  };

  #readAnswer(bytes: Uint8Array): void {
    const answer = concatBytes([this.#answer, bytes]);
    const isRequest = asksForTls(answer);
    this.#answer = answer;
    if (isRequest === null) return;
    this.#answer = new Uint8Array(0);
    if (isRequest) this.#startTls(answer.subarray(tlsRequestWireBytes));
    else {
      this.#phase = 'plain';
      this.emit('data', answer);
    }
  }

  #startTls(first: Uint8Array): void {
    this.#phase = 'handshake';
    this.#socket.off('data', this.#onBytes);
    this.#socket.pause();
    if (first.length > 0) this.#socket.unshift(first);
    this.#acceptor.accept(this.#socket, (secured) => this.#secured(secured));
  }

  #secured(secured: TLSSocket): void {
    this.#phase = 'secured';
    this.#login = new SecureLogin({
      nonce: this.#nonce,
      packetBytesMax: this.#packetBytesMax,
      seal: sealOrNull,
    });
    bypassStreams(secured);
    this.secure(secured);
    const shown = secured.getPeerX509Certificate();
    if (shown !== undefined && !secured.authorized) {
      secured.once('data', () => this.#refuseCertificate(String(secured.authorizationError)));
      return;
    }
    this.#certificate = shown === undefined ? null : namesOf(shown.raw);
    secured.on('data', (bytes: Buffer) => {
      for (const effect of this.#login?.fromClient(bytes) ?? []) this.#carryOut(effect);
    });
    if (this.isPaused) secured.pause();
  }

  #refuseCertificate(reason: string): void {
    const detail = `the client's certificate is not valid here: ${reason}`;
    const sequence = 3;
    this.#carryOut({ kind: 'refuse', code: 'PROXY_ACCESS_DENIED', sequence, detail });
  }

  #writeSecured(bytes: Uint8Array): boolean {
    const login = this.#login;
    if (login === null || login.isPassing) return this.stream.write(bytes);
    for (const effect of login.fromSession(bytes)) {
      // The session is in the middle of a step.
      if (effect.kind === 'to-session') queueMicrotask(() => this.#carryOut(effect));
      else this.#carryOut(effect);
    }
    return !this.stream.writableNeedDrain;
  }

  #carryOut(effect: SecureLoginEffect): void {
    switch (effect.kind) {
      case 'to-session':
        this.emit('data', effect.bytes);
        break;
      case 'to-client':
        this.stream.write(effect.bytes);
        break;
      case 'refuse':
        this.refusal = effect.code;
        this.stream.end(encodeClientError(effect));
        // To the session it looks as if the client had left.
        queueMicrotask(() => this.emit('end'));
        break;
      default:
        assertNever(effect);
    }
  }
}
