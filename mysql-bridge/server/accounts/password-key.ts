import { createPrivateKey } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { SqlConnection } from '../connection/sql-connection.ts';
import { textOf } from '../control/server-facts.ts';

/** The private RSA key with which the server receives passwords, as PEM; null if it has none. */
export async function readPasswordKey(
  connection: SqlConnection,
  options: { readonly timeoutMs: number },
): Promise<string | null> {
  const sql = 'SELECT @@datadir AS directory, @@caching_sha2_password_private_key_path AS file';
  const [row] = await connection.query(sql, options);
  const file = textOf(row, 'file');
  if (file === '') return null;
  try {
    const pem = await readFile(resolve(textOf(row, 'directory'), file), 'utf8');
    return createPrivateKey(pem).asymmetricKeyType === 'rsa' ? pem : null;
  } catch {
    return null;
  }
}
