import { constants, createPublicKey, privateDecrypt } from 'node:crypto';
import type { PasswordKey } from '../core/login/server-login.ts';

/** The key is parsed only when it is used, because most logins do not need it. */
export function passwordKeyOf(privatePem: string): PasswordKey {
  return {
    get publicPem() {
      return createPublicKey(privatePem).export({ type: 'spki', format: 'pem' }).toString();
    },
    open: (sealed) => {
      try {
        const padding = constants.RSA_PKCS1_OAEP_PADDING;
        return new Uint8Array(privateDecrypt({ key: privatePem, padding }, sealed));
      } catch {
        return null;
      }
    },
  };
}
