import { hash, pbkdf2, randomBytes } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { sha1 } from '../../../base/sha1.ts';

// The hashes in `mysql.user.authentication_string`. With them a node checks a password without a
// login, which could lock the account, and sets one that a password policy would refuse.

/** The letters by which `caching_sha2_password` names its formats: SHA-crypt and PBKDF2. */
type Format = 'A' | 'B';

const cachingSha2Form = /^\$([AB])\$([\dA-F]{3})\$(.{20})(.+)$/s;
const sha256Form = /^\$5\$(.{20})\$(.+)$/s;
const sha256Rounds = 5000;
/** MySQL stores the rounds in thousands. So many take a few milliseconds. */
const roundsUnit = 1000;
const cryptAlphabet = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
/** The order in which SHA-crypt prints the bytes of its digest, the least significant first. */
const cryptOrder: readonly number[] = [
  20, 10, 0, 11, 1, 21, 2, 22, 12, 23, 13, 3, 14, 4, 24, 5, 25, 15, 26, 16, 6, 17, 7, 27, 8, 28, 18,
  29, 19, 9, 30, 31,
];

/** Whether `stored` is a hash of this password. False for a format that is not known here. */
export async function isHashOf(stored: string, password: Uint8Array): Promise<boolean> {
  if (stored === '' || password.length === 0) return stored.length === password.length;
  const [, format, units = '', salt = '', digest] = cachingSha2Form.exec(stored) ?? [];
  if (format === 'A' || format === 'B') {
    const rounds = Number.parseInt(units, 16) * roundsUnit;
    return rounds > 0 && digest === (await digestOf(password, { format, salt, rounds }));
  }
  const [, olderSalt, olderDigest] = sha256Form.exec(stored) ?? [];
  if (olderSalt !== undefined)
    return olderDigest === (await shaCrypt(password, Buffer.from(olderSalt), sha256Rounds));
  return isNativeHashOf(stored, sha1([password]));
}

/** Like `isHashOf`, for `mysql_native_password` and SHA1(password). */
export function isNativeHashOf(stored: string, passwordSha1: Uint8Array): boolean {
  return stored.toLowerCase() === `*${hash('sha1', passwordSha1)}`;
}

/** A hash with a new salt, for `IDENTIFIED WITH caching_sha2_password AS`. */
export async function newHashOf(
  password: Uint8Array,
  { format, rounds }: { readonly format: Format; readonly rounds: number },
): Promise<string> {
  const salt = randomBytes(15).toString('base64url');
  const units = Math.floor(rounds / roundsUnit);
  const digest = await digestOf(password, { format, salt, rounds: units * roundsUnit });
  return `$${format}$${units.toString(16).toUpperCase().padStart(3, '0')}$${salt}${digest}`;
}

/** An IDENTIFIED clause for a password that binraft has generated. No policy applies to a hash. */
export async function identifiedByHash(password: string): Promise<string> {
  const stored = await newHashOf(Buffer.from(password), { format: 'A', rounds: sha256Rounds });
  return `IDENTIFIED WITH caching_sha2_password AS '${stored}'`;
}

async function digestOf(
  password: Uint8Array,
  options: { readonly format: Format; readonly salt: string; readonly rounds: number },
): Promise<string> {
  const { format, salt, rounds } = options;
  if (format === 'A') return await shaCrypt(password, Buffer.from(salt), rounds);
  return (await promisify(pbkdf2)(password, salt, rounds, 64, 'sha512')).toString('base64');
}

/** Ulrich Drepper's Unix crypt with SHA-256. It lets the thread do other work in between. */
async function shaCrypt(password: Uint8Array, salt: Buffer, rounds: number): Promise<string> {
  const alternate = sha256Of([password, salt, password]);
  const lengthBits = [...password.length.toString(2)].reverse();
  let digest = sha256Of([
    password,
    salt,
    Buffer.alloc(password.length, alternate),
    ...lengthBits.map((bit) => (bit === '1' ? alternate : password)),
  ]);
  const mixedPassword = mixed(password, password.length);
  const mixedSalt = mixed(salt, 16 + digest.readUInt8());
  for (let round = 0; round < rounds; round += 1) {
    if (round % roundsUnit === 0) await setImmediate();
    const isOdd = round % 2 === 1;
    digest = sha256Of([
      isOdd ? mixedPassword : digest,
      ...(round % 3 === 0 ? [] : [mixedSalt]),
      ...(round % 7 === 0 ? [] : [mixedPassword]),
      isOdd ? digest : mixedPassword,
    ]);
  }
  return cryptText(digest);
}

/** The digest of `bytes` repeated `times` times, stretched or cut to the length of `bytes`. */
function mixed(bytes: Uint8Array, times: number): Buffer {
  return Buffer.alloc(bytes.length, sha256Of(Array.from({ length: times }, () => bytes)));
}

function cryptText(digest: Buffer): string {
  const bits = cryptOrder.reduceRight((sum, at) => (sum << 8n) | BigInt(digest.readUInt8(at)), 0n);
  let text = '';
  for (let shift = 0n; shift < 256n; shift += 6n)
    text += cryptAlphabet.charAt(Number((bits >> shift) & 63n));
  return text;
}

function sha256Of(parts: readonly Uint8Array[]): Buffer {
  return hash('sha256', Buffer.concat(parts), 'buffer');
}
