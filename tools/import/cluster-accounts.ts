import type { ClusterSession } from './cluster-session.ts';
import { type ClusterAccounts, grantablePrivileges } from './core/accounts.ts';

/** The accounts of the cluster, and those among them that may be definers. */
export interface OwnersAndAccounts extends ClusterAccounts {
  /** The accounts without SYSTEM_USER. The administrator cannot name any other as a definer. */
  readonly owners: ReadonlySet<string>;
}

/** `ours` are the accounts that an unfinished import created. They count as absent. */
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
