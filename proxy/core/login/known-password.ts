import { fromUtf8 } from '../../../base/bytes.ts';
import {
  cachingSha2Password,
  FastAuthResult,
  isFastAuthProof,
  maskPassword,
  passwordDigest,
  publicKeyRequest,
  type Sha256,
} from '../../../mysql-bridge/formats/protocol/auth/caching-sha2-password.ts';
import {
  readAuthMoreData,
  readAuthSwitchRequest,
  writeAuthMoreData,
} from '../../../mysql-bridge/formats/protocol/auth-packets.ts';
import {
  ResponseHeader,
  wireHeaderBytes,
} from '../../../mysql-bridge/formats/protocol/constants.ts';
import { MalformedPacketError } from '../../../mysql-bridge/formats/protocol/errors.ts';
import {
  nonceBytes,
  readGreetingAnswer,
} from '../../../mysql-bridge/formats/protocol/handshake.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';
import { WireCutter } from '../wire/wire-cutter.ts';
import { PacketGatherer } from './login.ts';
import type { ServerLoginEffect } from './server-login.ts';

export interface KnownPasswordOptions {
  /** The password of the user that logs in, from the node's password files. */
  readonly password: string;
  /** The nonce of the server's greeting. */
  readonly nonce: Uint8Array;
  /** The maximum size of a login packet (HAZARDS S6). */
  readonly packetBytesMax: number;
  readonly sha256: Sha256;
  /** Encrypts a masked password with the server's RSA key. Returns null if that is not possible. */
  seal(publicKeyPem: string, masked: Uint8Array): Uint8Array | null;
}

/**
 * A server that has just started has an empty password cache, and asks for full authentication,
 * which many clients refuse without TLS. The node knows the passwords of the accounts in its
 * configuration. If the client's scramble ("proof") matches, the node sends the RSA-encrypted
 * ("sealed") password on the client's behalf.
 *
 * ```text
 * session                        server
 *  1 ─── proof ───────────────▶ 1
 *        full authentication ─── 2
 *        key, please ──────────▶ 3
 *        key ◀────────────────── 4
 *        sealed password ──────▶ 5
 *  2 ◀── proof is right
 *  3 ◀── OK ──────────────────── 6
 * ```
 */
export class KnownPassword {
  readonly #options: KnownPasswordOptions;
  readonly #cutter = new WireCutter();
  readonly #gatherer: PacketGatherer;
  #nonce: Uint8Array;
  #proof: Uint8Array | null = null;
  #phase: 'response' | 'listening' | 'proof' | 'key' | 'sealed' | 'over' = 'response';

  constructor(options: KnownPasswordOptions) {
    this.#options = options;
    this.#nonce = options.nonce;
    this.#gatherer = new PacketGatherer(options.packetBytesMax);
  }

  /** The exchange is over, and all further bytes pass unchanged. */
  get isOver(): boolean {
    return this.#phase === 'over';
  }

  /** Records the client's scramble. The bytes themselves pass unchanged. */
  fromSession(bytes: Uint8Array): void {
    this.#cutter.push(bytes);
    for (let run = this.#cutter.next(); run !== null; run = this.#cutter.next()) {
      const packet = this.#gatherer.add(run);
      if (packet === 'too-large') this.#phase = 'over';
      else if (packet !== null) this.#onSessionPacket(packet.subarray(wireHeaderBytes));
    }
  }

  /** Handles one complete login packet of the server. */
  fromServer(packet: Uint8Array): readonly ServerLoginEffect[] {
    const payload = packet.subarray(wireHeaderBytes);
    const sequence = packet[3] ?? 0;
    try {
      return this.#onServerPacket(payload, sequence) ?? [{ kind: 'to-session', bytes: packet }];
    } catch (thrown) {
      if (!(thrown instanceof MalformedPacketError)) throw thrown;
      return [{ kind: 'abort' }];
    }
  }

  #onSessionPacket(payload: Uint8Array): void {
    if (this.#phase === 'response') {
      this.#phase = 'listening';
      const answer = readGreetingAnswer(payload);
      if (answer.kind === 'response' && answer.response.authPlugin === cachingSha2Password) {
        this.#proof = answer.response.authResponse;
      }
    } else if (this.#phase === 'proof') {
      this.#phase = 'listening';
      this.#proof = payload;
    }
  }

  /** Returns null if the packet passes unchanged. */
  #onServerPacket(payload: Uint8Array, sequence: number): readonly ServerLoginEffect[] | null {
    switch (this.#phase) {
      case 'key':
        return this.#receiveKey(payload, sequence);
      case 'sealed':
        return this.#receiveOutcome(payload, sequence);
      default:
        return this.#listen(payload, sequence);
    }
  }

  #listen(payload: Uint8Array, sequence: number): readonly ServerLoginEffect[] | null {
    if (payload[0] === ResponseHeader.eof) {
      const { plugin, initialBytes } = readAuthSwitchRequest(payload);
      this.#proof = null;
      this.#nonce = initialBytes.slice(0, nonceBytes);
      this.#phase = plugin === cachingSha2Password ? 'proof' : 'over';
      return null;
    }
    const isAsked =
      payload[0] === ResponseHeader.authMoreData &&
      readAuthMoreData(payload)[0] === FastAuthResult.fullAuthRequired;
    if (!isAsked || !this.#isProved()) {
      this.#phase = 'over';
      return null;
    }
    this.#phase = 'key';
    return [toServer(publicKeyRequest, sequence + 1)];
  }

  #isProved(): boolean {
    const { password, sha256 } = this.#options;
    const digest = passwordDigest(password, sha256);
    const proof = this.#proof;
    return proof !== null && isFastAuthProof({ proof, nonce: this.#nonce, digest, sha256 });
  }

  #receiveKey(payload: Uint8Array, sequence: number): readonly ServerLoginEffect[] {
    if (payload[0] === ResponseHeader.err) return this.#end([payload], sequence - 2);
    const { password, seal } = this.#options;
    const publicKeyPem = fromUtf8(readAuthMoreData(payload));
    const sealed = seal(publicKeyPem, maskPassword(password, this.#nonce));
    if (sealed === null) return [{ kind: 'abort' }];
    this.#phase = 'sealed';
    return [toServer(sealed, sequence + 1)];
  }

  #receiveOutcome(payload: Uint8Array, sequence: number): readonly ServerLoginEffect[] {
    const isRight = payload[0] === ResponseHeader.ok;
    const proofIsRight = writeAuthMoreData(Uint8Array.of(FastAuthResult.success));
    return this.#end(isRight ? [proofIsRight, payload] : [payload], sequence - 4);
  }

  /** Sends the final packets, numbered as if the key exchange had not happened. */
  #end(payloads: readonly Uint8Array[], sequence: number): readonly ServerLoginEffect[] {
    this.#phase = 'over';
    return payloads.map((payload, index) => ({
      kind: 'to-session',
      bytes: encodePacket(payload, (sequence + index) & 0xff),
    }));
  }
}

function toServer(payload: Uint8Array, sequence: number): ServerLoginEffect {
  return { kind: 'to-server', bytes: encodePacket(payload, sequence & 0xff) };
}
