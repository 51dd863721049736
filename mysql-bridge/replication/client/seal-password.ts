import { constants, publicEncrypt } from 'node:crypto';
import { MalformedPacketError } from '../../formats/protocol/errors.ts';

/**
 * A masked password under the key that a server sent. Throws MalformedPacketError when the key
 * cannot take it.
 */
export function sealPassword(publicKeyPem: string, masked: Uint8Array): Uint8Array {
  try {
    const padding = constants.RSA_PKCS1_OAEP_PADDING;
    return publicEncrypt({ key: publicKeyPem, padding }, masked);
  } catch (cause) {
    throw new MalformedPacketError('the server sent no usable public key', { cause });
  }
}
