import { escape as quote } from 'mysql2';
import { z } from 'zod';
import { ddlTokensOfText } from '../formats/sql/statement-tokens.ts';
import type { SqlRow } from '../server/connection/sql-session.ts';
import { textOf } from '../server/control/server-facts.ts';
import type { AccountRights, ReadRight, UserAtHost } from './consumer-access.ts';

// The single facts in the grant tables that let an account read. The leader notes in the log which
// of them a statement has added, and the change stream reads nothing from before that statement.

type AskServer = (sql: string) => Promise<readonly SqlRow[]>;

const restrictionsSchema = z.array(
  z.object({ Database: z.string(), Privileges: z.array(z.string()) }),
);
/** No statement in the log changes that option. Uptime is rounded down, so this is never early. */
const mandatorySinceSql = `SELECT GREATEST(UNIX_TIMESTAMP() + 1 - s.VARIABLE_VALUE,
    IFNULL(UNIX_TIMESTAMP(v.SET_TIME), 0)) AS since
  FROM performance_schema.global_status s, performance_schema.variables_info v
  WHERE s.VARIABLE_NAME = 'Uptime' AND v.VARIABLE_NAME = 'mandatory_roles'`;

export function holderOf([user, host]: ReadRight): UserAtHost {
  return { user, host };
}

/** Host names ignore case. */
export function holderKey({ user, host }: UserAtHost): string {
  return `${user}@${host.toLowerCase()}`;
}

/** Asks one question, which reads only the grant tables. `holders` must not be empty. */
export async function readRights(
  ask: AskServer,
  holders: readonly UserAtHost[],
): Promise<readonly ReadRight[]> {
  const names = holders.map(({ user, host }) => `(${quote(user)}, ${quote(host)})`).join(', ');
  const part = (values: string, rest: string, holder = 'User, Host'): string =>
    `SELECT CAST(JSON_ARRAY(${holder}, ${values}) AS CHAR) AS fact
      FROM mysql.${rest} (${holder}) IN (${names})`;
  const parts = [
    part("'account', User_attributes->>'$.Restrictions', ''", 'user WHERE'),
    part("'select', '', ''", "user WHERE Select_priv = 'Y' AND"),
    part("'select', Db, ''", "db WHERE Select_priv = 'Y' AND"),
    part("'select', Db, Table_name", "tables_priv WHERE FIND_IN_SET('Select', Table_priv) AND"),
    part("'role', FROM_USER, FROM_HOST", 'role_edges WHERE', 'TO_USER, TO_HOST'),
  ];
  const rows = await ask(parts.join(' UNION ALL '));
  return rows.flatMap((row) => withRestrictions(JSON.parse(textOf(row, 'fact'))));
}

function withRestrictions(right: ReadRight): readonly ReadRight[] {
  const [user, host, kind, json] = right;
  if (kind !== 'account') return [right];
  const restricted = restrictionsSchema
    .parse(JSON.parse(json || '[]'))
    .filter(({ Privileges }) => Privileges.includes('SELECT'))
    .map(({ Database }): ReadRight => [user, host, 'restricted', Database, '']);
  return [[user, host, kind, '', ''], ...restricted];
}

/** `roles` are the active ones, and `mandatoryRoles` is the value of that option. */
export async function readAccountRights(
  ask: AskServer,
  { user, host, roles }: UserAtHost & { readonly roles: readonly UserAtHost[] },
  mandatoryRoles: string,
): Promise<AccountRights> {
  const listed = new Set(ddlTokensOfText(mandatoryRoles).map(({ name }) => name));
  const mandatory = roles.filter((role) => listed.has(role.user));
  const known = new Set<string>();
  let rights: readonly ReadRight[] = [];
  for (let holders = [{ user, host }, ...mandatory]; holders.length > 0;) {
    for (const holder of holders) known.add(holderKey(holder));
    const found = await readRights(ask, holders);
    rights = [...rights, ...found];
    holders = found
      .flatMap(([, , kind, first, second]) =>
        kind === 'role' ? { user: first, host: second } : [],
      )
      .filter((role) => !known.has(holderKey(role)));
  }
  const [row] = mandatory.length === 0 ? [{ since: 0 }] : await ask(mandatorySinceSql);
  const sinceMs = Number(row?.['since'] ?? Number.MAX_SAFE_INTEGER) * 1000;
  return { account: { user, host }, rights, mandatory: { roles: mandatory, sinceMs } };
}
