import { assert } from '../../../base/assert.ts';
import { bytesEqual, fromUtf8 } from '../../../base/bytes.ts';
import {
  cachingSha2Password,
  FastAuthResult,
  maskClearPassword,
  publicKeyRequest,
} from '../../../mysql-bridge/formats/protocol/auth/caching-sha2-password.ts';
import {
  sha256KeyRequest,
  sha256Password,
} from '../../../mysql-bridge/formats/protocol/auth/older-passwords.ts';
import {
  readAuthMoreData,
  readAuthSwitchRequest,
} from '../../../mysql-bridge/formats/protocol/auth-packets.ts';
import {
  CommandCode,
  ResponseHeader,
  wireHeaderBytes,
} from '../../../mysql-bridge/formats/protocol/constants.ts';
import { MalformedPacketError } from '../../../mysql-bridge/formats/protocol/errors.ts';
import { nonceBytes } from '../../../mysql-bridge/formats/protocol/handshake.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';
import type { ClientErrorCode } from '../client-error.ts';
import { type Run, WireCutter } from '../wire/wire-cutter.ts';
import { PacketGatherer } from './login.ts';
import { type LoginPacket, readChangeUser, readFirstLogin, sendsProof } from './login-packet.ts';

/** The caller must carry out the effects in order. */
export type SecureLoginEffect =
  | { readonly kind: 'to-session'; readonly bytes: Uint8Array }
  | { readonly kind: 'to-client'; readonly bytes: Uint8Array }
  /** The login has failed. This is the last effect. */
  | {
      readonly kind: 'refuse';
      readonly code: ClientErrorCode;
      readonly sequence: number;
      readonly detail?: string;
    };

export interface SecureLoginOptions {
  /** The nonce of the server's greeting. */
  readonly nonce: Uint8Array;
  /** The maximum size of a login packet (HAZARDS S6). */
  readonly packetBytesMax: number;
  /** Encrypts a masked password with the server's RSA key. Returns null if that is not possible. */
  seal(publicKeyPem: string, masked: Uint8Array): Uint8Array | null;
}

/**
 * Translates logins between a TLS client and its session, which is unaware of TLS. The client sends
 * its password in cleartext inside TLS. The onward connection may be unencrypted, so the password
 * is encrypted ("sealed") with the server's RSA key (HAZARDS S7). After a login, all bytes pass
 * unchanged.
 *
 * ```text
 * client                         session and server
 *  3 ◀── full authentication ──── 2
 *  4 ─── password
 *        key, please ───────────▶ 3
 *        key ◀─────────────────── 4
 *        sealed password ───────▶ 5
 *  5 ◀── OK ───────────────────── 6
 * ```
 */
export class SecureLogin {
  readonly #options: SecureLoginOptions;
  readonly #client = new WireCutter();
  readonly #clientPacket: PacketGatherer;
  readonly #server = new WireCutter();
  readonly #serverPacket: PacketGatherer;
  #effects: SecureLoginEffect[] = [];
  #phase: 'response' | 'log-in' | 'session' | 'refused' = 'response';
  #isFirst = true;
  /** The packet that the client is sending is read here before it passes. */
  #isGathering = false;
  /** How far the client's sequence numbers are ahead of the session's. Its TLS request used one. */
  #ahead = 1;
  #nonce: Uint8Array;
  /**
   * The request for the server's RSA key. It is set when the client's next packet is a password.
   */
  #keyRequest: Uint8Array | null = null;
  /** The client's password, kept until the server's key arrives. */
  #password: Uint8Array | null = null;
  #capabilities = 0;

  constructor(options: SecureLoginOptions) {
    this.#options = options;
    this.#nonce = options.nonce;
    this.#clientPacket = new PacketGatherer(options.packetBytesMax);
    this.#serverPacket = new PacketGatherer(options.packetBytesMax);
  }

  /** The session's bytes now go to the client unchanged. */
  get isPassing(): boolean {
    return (
      this.#phase === 'session' && !this.#server.isInsidePacket && this.#server.queuedBytes === 0
    );
  }

  /** A COM_CHANGE_USER has begun, so the session's next packets belong to a login. */
  logInAgain(): void {
    if (this.#phase === 'session') this.#phase = 'log-in';
  }

  fromClient(bytes: Uint8Array): readonly SecureLoginEffect[] {
    this.#effects = [];
    this.#client.push(bytes);
    for (let run = this.#next(this.#client); run !== null; run = this.#next(this.#client)) {
      if (run.isFirst) this.#isGathering = this.#belongsToLogin(run);
      if (!this.#isGathering) this.#effects.push({ kind: 'to-session', bytes: run.bytes });
      else {
        const packet = this.#gather(this.#clientPacket, run, run.sequence + 1);
        if (packet !== null)
          this.#orRefuse(run.sequence + 1, () => this.#onClientPacket(packet, run));
      }
    }
    return this.#effects;
  }

  fromSession(bytes: Uint8Array): readonly SecureLoginEffect[] {
    this.#effects = [];
    this.#server.push(bytes);
    for (let run = this.#next(this.#server); run !== null; run = this.#next(this.#server)) {
      if (this.#phase === 'session') this.#effects.push({ kind: 'to-client', bytes: run.bytes });
      else {
        const { sequence } = run;
        const packet = this.#gather(this.#serverPacket, run, sequence + this.#ahead);
        if (packet !== null) {
          this.#orRefuse(sequence + this.#ahead, () => this.#onServerPacket(packet, sequence));
        }
      }
    }
    return this.#effects;
  }

  #next(cutter: WireCutter): Run | null {
    return this.#phase === 'refused' ? null : cutter.next();
  }

  #belongsToLogin(run: Run): boolean {
    if (run.code === CommandCode.changeUser && run.sequence === 0) return true;
    if (this.#phase === 'session') return false;
    // The sequence number 0 starts a command that the client has pipelined.
    return this.#isFirst || run.sequence !== 0;
  }

  #gather(gatherer: PacketGatherer, run: Run, refusalSequence: number): Uint8Array | null {
    const packet = gatherer.add(run);
    if (packet !== 'too-large') return packet;
    this.#refuse('PROXY_PACKET_TOO_LARGE', refusalSequence);
    return null;
  }

  #onClientPacket(packet: Uint8Array, { sequence }: Run): void {
    const payload = packet.subarray(wireHeaderBytes);
    if (this.#phase === 'response') {
      this.#phase = 'log-in';
      this.#capabilities = new DataView(packet.buffer, packet.byteOffset).getUint32(
        wireHeaderBytes,
        true,
      );
      this.#toSession(
        withoutClearPassword(payload, readFirstLogin(payload)),
        sequence - this.#ahead,
      );
    } else if (sequence === 0 && !this.#isFirst) {
      this.#toSession(
        withoutClearPassword(payload, readChangeUser(payload, this.#capabilities)),
        0,
      );
    } else if (this.#password !== null) {
      this.#refuse('PROXY_PACKET_MALFORMED', sequence + 1);
    } else if (this.#keyRequest === null || isEmptyPassword(payload)) {
      this.#toSession(payload, sequence - this.#ahead);
    } else {
      this.#password = payload;
      this.#toSession(this.#keyRequest, sequence - this.#ahead);
    }
  }

  #onServerPacket(packet: Uint8Array, sequence: number): void {
    const payload = packet.subarray(wireHeaderBytes);
    switch (payload[0]) {
      case ResponseHeader.ok:
      case ResponseHeader.err:
        this.#toClient(payload, sequence);
        this.#endLogin();
        return;
      case ResponseHeader.eof:
        this.#switchPlugin(payload, sequence);
        return;
      case ResponseHeader.authMoreData:
        this.#onAuthMoreData(payload, sequence);
        return;
      default:
        throw new MalformedPacketError(`a log-in is not answered with ${payload[0]}`);
    }
  }

  #endLogin(): void {
    this.#phase = 'session';
    this.#isFirst = false;
    this.#ahead = 0;
    this.#keyRequest = null;
    this.#password = null;
  }

  #switchPlugin(payload: Uint8Array, sequence: number): void {
    const { plugin, initialBytes } = readAuthSwitchRequest(payload);
    if (plugin !== sha256Password && !sendsProof(plugin)) {
      // The plugin would send the password in cleartext, and has no RSA exchange.
      const detail = `accounts with the plug-in ${plugin} cannot log in with TLS here; use ${cachingSha2Password}`;
      this.#refuse('PROXY_ACCESS_DENIED', sequence + this.#ahead, detail);
      return;
    }
    this.#nonce = initialBytes.slice(0, nonceBytes);
    this.#keyRequest = plugin === sha256Password ? sha256KeyRequest : null;
    this.#toClient(payload, sequence);
  }

  #onAuthMoreData(payload: Uint8Array, sequence: number): void {
    const message = readAuthMoreData(payload);
    if (this.#password !== null) {
      this.#sealPassword(fromUtf8(message), sequence);
      return;
    }
    if (bytesEqual(message, Uint8Array.of(FastAuthResult.fullAuthRequired))) {
      this.#keyRequest = publicKeyRequest;
    }
    this.#toClient(payload, sequence);
  }

  #sealPassword(publicKeyPem: string, sequence: number): void {
    const password = this.#password;
    assert(password !== null, 'a key is only asked for with a password at hand');
    this.#password = null;
    this.#keyRequest = null;
    const sealed = this.#options.seal(publicKeyPem, maskClearPassword(password, this.#nonce));
    if (sealed === null) {
      const detail = "the password is too long for the server's key";
      this.#refuse('PROXY_ACCESS_DENIED', sequence + this.#ahead, detail);
      return;
    }
    this.#toSession(sealed, sequence + 1);
    // The client has seen neither the request for the key nor the key.
    this.#ahead -= 2;
  }

  #toSession(payload: Uint8Array, sequence: number): void {
    const bytes = encodePacket(payload, sequence & 0xff);
    this.#effects.push({ kind: 'to-session', bytes });
  }

  #toClient(payload: Uint8Array, sequence: number): void {
    const bytes = encodePacket(payload, (sequence + this.#ahead) & 0xff);
    this.#effects.push({ kind: 'to-client', bytes });
  }

  #orRefuse(sequence: number, handle: () => void): void {
    try {
      handle();
    } catch (thrown) {
      if (!(thrown instanceof MalformedPacketError)) throw thrown;
      this.#refuse('PROXY_PACKET_MALFORMED', sequence);
    }
  }

  #refuse(code: ClientErrorCode, sequence: number, detail?: string): void {
    this.#phase = 'refused';
    this.#password = null;
    const text = detail === undefined ? {} : { detail };
    this.#effects.push({ kind: 'refuse', code, sequence: sequence & 0xff, ...text });
  }
}

function withoutClearPassword(payload: Uint8Array, fields: LoginPacket): Uint8Array {
  return sendsProof(fields.plugin) ? payload : fields.withoutProof();
}

/** An empty password needs no key, because it hides nothing. */
function isEmptyPassword(payload: Uint8Array): boolean {
  return payload.length === 0 || (payload.length === 1 && payload[0] === 0);
}
