import { constants, publicEncrypt } from 'node:crypto';
import { MalformedPacketError } from '../../formats/protocol/errors.ts';

/**
 * Encrypts a masked password with the server's RSA key. Throws MalformedPacketError if the key is
 * unusable.
 */
export function sealPassword(publicKeyPem: string, masked: Uint8Array): Uint8Array {
  try {
    const padding = constants.RSA_PKCS1_OAEP_PADDING;
    return publicEncrypt({ key: publicKeyPem, padding }, masked);
  } catch (cause) {
    throw new MalformedPacketError('the server sent no usable public key', { cause });
  }
}
