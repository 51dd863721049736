import { type Sha256, xorRepeating } from './caching-sha2-password.ts';

// The two password plugins that came before `caching_sha2_password`.

export const sha256Password = 'sha256_password';
/** Asks for the server's RSA key. The password is then sent as for `caching_sha2_password`. */
export const sha256KeyRequest: Uint8Array = Uint8Array.of(0x01);

export const nativePassword = 'mysql_native_password';

/** The proof of `mysql_native_password`. `hash` is SHA1(password). */
export function nativeProof(hash: Uint8Array, nonce: Uint8Array, sha1: Sha256): Uint8Array {
  return xorRepeating(hash, sha1([nonce, sha1([hash])]));
}

/**
 * Recovers SHA1(password) from a proof, as the server does. `stored` is the account's
 * `authentication_string`: a star, and SHA1(SHA1(password)) in hexadecimal.
 */
export function nativeHashOf(
  login: { readonly proof: Uint8Array; readonly nonce: Uint8Array; readonly stored: string },
  sha1: Sha256,
): Uint8Array {
  const pairs = login.stored.slice(1).match(/../g) ?? [];
  const stored = Uint8Array.from(pairs, (pair) => Number.parseInt(pair, 16));
  return xorRepeating(login.proof, sha1([login.nonce, stored]));
}
