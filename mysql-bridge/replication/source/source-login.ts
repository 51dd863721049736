import { assert } from '../../../base/assert.ts';
import { bytesEqual } from '../../../base/bytes.ts';
import {
  cachingSha2Password,
  FastAuthResult,
  isFastAuthProof,
  publicKeyRequest,
  type Sha256,
} from '../../formats/protocol/auth/caching-sha2-password.ts';
import { writeAuthMoreData, writeAuthSwitchRequest } from '../../formats/protocol/auth-packets.ts';
import type { ErrPacket } from '../../formats/protocol/err-packet.ts';
import { type HandshakeResponse, readGreetingAnswer } from '../../formats/protocol/handshake.ts';
import { accessDenied, handshakeRefused } from './source-error.ts';

/** An account whose password the node knows, with the double hash that a server would keep. */
export interface SourceAccount {
  readonly user: string;
  readonly passwordDigest: Uint8Array;
  /** The primary has this account too, and answers what is not about the binlog. */
  readonly isRelayed?: boolean;
}

export interface SourceLoginOptions {
  readonly accounts: readonly SourceAccount[];
  /** Whether other users are asked for their password, which the primary then checks. */
  readonly admitsOthers?: boolean;
  /** 20 random bytes, none of them zero, never used before. */
  readonly nonce: Uint8Array;
  readonly sha256: Sha256;
}

/** A password as a client has sent it. No bytes: it has none, or has proved a known one. */
export interface SentPassword {
  readonly user: string;
  readonly bytes: Uint8Array;
  /** The client has asked for the port's RSA key, and masks the password with this nonce. */
  readonly mask: Uint8Array | null;
}

export type SourceLoginStep =
  | { readonly kind: 'ask'; readonly payload: Uint8Array }
  | { readonly kind: 'send-key' }
  | { readonly kind: 'check-password'; readonly password: SentPassword }
  | { readonly kind: 'proved'; readonly account: SourceAccount }
  | { readonly kind: 'refuse'; readonly err: ErrPacket };

/** The server's side of `caching_sha2_password` at the binlog port, without socket or clock. */
export class SourceLogin {
  readonly #options: SourceLoginOptions;
  #awaited: 'response' | 'proof' | 'password' | 'sealed-password' | 'nothing' = 'response';
  #response: HandshakeResponse | null = null;
  #proved: SourceAccount | null = null;

  constructor(options: SourceLoginOptions) {
    this.#options = options;
  }

  get response(): HandshakeResponse {
    assert(this.#response !== null, 'the client has answered the greeting');
    return this.#response;
  }

  /** Null until the client has answered the greeting. */
  get user(): string | null {
    return this.#response?.user ?? null;
  }

  /** The account whose known password the client has proved, if any. */
  get proved(): SourceAccount | null {
    return this.#proved;
  }

  /** Throws MalformedPacketError. */
  receive(payload: Uint8Array): SourceLoginStep {
    switch (this.#awaited) {
      case 'response':
        return this.#receiveResponse(payload);
      case 'proof':
        return this.#receiveProof(payload);
      case 'password':
        if (!bytesEqual(payload, publicKeyRequest)) return this.#check(payload, null);
        this.#awaited = 'sealed-password';
        return { kind: 'send-key' };
      case 'sealed-password':
        return this.#check(payload, this.#options.nonce);
      default:
        return { kind: 'refuse', err: handshakeRefused('a packet came before the login ended') };
    }
  }

  #receiveResponse(payload: Uint8Array): SourceLoginStep {
    const answer = readGreetingAnswer(payload);
    if (answer.kind === 'tls-request')
      return { kind: 'refuse', err: handshakeRefused('TLS is not offered on this port') };
    this.#response = answer.response;
    const { authPlugin, authResponse } = answer.response;
    if (authPlugin === null || authPlugin === cachingSha2Password)
      return this.#receiveProof(authResponse);
    // The client's default is another plug-in: its response says nothing about the password.
    this.#awaited = 'proof';
    const initialBytes = new Uint8Array([...this.#options.nonce, 0]);
    const request = writeAuthSwitchRequest({ plugin: cachingSha2Password, initialBytes });
    return { kind: 'ask', payload: request };
  }

  #receiveProof(proof: Uint8Array): SourceLoginStep {
    const { accounts, admitsOthers, nonce, sha256 } = this.#options;
    const { user } = this.response;
    const account = accounts.find((one) => one.user === user);
    if (account === undefined && admitsOthers === true) {
      // A client without a password sends nothing, or one zero byte.
      if (proof.length <= 1) return this.#check(new Uint8Array(0), null);
      this.#awaited = 'password';
      const request = writeAuthMoreData(Uint8Array.of(FastAuthResult.fullAuthRequired));
      return { kind: 'ask', payload: request };
    }
    // An unknown user costs as much as a wrong password (HAZARDS S5).
    const digest = account?.passwordDigest ?? new Uint8Array(32);
    const isRight = isFastAuthProof({ proof, nonce, digest, sha256 });
    if (account === undefined || !isRight) return { kind: 'refuse', err: accessDenied(user) };
    this.#proved = account;
    // SQL may have replaced the password of such an account a moment ago.
    const isChecked = account.isRelayed === true && admitsOthers === true;
    return isChecked ? this.#check(new Uint8Array(0), null) : { kind: 'proved', account };
  }

  #check(payload: Uint8Array, mask: Uint8Array | null): SourceLoginStep {
    this.#awaited = 'nothing';
    const password = { user: this.response.user, bytes: Uint8Array.from(payload), mask };
    return { kind: 'check-password', password };
  }
}
