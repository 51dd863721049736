import { hash } from 'node:crypto';
import { messageOf } from '../../base/errors.ts';
import { quoteName } from '../../base/quote-name.ts';
import { MySqlServerError } from '../server/errors.ts';
import { textOf } from '../server/server-facts.ts';
import type { SqlRow } from '../server/sql-session.ts';
import type { ObjectDigest } from './compare-protocol.ts';
import { canonicalDefinition, withUtf8mb3 } from './core/canonical-definition.ts';
import { comparableText, type ObjectKind } from './core/definition-text.ts';
import type { CanonicalDigests } from './core/match-definitions.ts';
import { allMentions, type Mentions, mentionTest } from './core/mentions.ts';
import { isWanted, type WantedName } from './core/wanted-names.ts';
import { readTableDetails, type TableDetail } from './table-details.ts';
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
 * session must have run `definitionSettingsSql`. `matchDefinitions` compares the digests.
 */
export async function readDefinitions(
  ask: SqlAsk,
  wanted: readonly WantedName[],
  mentions: Mentions = allMentions,
): Promise<readonly ObjectDigest[]> {
  const digests: ObjectDigest[] = [];
  const mysqlVersion = textOf((await ask('SELECT VERSION() AS version'))[0], 'version');
  const isMentioned = mentionTest(mentions);
  // An estimate may open the table, which is too much for those that are not compared.
  const rowsSql = mentions.words === null ? 'IFNULL(TABLE_ROWS, 0)' : '0';
  for (const row of await ask(objectsSql(rowsSql))) {
    const kind = textOf(row, 'kind') as ObjectKind;
    const object = { kind, schema: textOf(row, 'schema'), name: textOf(row, 'name') };
    if (!isWanted(wanted, object) || !isMentioned(`${object.schema}.${object.name}`)) continue;
    const found = await digestOf(kind, mysqlVersion, () => readDefinition(ask, object));
    if (found === null) continue;
    const rows = kind === 'table' ? { rows: Number(textOf(row, 'row_count')) } : {};
    digests.push({ ...object, ...found, ...rows });
  }
  const hasAccounts = wanted.length === 0 && mentions.hasAccounts;
  return hasAccounts ? [...digests, ...(await readAccounts(ask, mysqlVersion))] : digests;
}

interface Definition {
  /** The results of its `SHOW` statements. */
  readonly shown: readonly string[];
  readonly details: readonly TableDetail[];
}

async function readDefinition(
  ask: SqlAsk,
  object: Pick<ObjectDigest, 'kind' | 'name' | 'schema'>,
): Promise<Definition> {
  const { kind, schema, name } = object;
  if (kind === 'schema')
    return { shown: [await show(ask, kind, `CREATE DATABASE ${quoteName(schema)}`)], details: [] };
  const place = `${quoteName(schema)}.${quoteName(name)}`;
  const text = await show(ask, kind, `CREATE ${kind.toUpperCase()} ${place}`);
  const details = kind === 'table' ? await readTableDetails(ask, object, text) : [];
  return { shown: [text], details };
}

async function readAccounts(ask: SqlAsk, mysqlVersion: string): Promise<readonly ObjectDigest[]> {
  const digests: ObjectDigest[] = [];
  for (const row of await ask(accountsSql)) {
    const name = `${textOf(row, 'user')}@${textOf(row, 'host')}`;
    if (ownAccounts.has(name)) continue;
    const account = `${quoteName(textOf(row, 'user'))}@${quoteName(textOf(row, 'host'))}`;
    const found = await digestOf('account', mysqlVersion, async () => ({
      shown: [
        await show(ask, 'account', `CREATE USER ${account}`),
        await show(ask, 'account', `GRANTS FOR ${account}`),
      ],
      details: [],
    }));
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
  mysqlVersion: string,
  read: () => Promise<Definition>,
): Promise<Pick<ObjectDigest, 'canonical' | 'digest' | 'reason'> | null> {
  try {
    const { shown, details } = await read();
    return {
      digest: sha256(JSON.stringify([...shown, ...details.map(({ text }) => text)])),
      canonical: { ...canonicalDigests(kind, { shown, details }), mysqlVersion },
    };
  } catch (thrown) {
    const number = thrown instanceof MySqlServerError ? thrown.serverErrorNumber : null;
    if (number === null) throw thrown;
    if (goneErrors.has(number)) return null;
    if (kind !== 'view') return { digest: null, reason: messageOf(thrown) };
    const digest = sha256(`error ${number}`);
    return { digest, canonical: { text: digest, outline: digest, unprintable: '', mysqlVersion } };
  }
}

function canonicalDigests(
  kind: ObjectKind,
  { shown, details }: Definition,
): Omit<CanonicalDigests, 'mysqlVersion'> {
  const { text, outline, unprintable } = canonicalDefinition(kind, shown.join('\n'));
  const detailsOf = (wanted: TableDetail['kind']): readonly string[] =>
    details.filter((detail) => detail.kind === wanted).map((detail) => detail.text);
  const collations = detailsOf('collation').map(withUtf8mb3);
  // The ASCII characters of an expression are already in the text, in their canonical form.
  const outsideAscii = detailsOf('expression').flatMap((hex) =>
    (hex.match(/../g) ?? []).filter((byte) => byte >= '80'),
  );
  return {
    text: sha256(JSON.stringify([text, collations])),
    outline: sha256(JSON.stringify([outline, collations])),
    unprintable: sha256(JSON.stringify([unprintable, outsideAscii, detailsOf('members')])),
  };
}

function sha256(text: string): string {
  return hash('sha256', text, 'base64url');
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
