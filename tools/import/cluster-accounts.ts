import type { ClusterSession } from './cluster-session.ts';
import { type ClusterAccounts, grantablePrivileges } from './core/accounts.ts';

/** Besides, who may own what is imported. */
export interface OwnersAndAccounts extends ClusterAccounts {
  /** Accounts without SYSTEM_USER: for others an administrator may define nothing. */
  readonly owners: ReadonlySet<string>;
}

/** `ours`: accounts that an interrupted import made, which count as not there. */
export async function readClusterAccounts(
  session: ClusterSession,
  ours: readonly string[],
): Promise<OwnersAndAccounts> {
  const accounts = await session.run(
    `SELECT CONCAT(User, '@', Host) AS name, EXISTS (SELECT 1 FROM mysql.global_grants g
       WHERE g.USER = u.User AND g.HOST = u.Host AND g.PRIV = 'SYSTEM_USER') AS is_system
     FROM mysql.user u`,
  );
  const grants = await session.run('SHOW GRANTS');
  const plugins = await session.run(
    "SELECT plugin_name AS name FROM information_schema.plugins WHERE plugin_type = 'AUTHENTICATION' AND plugin_status = 'ACTIVE'",
  );
  const names = accounts.map(({ name }) => String(name));
  const owners = accounts.filter(({ is_system: isSystem }) => Number(isSystem) === 0);
  return {
    existing: new Set(names.filter((name) => !ours.includes(name))),
    owners: new Set(owners.map(({ name }) => String(name))),
    grantable: grantablePrivileges(grants.flatMap((row) => Object.values(row).map(String))),
    plugins: new Set(plugins.map(({ name }) => String(name))),
  };
}
