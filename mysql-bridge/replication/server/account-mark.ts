import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../../../base/durable-files.ts';
import { codeOf } from '../../../base/errors.ts';
import { writeSecret } from './data-folder.ts';
import type { InternalAccount } from './mysql-server.ts';

/** Inside the data folder, since it says something about that. mysqld reads no such file. */
const markName = 'binraft-account';
const saltBytes = 12;
/** Beside the data folder, as the password of `root` is. */
const passwordsName = 'former.passwords';
/** Secrets that are changed again before the server was started once: more are of no use. */
const passwordsMax = 4;

/**
 * Notes the password that the node's own account has on this data, as a salted digest: so that a
 * changed cluster secret is told from an account that somebody changed or dropped. The password is
 * derived from a secret and long: a fast digest will do.
 */
export async function writeAccountMark(dataDirectory: string, password: string): Promise<void> {
  if ((await readAccountMark(dataDirectory, password)) === 'same') return;
  const salt = randomBytes(saltBytes).toString('base64url');
  const text = `${salt} ${digestOf(salt, password).toString('base64url')}\n`;
  await replaceFile(join(dataDirectory, markName), text);
}

/** Whether this data was last used with this password; `unknown` where no version noted one. */
export async function readAccountMark(
  dataDirectory: string,
  password: string,
): Promise<'same' | 'another' | 'unknown'> {
  const text = await readFile(join(dataDirectory, markName), 'utf8').catch((thrown) => {
    if (codeOf(thrown) === 'ENOENT') return '';
    throw thrown;
  });
  const [salt = '', noted = ''] = text.trim().split(' ');
  const expected = Buffer.from(noted, 'base64url');
  const digest = digestOf(salt, password);
  // Cut short by a crash, it says nothing.
  if (expected.length !== digest.length) return 'unknown';
  return timingSafeEqual(expected, digest) ? 'same' : 'another';
}

/**
 * As `readAccountMark`. `former`: the account has a password that it had before the cluster secret
 * was changed, and may be given the one of now.
 */
export async function judgeAccount(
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

/** For a server whose next process has another password for the account. */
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
