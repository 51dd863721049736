import { hash } from 'node:crypto';
import { latin1 } from '../../base/bytes.ts';
import type { Account } from '../../mysql-bridge/formats/protocol/account-hosts.ts';
import { isHashOf, isNativeHashOf } from '../../mysql-bridge/server/accounts/stored-password.ts';
import type { LoginSecret } from '../core/login/password-capture.ts';

/** A check is slow on purpose, and all sessions of a pool need the same one. */
const checks = new Map<string, Promise<boolean>>();
const checksMax = 1000;

/** Whether the secret is the account's current or retained password. MySQL is not asked. */
export async function isValidSecret(
  secret: LoginSecret,
  { storedPassword, retainedPassword }: Account,
): Promise<boolean> {
  if (await matches(secret, storedPassword)) return true;
  return retainedPassword !== '' && (await matches(secret, retainedPassword));
}

async function matches({ password, nativeHash }: LoginSecret, stored: string): Promise<boolean> {
  if (nativeHash !== undefined) return isNativeHashOf(stored, latin1(nativeHash));
  const key = hash('sha256', JSON.stringify([stored, password]));
  const check = checks.get(key) ?? isHashOf(stored, latin1(password));
  if (checks.size === checksMax) checks.clear();
  checks.set(key, check);
  return await check;
}
