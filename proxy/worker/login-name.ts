import { BytesError } from '../../base/bytes.ts';
import { readUtf8, textReaderOf } from '../../mysql-bridge/formats/charsets/character-sets.ts';
import type { LoginName } from '../core/login/login-packet.ts';

/**
 * The user name that MySQL makes of a login name. It only chooses the way to the server: after the
 * login, the server is asked whom it has admitted.
 */
export function userOf({ bytes, collation, isChange }: LoginName): string {
  const name = decode(Buffer.from(bytes), collation);
  return isChange ? name : name.replace(/^'(.*)'$/s, '$1');
}

function decode(bytes: Buffer, collation: number): string {
  const asUtf8 = bytes.toString();
  if (/^[\w.-]*$/.test(asUtf8)) return asUtf8;
  try {
    return (textReaderOf(collation) ?? readUtf8)(bytes, 0, bytes.length);
  } catch (thrown) {
    if (thrown instanceof BytesError) return asUtf8;
    throw thrown;
  }
}
