import { hash } from 'node:crypto';
import { escape as quote } from 'mysql2/promise';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import { errorNumber } from '../scratch/sql-target.ts';
import type { OldAccount } from './core/accounts.ts';
import type { RunSql } from './move/sql.ts';
import { readRetainedHashes } from './retained-passwords.ts';

const accountTables = `'user', 'db', 'tables_priv', 'columns_priv', 'procs_priv', 'global_grants',
  'role_edges', 'default_roles'`;

/** The accounts and roles of a server, or only those with these names. `run` is one session. */
export async function readAccounts(
  run: RunSql,
  { isMariaDb, only }: { readonly isMariaDb?: boolean; readonly only?: ReadonlySet<string> },
): Promise<readonly OldAccount[]> {
  // A password hash is binary.
  if (!isMariaDb) await run('SET print_identified_with_as_hex = ON').catch(() => undefined);
  const rows = await run('SELECT User AS user, Host AS host FROM mysql.user');
  const retained = await readRetainedHashes(run);
  const accounts: OldAccount[] = [];
  for (const [user, host] of rows.map((row) => [String(row['user']), String(row['host'])])) {
    const name = `${user}@${host}`;
    if (only?.has(name) === false) continue;
    const isRole = isMariaDb && host === '';
    const quoted = isRole ? quote(user) : `${quote(user)}@${quote(host)}`;
    const definition = isRole ? [] : await run(`SHOW CREATE USER ${quoted}`).catch(unlessIgnored);
    if (definition === null) continue;
    accounts.push({
      name,
      definition: valuesOf(definition)[0] ?? '',
      grants: valuesOf(await run(`SHOW GRANTS FOR ${quoted}`)),
      retainedHash: retained.get(name),
    });
  }
  return accounts;
}

/**
 * Changes with any account but binraft's own, and takes few queries. It does not show whether the
 * `fenced` accounts are locked.
 */
export async function accountsFingerprint(
  run: RunSql,
  fenced: readonly string[] = [],
): Promise<string> {
  const tables = await run(
    `SELECT table_name AS name FROM information_schema.tables
     WHERE table_schema = 'mysql' AND table_name IN (${accountTables})`,
  );
  const ignored = new Set(fenced);
  const texts: string[] = [];
  for (const { name } of tables)
    for (const row of await run(`SELECT * FROM mysql.${name}`)) {
      if (/^binraft(?:-|$)/.test(String(row['User'] ?? row['USER'] ?? row['TO_USER']))) continue;
      const isFenced = ignored.has(`${row['User']}@${row['Host']}`);
      texts.push(JSON.stringify([name, isFenced ? { ...row, account_locked: null } : row]));
    }
  return hash('sha256', texts.sort().join('\n'), 'base64');
}

/** A server ignores a row of `mysql.user` that lacks a plugin or a valid hash. */
function unlessIgnored(thrown: Error): null {
  if (errorNumber(thrown.cause) !== ErrorNumber.accountOperationFailed) throw thrown;
  return null;
}

function valuesOf(rows: Awaited<ReturnType<RunSql>>): readonly string[] {
  return rows.flatMap((row) => Object.values(row).map(String).slice(0, 1));
}
