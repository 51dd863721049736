import { utf8 } from '../../../../base/bytes.ts';

/**
 * Both sides of `caching_sha2_password` (MySQL manual, "Caching SHA-2 Pluggable Authentication",
 * and `sql/auth/sha2_password.cc`). In fast authentication, the client proves that it knows the
 * password to a server that has cached its double hash. Otherwise full authentication sends the
 * password itself, over TLS or encrypted with the server's RSA key.
 */
export const cachingSha2Password = 'caching_sha2_password';

/**
 * SHA-256 over the parts in order: given by the caller, as this folder has no cryptography of its
 * own.
 */
export type Sha256 = (parts: readonly Uint8Array[]) => Uint8Array;

/** A text stands for its UTF-8. MySQL compares the bytes, in whatever character set they are. */
export type Password = string | Uint8Array;

export function passwordBytes(password: Password): Uint8Array {
  return typeof password === 'string' ? utf8(password) : password;
}

/** What one `AuthMoreData` byte of this plug-in means. */
export const FastAuthResult = { success: 0x03, fullAuthRequired: 0x04 } as const;

/** The client's message that asks for the server's RSA public key (answered in PEM form). */
export const publicKeyRequest: Uint8Array = Uint8Array.of(0x02);

/** SHA256(SHA256(password)): what a server keeps to check fast authentication. */
export function passwordDigest(password: Password, sha256: Sha256): Uint8Array {
  return sha256([sha256([passwordBytes(password)])]);
}

/**
 * The client's proof: SHA256(password) XOR SHA256(SHA256(SHA256(password)), nonce); empty without a
 * password.
 */
export function fastAuthProof(password: Password, nonce: Uint8Array, sha256: Sha256): Uint8Array {
  if (password.length === 0) return new Uint8Array(0);
  const once = sha256([passwordBytes(password)]);
  return xorRepeating(once, sha256([sha256([once]), nonce]));
}

/** The server's check of a proof, in a time that does not depend on where the proof is wrong. */
export function isFastAuthProof(options: {
  readonly proof: Uint8Array;
  readonly nonce: Uint8Array;
  readonly digest: Uint8Array;
  readonly sha256: Sha256;
}): boolean {
  const { proof, nonce, digest, sha256 } = options;
  const mask = sha256([digest, nonce]);
  if (proof.length !== mask.length) return false;
  return equalInConstantTime(sha256([xorRepeating(proof, mask)]), digest);
}

/**
 * The password with its closing zero byte, XOR the nonce: what is then encrypted with the server's
 * public key.
 */
export function maskPassword(password: Password, nonce: Uint8Array): Uint8Array {
  return maskClearPassword(Uint8Array.of(...passwordBytes(password), 0), nonce);
}

/** Masks a password as clients send it over TLS: in their own character set, with the zero byte. */
export function maskClearPassword(clear: Uint8Array, nonce: Uint8Array): Uint8Array {
  return xorRepeating(clear, nonce);
}

export function xorRepeating(bytes: Uint8Array, mask: Uint8Array): Uint8Array {
  return bytes.map((byte, index) => byte ^ (mask[index % mask.length] ?? 0));
}

function equalInConstantTime(left: Uint8Array, right: Uint8Array): boolean {
  if (left.length !== right.length) return false;
  let difference = 0;
  for (let index = 0; index < left.length; index += 1) {
    difference |= (left[index] ?? 0) ^ (right[index] ?? 0);
  }
  return difference === 0;
}
