import { constants, generateKeyPair, type KeyObject, privateDecrypt } from 'node:crypto';
import { promisify } from 'node:util';
import { maskClearPassword } from '../../formats/protocol/auth/caching-sha2-password.ts';
import type { SentPassword } from './source-login.ts';

const keyBits = 2048;

interface KeyPair {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

/** Reads the passwords that clients send. Its RSA key is made when the first client asks for it. */
export class PasswordReader {
  #keys: Promise<KeyPair> | null = null;

  async publicPem(): Promise<string> {
    const { publicKey } = await this.#keyPair();
    return publicKey.export({ type: 'spki', format: 'pem' }).toString();
  }

  /** Null if the password is malformed, or was protected neither by TLS nor by the key. */
  async read({ bytes, mask }: SentPassword, isSecure: boolean): Promise<string | null> {
    if (bytes.length === 0) return '';
    if (mask === null) return isSecure ? textOf(bytes) : null;
    const { privateKey: key } = await this.#keyPair();
    try {
      const masked = privateDecrypt({ key, padding: constants.RSA_PKCS1_OAEP_PADDING }, bytes);
      return textOf(maskClearPassword(masked, mask));
    } catch {
      return null;
    }
  }

  #keyPair(): Promise<KeyPair> {
    this.#keys ??= promisify(generateKeyPair)('rsa', { modulusLength: keyBits });
    return this.#keys;
  }
}

function textOf(clear: Uint8Array): string | null {
  return clear.at(-1) === 0 ? Buffer.from(clear.subarray(0, -1)).toString() : null;
}
