import {
  constants,
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  privateDecrypt,
} from 'node:crypto';
import type { PasswordKey } from '../core/login/server-login.ts';

/** After a failover all clients need the key at once, so it is parsed only once. */
let latest: { readonly pem: string; readonly key: KeyObject } | null = null;

/** The key is parsed only when it is used, because most logins do not need it. */
export function passwordKeyOf(privatePem: string): PasswordKey {
  return {
    get publicPem() {
      return createPublicKey(parsed(privatePem)).export({ type: 'spki', format: 'pem' }).toString();
    },
    open: (sealed) => {
      try {
        const padding = constants.RSA_PKCS1_OAEP_PADDING;
        return new Uint8Array(privateDecrypt({ key: parsed(privatePem), padding }, sealed));
      } catch {
        return null;
      }
    },
  };
}

function parsed(pem: string): KeyObject {
  if (latest?.pem !== pem) latest = { pem, key: createPrivateKey(pem) };
  return latest.key;
}
