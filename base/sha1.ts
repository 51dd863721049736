import { createHash } from 'node:crypto';

/** Hashes the parts in order. Only for protocols that prescribe SHA-1. */
export function sha1(parts: readonly Uint8Array[]): Uint8Array {
  const hash = createHash('sha1');
  for (const part of parts) hash.update(part);
  return hash.digest();
}
