import { splitAccount } from '../../../base/account-name.ts';
import { accountsFor } from '../../formats/protocol/account-hosts.ts';
import { usersConditionSql } from '../../server/accounts/users-condition.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';

/** Whether each of some accounts may flush or manage accounts, itself, by a role or as a proxy. */
function accountsSql(condition: string): string {
  return `
  WITH RECURSIVE held (user, host, as_user, as_host) AS (
    SELECT User, Host, User, Host FROM mysql.user WHERE ${condition}
    UNION SELECT held.user, held.host, FROM_USER, FROM_HOST FROM held
      JOIN mysql.role_edges ON TO_USER = as_user AND TO_HOST = as_host
    UNION SELECT held.user, held.host, Proxied_user, Proxied_host FROM held
      JOIN mysql.proxies_priv AS proxy ON proxy.User = as_user AND proxy.Host = as_host
  )
  SELECT held.user, held.host, MAX(
    EXISTS (SELECT 1 FROM mysql.user AS own WHERE own.User = as_user AND own.Host = as_host
      AND 'Y' IN (Reload_priv, Create_user_priv))
    OR EXISTS (SELECT 1 FROM mysql.global_grants AS own WHERE own.USER = as_user
      AND own.HOST = as_host AND PRIV = 'FLUSH_OPTIMIZER_COSTS')) AS is_allowed
  FROM held GROUP BY held.user, held.host`;
}

/** The Performance Schema shows how a session logged in, but not which account it got. */
export interface RequestSender {
  readonly user: string;
  readonly address: string;
}

/**
 * Reads the grants of these users, and returns a test of whether a session of one of them may make
 * requests to the node.
 */
export async function readAllowedSenders(
  query: (sql: string) => Promise<readonly SqlRow[]>,
  users: readonly string[],
): Promise<(sender: RequestSender) => boolean> {
  const [server] = await query('SELECT @@GLOBAL.mandatory_roles AS roles, @@version AS version');
  const rolesOfAll = String(server?.['roles'])
    .split(',')
    .map((role) => role.trim().replaceAll(/[`'"]/g, ''))
    .flatMap((role) => (role === '' ? [] : [role, `${role}@%`]));
  const roleUsers = rolesOfAll.map((role) => splitAccount(role).user);
  const condition = await usersConditionSql(query, [...users, '', ...roleUsers]);
  const accounts = (await query(accountsSql(condition))).map((row) => ({
    user: String(row['user']),
    host: String(row['host']),
    isAllowed: Number(row['is_allowed']) === 1,
  }));
  const allowed = accounts.filter(({ isAllowed }) => isAllowed);
  if (allowed.some(({ user, host }) => rolesOfAll.includes(`${user}@${host}`))) return () => true;
  const names = new Set(allowed.map(({ user }) => user));
  const isMysql8 = String(server?.['version']).startsWith('8.');
  return (sender) => {
    if (!users.includes(sender.user)) return false;
    const possible =
      names.has(sender.user) || names.has('') ? accountsFor(accounts, sender, isMysql8) : [];
    return possible.length > 0 && possible.every(({ isAllowed }) => isAllowed);
  };
}
