import { scrypt } from 'node:crypto';
import { promisify } from 'node:util';

/**
 * scrypt with Node's default cost, for a value against which others could test guessed secrets.
 *
 * A call uses 16 MiB on a thread of the pool, and glibc keeps that memory for each thread. So a
 * periodic task must remember the result instead of deriving it again.
 */
export const slowDigest = promisify(scrypt) as (
  secret: string,
  salt: string | Uint8Array,
  length: number,
) => Promise<Buffer>;
