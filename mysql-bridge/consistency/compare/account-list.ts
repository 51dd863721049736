import { isAmongSql, usersConditionSql } from '../../server/accounts/users-condition.ts';
import { textOf } from '../../server/control/server-facts.ts';
import type { AccountMentions } from './core/account-mentions.ts';
import type { SqlAsk } from './table-shape.ts';

/** Each server creates these accounts itself, with its own passwords, so they are not compared. */
const ownAccounts: ReadonlySet<string> = new Set([
  'binraft@localhost',
  'binraft@127.0.0.1',
  'mysql.infoschema@localhost',
  'mysql.session@localhost',
  'mysql.sys@localhost',
  'root@localhost',
]);

/** The rows by which one account refers to another, or to a routine. */
const references = [
  { table: 'role_edges', holder: 'TO_USER', granted: 'FROM_USER' },
  { table: 'default_roles', holder: 'USER', granted: 'DEFAULT_ROLE_USER' },
  { table: 'proxies_priv', holder: 'User', granted: 'Proxied_user' },
  { table: 'procs_priv', holder: 'User', granted: 'Routine_name' },
] as const;

/** The accounts of a server that are compared: the mentioned ones, or else all. */
export async function listAccounts(
  ask: SqlAsk,
  mentions?: AccountMentions,
): Promise<readonly { readonly user: string; readonly host: string }[]> {
  const users = mentions && (await mentionedUsers(ask, mentions));
  const condition = users === undefined ? 'TRUE' : await usersConditionSql(ask, users);
  const rows = await ask(`SELECT User AS user, Host AS host FROM mysql.user WHERE ${condition}`);
  return rows
    .map((row) => ({ user: textOf(row, 'user'), host: textOf(row, 'host') }))
    .filter(({ user, host }) => !ownAccounts.has(`${user}@${host}`));
}

/** Undefined if they cannot be told. */
async function mentionedUsers(
  ask: SqlAsk,
  { users, granted }: AccountMentions,
): Promise<readonly string[] | undefined> {
  const holders = await holdersOf(ask, granted);
  // MySQL stores a name outside ASCII wrongly in `procs_priv`, and keeps the right one in memory.
  return holders.some((user) => /[\u0080-\uffff]/.test(user)) ? undefined : [...users, ...holders];
}

async function holdersOf(ask: SqlAsk, names: readonly string[]): Promise<readonly string[]> {
  if (names.length === 0) return [];
  const selects = references.map(
    ({ table, holder, granted }) =>
      `SELECT ${holder} AS user FROM mysql.${table} WHERE ${isAmongSql(granted, names)}`,
  );
  return (await ask(selects.join(' UNION '))).map((row) => textOf(row, 'user'));
}
