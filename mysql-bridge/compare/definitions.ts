import { createHash } from 'node:crypto';
import { messageOf } from '../../base/errors.ts';
import { quoteName } from '../../base/quote-name.ts';
import { MySqlServerError } from '../server/errors.ts';
import { textOf } from '../server/server-facts.ts';
import type { SqlRow } from '../server/sql-session.ts';
import type { ObjectDigest } from './compare-protocol.ts';
import { comparableText, type ObjectKind } from './core/definition-text.ts';
import { allMentions, type Mentions, mentionTest } from './core/mentions.ts';
import { isWanted, type WantedName } from './core/wanted-names.ts';
import { readTableDetails } from './table-details.ts';
import type { SqlAsk } from './table-shape.ts';

const ownSchemas = "('mysql', 'information_schema', 'performance_schema', 'sys')";

/** Lists everything that is compared, except accounts. `rows` is the estimate for a table. */
const objectsSql = (rows: string): string => `
  SELECT 'schema' AS kind, SCHEMA_NAME AS \`schema\`, '' AS name, 0 AS row_count
    FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT IN ${ownSchemas}
  UNION ALL SELECT IF(TABLE_TYPE = 'VIEW', 'view', 'table'), TABLE_SCHEMA, TABLE_NAME, ${rows}
    FROM information_schema.TABLES WHERE TABLE_SCHEMA NOT IN ${ownSchemas}
  UNION ALL SELECT LOWER(ROUTINE_TYPE), ROUTINE_SCHEMA, ROUTINE_NAME, 0
    FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA NOT IN ${ownSchemas}
  UNION ALL SELECT 'trigger', TRIGGER_SCHEMA, TRIGGER_NAME, 0
    FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA NOT IN ${ownSchemas}
  UNION ALL SELECT 'event', EVENT_SCHEMA, EVENT_NAME, 0
    FROM information_schema.EVENTS WHERE EVENT_SCHEMA NOT IN ${ownSchemas}`;

const accountsSql = 'SELECT User AS user, Host AS host FROM mysql.user';

/** Every server makes these for itself, with a password of its own. */
const ownAccounts: ReadonlySet<string> = new Set([
  'binraft@localhost',
  'binraft@127.0.0.1',
  'mysql.infoschema@localhost',
  'mysql.session@localhost',
  'mysql.sys@localhost',
  'root@localhost',
]);

/** Session settings that make the text of a definition the same on every server. */
export const definitionSettingsSql = `SET SESSION sql_mode = '', time_zone = '+00:00',
  sql_select_limit = DEFAULT, sql_quote_show_create = ON, print_identified_with_as_hex = ON`;

/**
 * A digest of each definition on a server as it is now; accounts too if everything is wanted. The
 * session must have run `definitionSettingsSql`. Digests are comparable within one MySQL version.
 */
export async function readDefinitions(
  ask: SqlAsk,
  wanted: readonly WantedName[],
  mentions: Mentions = allMentions,
): Promise<readonly ObjectDigest[]> {
  const digests: ObjectDigest[] = [];
  const isMentioned = mentionTest(mentions);
  // An estimate may open the table, which is too much for those that are not compared.
  const rowsSql = mentions.words === null ? 'IFNULL(TABLE_ROWS, 0)' : '0';
  for (const row of await ask(objectsSql(rowsSql))) {
    const kind = textOf(row, 'kind') as ObjectKind;
    const object = { kind, schema: textOf(row, 'schema'), name: textOf(row, 'name') };
    if (!isWanted(wanted, object) || !isMentioned(`${object.schema}.${object.name}`)) continue;
    const found = await digestOf(kind, () => definitionTexts(ask, object));
    if (found === null) continue;
    const rows = kind === 'table' ? { rows: Number(textOf(row, 'row_count')) } : {};
    digests.push({ ...object, ...found, ...rows });
  }
  const hasAccounts = wanted.length === 0 && mentions.hasAccounts;
  return hasAccounts ? [...digests, ...(await readAccounts(ask))] : digests;
}

async function definitionTexts(
  ask: SqlAsk,
  object: Pick<ObjectDigest, 'kind' | 'name' | 'schema'>,
): Promise<readonly string[]> {
  const { kind, schema, name } = object;
  if (kind === 'schema') return [await show(ask, kind, `CREATE DATABASE ${quoteName(schema)}`)];
  const place = `${quoteName(schema)}.${quoteName(name)}`;
  const text = await show(ask, kind, `CREATE ${kind.toUpperCase()} ${place}`);
  return kind === 'table' ? [text, ...(await readTableDetails(ask, object, text))] : [text];
}

async function readAccounts(ask: SqlAsk): Promise<readonly ObjectDigest[]> {
  const digests: ObjectDigest[] = [];
  for (const row of await ask(accountsSql)) {
    const name = `${textOf(row, 'user')}@${textOf(row, 'host')}`;
    if (ownAccounts.has(name)) continue;
    const account = `${quoteName(textOf(row, 'user'))}@${quoteName(textOf(row, 'host'))}`;
    const found = await digestOf('account', async () => [
      await show(ask, 'account', `CREATE USER ${account}`),
      await show(ask, 'account', `GRANTS FOR ${account}`),
    ]);
    if (found !== null) digests.push({ kind: 'account', schema: '', name, ...found });
  }
  return digests;
}

/** No such schema, table, routine, trigger, event, account: gone since the list was read. */
const goneErrors: ReadonlySet<number> = new Set([1049, 1146, 1305, 1360, 1539, 1141, 1396, 3162]);

/**
 * Null when the object is gone. The error of a view, such as one whose table is gone, counts as its
 * definition: it must be the same everywhere.
 */
async function digestOf(
  kind: ObjectKind,
  read: () => Promise<readonly string[]>,
): Promise<{ readonly digest: string | null; readonly reason?: string } | null> {
  const hash = createHash('sha256');
  try {
    hash.update(JSON.stringify(await read()));
  } catch (thrown) {
    const number = thrown instanceof MySqlServerError ? thrown.serverErrorNumber : null;
    if (number === null) throw thrown;
    if (goneErrors.has(number)) return null;
    if (kind !== 'view') return { digest: null, reason: messageOf(thrown) };
    hash.update(`error ${number}`);
  }
  return { digest: hash.digest('base64url') };
}

async function show(ask: SqlAsk, kind: ObjectKind, what: string): Promise<string> {
  const rows = await ask(`SHOW ${what}`);
  return comparableText(kind, rows.map(definitionOf).join('\n'));
}

/** All columns except a trigger's creation time, and the one SQL mode that is not replicated. */
function definitionOf(row: SqlRow): string {
  const modes = (text: string): string[] =>
    text.split(',').filter((mode) => mode !== 'NO_DIR_IN_CREATE');
  return Object.keys(row)
    .filter((column) => column !== 'Created')
    .map((column) => (column === 'sql_mode' ? modes(textOf(row, column)) : textOf(row, column)))
    .join('\n');
}
