import { ByteReader, concatBytes, fromUtf8, utf8 } from '../../../base/bytes.ts';
import { cachingSha2Password } from '../../../mysql-bridge/formats/protocol/auth/caching-sha2-password.ts';
import { nativePassword } from '../../../mysql-bridge/formats/protocol/auth/older-passwords.ts';
import { Capability } from '../../../mysql-bridge/formats/protocol/constants.ts';
import { decoding } from '../../../mysql-bridge/formats/protocol/errors.ts';
import {
  hasCapability,
  readAuthResponse,
  tlsRequestBytes,
} from '../../../mysql-bridge/formats/protocol/handshake.ts';

// The two packets in which a client names its account. Their texts are in the client's character
// set, so they are kept as bytes. All functions take payloads, and throw MalformedPacketError.

/** A user name as a client has sent it. */
export interface LoginName {
  readonly bytes: Uint8Array;
  readonly collation: number;
  /** Whether it is in a COM_CHANGE_USER. */
  readonly isChange: boolean;
}

export interface LoginPacket {
  readonly name: Uint8Array;
  /** The initial authentication response, as a view of the payload. */
  readonly proof: Uint8Array;
  readonly schema: Uint8Array;
  readonly collation: number | null;
  readonly plugin: string | null;
  /** The same payload without the proof, which makes the server ask with a nonce of its own. */
  withoutProof(): Uint8Array;
}

/** No account that can log in through the proxy uses this plugin, so MySQL requests a switch. */
const askingPlugin = utf8('mysql_clear_password\0');
const nothing = new Uint8Array(0);
const collationAt = 8;

/** Whether this plugin sends only a scramble. The others send the cleartext password over TLS. */
export function sendsProof(plugin: string | null): boolean {
  return plugin === null || plugin === cachingSha2Password || plugin === nativePassword;
}

/** Reads the answer to the server's greeting. */
export function readFirstLogin(payload: Uint8Array): LoginPacket {
  return decoding('handshake response', () => {
    const reader = new ByteReader(payload);
    const capabilities = reader.u32();
    reader.bytes(tlsRequestBytes - reader.offset);
    const name = reader.nulTerminated();
    const from = reader.offset;
    const proof = readAuthResponse(reader, capabilities);
    const span = { from, to: reader.offset };
    const hasSchema = hasCapability(capabilities, Capability.connectWithDb) && reader.left > 0;
    const schema = hasSchema ? reader.nulTerminated() : nothing;
    const collation = payload[collationAt] ?? null;
    return { name, proof, schema, collation, ...readPlugin(payload, reader, span, capabilities) };
  });
}

/** Reads a COM_CHANGE_USER, which may end after any field. `capabilities` are the client's. */
export function readChangeUser(payload: Uint8Array, capabilities: number): LoginPacket {
  return decoding('change of user', () => {
    const reader = new ByteReader(payload, 1);
    const name = reader.nulTerminated();
    const from = reader.offset;
    const proof = reader.left > 0 ? reader.bytes(reader.u8()) : nothing;
    const span = { from, to: reader.offset };
    const schema = reader.left > 0 ? reader.nulTerminated() : nothing;
    const collation = reader.left >= 2 ? reader.u16() : null;
    const plugin = readPlugin(payload, reader, span, collation === null ? 0 : capabilities);
    return { name, proof, schema, collation, ...plugin };
  });
}

function readPlugin(
  payload: Uint8Array,
  reader: ByteReader,
  proof: { readonly from: number; readonly to: number },
  capabilities: number,
): Pick<LoginPacket, 'plugin' | 'withoutProof'> {
  if (!hasCapability(capabilities, Capability.pluginAuth) || reader.left === 0)
    return { plugin: null, withoutProof: () => payload };
  const before = payload.subarray(0, proof.from);
  const between = payload.subarray(proof.to, reader.offset);
  const plugin = fromUtf8(reader.nulTerminated());
  const parts = [before, Uint8Array.of(0), between, askingPlugin, reader.rest()];
  return { plugin, withoutProof: () => concatBytes(parts) };
}
