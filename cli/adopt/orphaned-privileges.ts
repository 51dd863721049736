import { splitAccount } from '../../base/account-name.ts';
import { grantTables } from '../../mysql-bridge/formats/sql/grant-tables.ts';
import type { OldAccount } from '../import/core/accounts.ts';
import type { FindingList } from '../import/core/findings.ts';
import type { RunSql } from '../import/move/sql.ts';

// `DELETE FROM mysql.user` leaves an account's rows in the other grant tables, and DROP USER does
// not see the rows that MySQL ignores. A new account of that name would get those privileges.

/** Names the owners of rows in the grant tables that are not among the server's accounts. */
export async function noteOrphanedPrivileges(
  run: RunSql,
  accounts: readonly OldAccount[],
  findings: FindingList,
): Promise<void> {
  const keyOf = (name: string): string => {
    const { user, host } = splitAccount(name);
    return `${user}@${host.toLowerCase()}`;
  };
  const known = new Set(accounts.map(({ name }) => keyOf(name)));
  for (const [table, owner] of [...grantTables, grantedRoles])
    for (const { name } of await run(`SELECT DISTINCT ${owner} AS name FROM mysql.${table}`))
      if (!known.has(keyOf(String(name))))
        findings.note(
          `privileges of ${String(name).replace(/^@/, "''@")}`,
          'left out, because the source has no valid account of that name; if other accounts rely on them, grant those their own',
        );
}

const grantedRoles = ['role_edges', "CONCAT(FROM_USER, '@', FROM_HOST)"] as const;

/** Empties the grant tables, apart from the rows of these accounts and without their roles. */
export async function keepOnlyAccounts(run: RunSql, kept: readonly string[]): Promise<void> {
  const names = kept.map((name) => `'${name}'`).join();
  const hasRoles = /^(?:role_edges|default_roles)$/;
  for (const [table, owner] of grantTables)
    await run(
      `DELETE FROM mysql.${table} WHERE ${hasRoles.test(table) || `CAST(${owner} AS BINARY) NOT IN (${names})`}`,
    );
  await run('FLUSH PRIVILEGES');
}
