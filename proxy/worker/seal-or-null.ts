import { MalformedPacketError } from '../../mysql-bridge/formats/protocol/errors.ts';
import { sealPassword } from '../../mysql-bridge/server/client/seal-password.ts';

/** Encrypts a masked password with a server's RSA key. Returns null if that is not possible. */
export function sealOrNull(publicKeyPem: string, masked: Uint8Array): Uint8Array | null {
  try {
    return sealPassword(publicKeyPem, masked);
  } catch (thrown) {
    if (thrown instanceof MalformedPacketError) return null;
    throw thrown;
  }
}
