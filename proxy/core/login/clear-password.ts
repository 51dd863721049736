import { ByteReader, ByteWriter, fromUtf8 } from '../../../base/bytes.ts';
import { cachingSha2Password } from '../../../mysql-bridge/protocol/auth/caching-sha2-password.ts';
import { Capability, CommandCode } from '../../../mysql-bridge/protocol/constants.ts';
import { decoding } from '../../../mysql-bridge/protocol/errors.ts';
import {
  readGreetingAnswer,
  writeHandshakeResponse,
} from '../../../mysql-bridge/protocol/handshake.ts';

/** These prove that the client knows the password; others send it as it is once there is TLS. */
const provingPlugins: ReadonlySet<string | null> = new Set([
  cachingSha2Password,
  'mysql_native_password',
  null,
]);
/**
 * No account that can log in through the proxy has it, so the server asks with the plug-in of the
 * account.
 */
const askingPlugin = 'mysql_clear_password';

/** True when what a client says of its own accord for this plug-in may be read by others. */
export function sendsProof(plugin: string | null): boolean {
  return provingPlugins.has(plugin);
}

/** A handshake response in which no password can be read. Throws MalformedPacketError. */
export function withoutClearPassword(payload: Uint8Array): Uint8Array {
  const answer = readGreetingAnswer(payload);
  if (answer.kind === 'tls-request' || sendsProof(answer.response.authPlugin)) return payload;
  return writeHandshakeResponse({
    ...answer.response,
    authResponse: new Uint8Array(0),
    authPlugin: askingPlugin,
  });
}

/**
 * A COM_CHANGE_USER without a readable password. `capabilities` are the client's. Throws
 * MalformedPacketError.
 */
export function changeUserWithoutClearPassword(
  payload: Uint8Array,
  capabilities: number,
): Uint8Array {
  if ((capabilities & Capability.pluginAuth) === 0) return payload;
  return decoding('change of user', () => {
    const reader = new ByteReader(payload, 1);
    const user = fromUtf8(reader.nulTerminated());
    // A packet may end after any field; then there is neither a password nor a plug-in.
    if (reader.left === 0) return payload;
    reader.bytes(reader.u8());
    if (reader.left === 0) return payload;
    const schema = fromUtf8(reader.nulTerminated());
    if (reader.left < 2) return payload;
    const characterSet = reader.u16();
    if (reader.left === 0 || sendsProof(fromUtf8(reader.nulTerminated()))) return payload;
    return new ByteWriter()
      .u8(CommandCode.changeUser)
      .nulTerminated(user)
      .u8(0)
      .nulTerminated(schema)
      .u16(characterSet)
      .nulTerminated(askingPlugin)
      .bytes(reader.rest())
      .finish();
  });
}
