import { accountsFor } from '../../formats/protocol/account-hosts.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';

/** Every account, and whether it may flush or manage accounts, itself, by a role or as a proxy. */
const accountsSql = `
  WITH RECURSIVE allowed (user, host) AS (
    SELECT User, Host FROM mysql.user WHERE 'Y' IN (Reload_priv, Create_user_priv)
    UNION SELECT USER, HOST FROM mysql.global_grants WHERE PRIV = 'FLUSH_OPTIMIZER_COSTS'
    UNION SELECT TO_USER, TO_HOST FROM allowed
      JOIN mysql.role_edges ON FROM_USER = allowed.user AND FROM_HOST = allowed.host
    UNION SELECT proxy.User, proxy.Host FROM allowed JOIN mysql.proxies_priv AS proxy
      ON Proxied_user = allowed.user AND Proxied_host = allowed.host
  )
  SELECT User AS user, Host AS host, (User, Host) IN (SELECT * FROM allowed) AS is_allowed
  FROM mysql.user`;

/** The Performance Schema shows how a session logged in, but not which account it got. */
export interface RequestSender {
  readonly user: string;
  readonly address: string;
}

/** Reads the grants, and returns a test of whether a session may make requests to the node. */
export async function readAllowedSenders(
  query: (sql: string) => Promise<readonly SqlRow[]>,
): Promise<(sender: RequestSender) => boolean> {
  const accounts = (await query(accountsSql)).map((row) => ({
    user: String(row['user']),
    host: String(row['host']),
    isAllowed: Number(row['is_allowed']) === 1,
  }));
  const [server] = await query('SELECT @@GLOBAL.mandatory_roles AS roles');
  const rolesOfAll = String(server?.['roles'])
    .split(',')
    .map((role) => role.trim().replaceAll(/[`'"]/g, ''))
    .flatMap((role) => (role === '' ? [] : [role, `${role}@%`]));
  const allowed = accounts.filter(({ isAllowed }) => isAllowed);
  if (allowed.some(({ user, host }) => rolesOfAll.includes(`${user}@${host}`))) return () => true;
  const names = new Set(allowed.map(({ user }) => user));
  return (sender) => {
    const possible = names.has(sender.user) || names.has('') ? accountsFor(accounts, sender) : [];
    return possible.length > 0 && possible.every(({ isAllowed }) => isAllowed);
  };
}
