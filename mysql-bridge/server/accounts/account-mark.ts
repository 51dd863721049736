import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../../../base/durable-files.ts';
import { codeOf } from '../../../base/errors.ts';
import { writeSecret } from '../disk/data-directory.ts';
import type { InternalAccount } from '../mysql-server.ts';

/** This file is inside the data directory that it describes. mysqld ignores it. */
const markName = 'binraft-account';
const saltBytes = 12;
/** This file is next to the data directory, like the password of `root`. */
const passwordsName = 'former.passwords';
/** Several passwords are kept, because the secret may change again before the server starts. */
const passwordsMax = 4;

/**
 * Records a salted digest of the password that the internal account has in this data directory. It
 * distinguishes a changed cluster secret from an account that somebody changed or dropped. The
 * password is long and derived from a secret, so a fast digest is enough.
 */
export async function writeAccountMark(dataDirectory: string, password: string): Promise<void> {
  if ((await readAccountMark(dataDirectory, password)) === 'same') return;
  const salt = randomBytes(saltBytes).toString('base64url');
  const text = `${salt} ${digestOf(salt, password).toString('base64url')}\n`;
  await replaceFile(join(dataDirectory, markName), text);
}

/** Whether this data was last used with this password; `unknown` if no digest was recorded. */
export async function readAccountMark(
  dataDirectory: string,
  password: string,
): Promise<'same' | 'another' | 'unknown'> {
  const text = await readFile(join(dataDirectory, markName), 'utf8').catch((thrown) => {
    if (codeOf(thrown) === 'ENOENT') return '';
    throw thrown;
  });
  const [salt = '', recorded = ''] = text.trim().split(' ');
  const expected = Buffer.from(recorded, 'base64url');
  const digest = digestOf(salt, password);
  // A crash may have truncated the file.
  if (expected.length !== digest.length) return 'unknown';
  return timingSafeEqual(expected, digest) ? 'same' : 'another';
}

/**
 * Like `readAccountMark`, but returns `former` if the account still has a password from before the
 * cluster secret was changed. It may then be given the current one.
 */
export async function classifyAccount(
  dataDirectory: string,
  {
    account,
    directory,
  }: {
    readonly account: InternalAccount & { readonly formerPassword?: string | null };
    readonly directory: string;
  },
): Promise<'same' | 'former' | 'another' | 'unknown'> {
  const mark = await readAccountMark(dataDirectory, account.password);
  if (mark !== 'another') return mark;
  const candidates = [account.formerPassword ?? '', ...(await keptPasswords(directory))];
  const marks = await Promise.all(candidates.map((one) => readAccountMark(dataDirectory, one)));
  return marks.includes('same') ? 'former' : 'another';
}

/** Saves the account's present password, before a change of the cluster secret replaces it. */
export async function keepPassword(directory: string, password: string): Promise<void> {
  const kept = new Set([password, ...(await keptPasswords(directory))]);
  const lines = [...kept].slice(0, passwordsMax).map((one) => `${one}\n`);
  await writeSecret(join(directory, passwordsName), lines.join(''));
}

async function keptPasswords(directory: string): Promise<readonly string[]> {
  const text = await readFile(join(directory, passwordsName), 'utf8').catch(() => '');
  return text.split('\n').filter((line) => line !== '');
}

function digestOf(salt: string, password: string): Buffer {
  return createHash('sha256').update(`${salt} ${password}`).digest();
}
