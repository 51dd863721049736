import { bytesEqual, fromUtf8 } from '../../../base/bytes.ts';
import { sha1 } from '../../../base/sha1.ts';
import { sha256 } from '../../../base/sha256.ts';
import {
  cachingSha2Password,
  FastAuthResult,
  fastAuthProof,
  maskPassword,
  type Password,
  passwordBytes,
  publicKeyRequest,
} from '../../formats/protocol/auth/caching-sha2-password.ts';
import {
  nativePassword,
  nativeProof,
  sha256KeyRequest,
  sha256Password,
} from '../../formats/protocol/auth/older-passwords.ts';
import { readAuthMoreData, readAuthSwitchRequest } from '../../formats/protocol/auth-packets.ts';
import { Capability, ResponseHeader, utf8mb4GeneralCi } from '../../formats/protocol/constants.ts';
import { isErr, readErr } from '../../formats/protocol/err-packet.ts';
import { accountRefusals, temporaryRefusals } from '../../formats/protocol/error-classes.ts';
import { MalformedPacketError } from '../../formats/protocol/errors.ts';
import {
  type Greeting,
  type HandshakeResponse,
  nonceBytes,
  readGreeting,
  tlsRequestBytes,
  writeHandshakeResponse,
} from '../../formats/protocol/handshake.ts';
import type { Packet } from '../../formats/protocol/packet-framer.ts';
import { MySqlConnectionError, type MySqlConnectionErrorCode, serverError } from './errors.ts';
import { sealPassword } from './seal-password.ts';

/** What a client chooses for its session at the log-in. */
export type SessionChoices = Pick<HandshakeResponse, 'capabilities' | 'characterSet' | 'database'> &
  Partial<Pick<HandshakeResponse, 'attributes'>>;

export interface LoginAccount {
  /** Bytes are in the character set of the session. */
  readonly user: string | Uint8Array;
  readonly password: Password;
  /** Whether the two older password plugins are answered too. */
  readonly takesOlderPlugins?: boolean;
  /** SHA1(password), which serves for `mysql_native_password` in place of the password. */
  readonly nativeHash?: Uint8Array | undefined;
}

/** The account, and access to a new connection before the server's greeting. */
export interface LogInOptions {
  readonly account: LoginAccount;
  /** The choices of the client that will use the session. The default suits `MySqlConnection`. */
  readonly choices?: SessionChoices | undefined;
  /** The connection cannot be eavesdropped on, so the password may be sent in clear text. */
  readonly isPrivate: boolean;
  /** The next packet of the server; rejects when the connection is lost. */
  next(): Promise<Packet>;
  send(payload: Uint8Array, sequence: number): void;
  /** If given, the server must offer TLS, and this begins it. */
  readonly startTls?: (() => Promise<void>) | undefined;
  /** Given if the login is made for another client. */
  readonly forwarded?:
    | {
        readonly isClientSecure: boolean;
        sendResponse(response: Uint8Array, sequence: number): void;
      }
    | undefined;
}

const loginCapabilities =
  Capability.longPassword |
  Capability.longFlag |
  Capability.protocol41 |
  Capability.transactions |
  Capability.secureConnection |
  Capability.pluginAuth |
  Capability.pluginAuthLengthEncoded;
const ownChoices: SessionChoices = {
  capabilities: Capability.deprecateEof,
  characterSet: utf8mb4GeneralCi,
  database: null,
};
const clientPacketBytesMax = 0x4000_0000;
/** A login takes a handful of packets, so more indicate a broken server. */
const packetsMax = 8;

/**
 * Runs the client's side of the handshake with `caching_sha2_password`, and returns the negotiated
 * capabilities. Rejects with MYSQL_ACCESS_DENIED, MYSQL_AUTH_UNSUPPORTED or MYSQL_PACKET_MALFORMED;
 * with MYSQL_CONNECTION_LOST if the server accepts no connections now; and with MYSQL_SERVER_ERROR
 * for any other refusal.
 */
export async function logIn(options: LogInOptions): Promise<number> {
  const first = await options.next();
  refuseErr(first.payload);
  const greeting = readGreeting(first.payload);
  if ((greeting.capabilities & Capability.pluginAuth) === 0) {
    throw new MySqlConnectionError('MYSQL_AUTH_UNSUPPORTED', 'the server knows no auth plug-ins');
  }
  const { account, choices = ownChoices } = options;
  const capabilities = (greeting.capabilities & (loginCapabilities | choices.capabilities)) >>> 0;
  const plain = { ...choices, capabilities };
  const secure = { ...choices, capabilities: (capabilities | Capability.ssl) >>> 0 };
  if (options.forwarded !== undefined) {
    const announced = options.forwarded.isClientSecure ? secure : plain;
    options.forwarded.sendResponse(
      handshakeResponse(greeting, announced, account),
      first.sequence + 1,
    );
  } else if (options.startTls === undefined) {
    const response = handshakeResponse(greeting, plain, account);
    options.send(response, first.sequence + 1);
  } else {
    if ((greeting.capabilities & Capability.ssl) === 0)
      throw new MySqlConnectionError('MYSQL_AUTH_UNSUPPORTED', 'the server does not offer TLS');
    const response = handshakeResponse(greeting, secure, account);
    options.send(response.subarray(0, tlsRequestBytes), first.sequence + 1);
    await options.startTls();
    options.send(response, first.sequence + 2);
  }
  await authenticate(options, greeting.nonce);
  return capabilities;
}

function handshakeResponse(
  greeting: Greeting,
  choices: SessionChoices,
  account: LoginAccount,
): Uint8Array {
  return writeHandshakeResponse({
    ...choices,
    packetBytesMax: clientPacketBytesMax,
    user: account.user,
    authResponse: fastAuthProof(account.password, greeting.nonce, sha256),
    authPlugin: cachingSha2Password,
    attributes: choices.attributes ?? [],
  });
}

async function authenticate(options: LogInOptions, firstNonce: Uint8Array): Promise<void> {
  let nonce = firstNonce;
  for (let packets = 0; packets < packetsMax; packets += 1) {
    const { payload, sequence } = await options.next();
    refuseErr(payload);
    switch (payload[0]) {
      case ResponseHeader.ok:
        return;
      case ResponseHeader.eof: {
        const { plugin, initialBytes } = readAuthSwitchRequest(payload);
        nonce = initialBytes.slice(0, nonceBytes);
        const answer = answerToSwitch(plugin, options, nonce);
        if (nonce.length < nonceBytes)
          throw new MalformedPacketError(`a nonce of ${nonce.length} bytes, not ${nonceBytes}`);
        options.send(answer, sequence + 1);
        break;
      }
      case ResponseHeader.authMoreData: {
        const message = readAuthMoreData(payload);
        if (bytesEqual(message, Uint8Array.of(FastAuthResult.success))) break;
        options.send(fullAuthMessage(message, options, nonce), sequence + 1);
        break;
      }
      default:
        throw new MalformedPacketError(`a log-in is not answered with ${payload[0]}`);
    }
  }
  throw new MalformedPacketError(`no log-in after ${packetsMax} packets of the server`);
}

/**
 * The next message of a full authentication, after a miss in the server's cache: the password, a
 * request for the public key, or the password encrypted with that key.
 */
function fullAuthMessage(
  message: Uint8Array,
  options: LogInOptions,
  nonce: Uint8Array,
): Uint8Array {
  const { password } = options.account;
  if (bytesEqual(message, Uint8Array.of(FastAuthResult.fullAuthRequired))) {
    return options.isPrivate ? Uint8Array.of(...passwordBytes(password), 0) : publicKeyRequest;
  }
  return sealPassword(fromUtf8(message), maskPassword(password, nonce));
}

function answerToSwitch(plugin: string, options: LogInOptions, nonce: Uint8Array): Uint8Array {
  const { nativeHash, password, takesOlderPlugins = false } = options.account;
  const isClear = password.length === 0 || (options.isPrivate && options.startTls !== undefined);
  if (plugin === cachingSha2Password) return fastAuthProof(password, nonce, sha256);
  if (takesOlderPlugins && plugin === sha256Password)
    return isClear ? Uint8Array.of(...passwordBytes(password), 0) : sha256KeyRequest;
  if (takesOlderPlugins && plugin === nativePassword) {
    if (nativeHash === undefined && password.length === 0) return new Uint8Array(0);
    return nativeProof(nativeHash ?? sha1([passwordBytes(password)]), nonce, sha1);
  }
  throw new MySqlConnectionError(
    'MYSQL_AUTH_UNSUPPORTED',
    `the account uses ${plugin}; create it with ${cachingSha2Password}`,
  );
}

function refuseErr(payload: Uint8Array): void {
  if (!isErr(payload)) return;
  const err = readErr(payload);
  throw serverError(err, 'the log-in', codeOfRefusal(err.number));
}

function codeOfRefusal(number: number): MySqlConnectionErrorCode {
  if (temporaryRefusals.includes(number)) return 'MYSQL_CONNECTION_LOST';
  return accountRefusals.includes(number) ? 'MYSQL_ACCESS_DENIED' : 'MYSQL_SERVER_ERROR';
}
