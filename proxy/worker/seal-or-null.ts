import { MalformedPacketError } from '../../mysql-bridge/formats/protocol/errors.ts';
import { sealPassword } from '../../mysql-bridge/replication/client/seal-password.ts';

/** A masked password under a server's key; null when that key cannot take it. */
export function sealOrNull(publicKeyPem: string, masked: Uint8Array): Uint8Array | null {
  try {
    return sealPassword(publicKeyPem, masked);
  } catch (thrown) {
    if (thrown instanceof MalformedPacketError) return null;
    throw thrown;
  }
}
