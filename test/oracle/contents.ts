import type { Connection } from 'mysql2/promise';
import { type Column, readCatalog, showGeneratedKeys, type Table } from './catalog.ts';
import { isDataError, linesOf, readCells } from './cells.ts';
import { readFloatDefaults, readMembers } from './hidden-definitions.ts';
import { readLookups } from './index-lookups.ts';
import { database } from './statement.ts';

// Reads what a server holds, over a direct connection. It shares no code with `binraft check`, so
// that a blind spot there is none here.

export interface Section {
  /** Groups finds, such as `columns` or `enum values`. */
  readonly topic: string;
  /** Tells sections of the same topic apart, such as `t.vote`. */
  readonly subject: string;
  readonly lines: readonly string[];
}

/** Ordered from cause to effect: definitions come before the rows that depend on them. */
export type Contents = readonly Section[];

export interface Mismatch {
  readonly topic: string;
  readonly subject: string;
  /** The lines that only the left side has, and those that only the right side has. */
  readonly left: readonly string[];
  readonly right: readonly string[];
}

export const lookupTopic = 'index lookups';

/** True for the accounts that cases create, given the column with the user name. */
export const isCaseAccount = (column: string): string =>
  `${column} NOT IN ('root', 'app', 'administrator', 'binraft', 'builder')
   AND ${column} NOT LIKE 'mysql.%' AND ${column} NOT LIKE 'binraft-%'`;

const described = (columns: string, view: string, schema: string): string =>
  `SELECT ${columns} FROM information_schema.${view} WHERE ${schema} = '${database}'`;

const granted = (columns: string, table: string, user = 'user'): string =>
  `SELECT ${columns} FROM mysql.${table} WHERE ${isCaseAccount(user)}`;

const context = 'definer, sql_mode, character_set_client, collation_connection, database_collation';

/**
 * After `CREATE TABLE … SELECT`, information_schema lists no default for such a column on the
 * server that ran the statement, although the default works. `readBlobDefaults` reads it instead.
 */
const isBlob = "data_type LIKE '%text' OR data_type LIKE '%blob'";

const definitionQueries: Readonly<Record<string, string>> = {
  database: described('default_collation_name', 'schemata', 'schema_name'),
  tables: described(
    'table_name, table_type, engine, row_format, table_collation, create_options, table_comment',
    'tables',
    'table_schema',
  ),
  columns: described(
    `table_name, RANK() OVER (PARTITION BY table_name ORDER BY ordinal_position), column_name,
     column_type, collation_name, is_nullable, IF(${isBlob}, NULL, column_default),
     extra, generation_expression, column_comment, srs_id`,
    'columns',
    'table_schema',
  ),
  indexes: described(
    `table_name, index_name, seq_in_index, column_name, expression, non_unique, sub_part,
     collation, index_type, is_visible`,
    'statistics',
    'table_schema',
  ),
  checks: described('constraint_name, check_clause', 'check_constraints', 'constraint_schema'),
  'foreign keys': described(
    'table_name, constraint_name, referenced_table_name, update_rule, delete_rule',
    'referential_constraints',
    'constraint_schema',
  ),
  partitions: described(
    'table_name, partition_name, partition_method, partition_expression',
    'partitions',
    'table_schema',
  ),
  views: described('table_name, view_definition, definer, security_type', 'views', 'table_schema'),
  triggers: described(
    `trigger_name, event_object_table, action_timing, action_order, action_statement, ${context}`,
    'triggers',
    'trigger_schema',
  ),
  routines: described(
    `routine_name, dtd_identifier, routine_definition, routine_comment, ${context}`,
    'routines',
    'routine_schema',
  ),
  // Without the status, which MySQL itself changes on a replica.
  events: described(
    `event_name, event_definition, on_completion, event_comment, ${context}`,
    'events',
    'event_schema',
  ),
  // No event of a case is ever due, so its first run is its next. That time is compared in UTC.
  'event schedules': described(
    `event_name, time_zone, CONVERT_TZ(IFNULL(execute_at, starts), time_zone, '+00:00'),
     interval_value, interval_field, ends`,
    'events',
    'event_schema',
  ),
  accounts: granted(
    `user, host, plugin, account_locked, password_expired, password_lifetime, max_user_connections,
     ssl_type, x509_issuer, x509_subject, JSON_REMOVE(user_attributes, '$.additional_password')`,
    'user',
  ),
  'database grants': granted('*', 'db'),
  'table grants': granted('user, host, db, table_name, table_priv, column_priv', 'tables_priv'),
  'column grants': granted('user, host, db, table_name, column_name, column_priv', 'columns_priv'),
  roles: granted('*', 'role_edges', 'to_user'),
  'default roles': granted('*', 'default_roles'),
  // Salted, so equal only among the nodes of a cluster.
  passwords: granted(
    "user, host, authentication_string, user_attributes -> '$.additional_password'",
    'user',
  ),
};

export async function readContents(root: Connection): Promise<Contents> {
  await root.query(
    `SET character_set_results = utf8mb4, time_zone = '+00:00' ${showGeneratedKeys}`,
  );
  const catalog = await readCatalog(root);
  // DAYNAME and MONTHNAME in a virtual column keep the locale of the session that opened the table.
  if (catalog.flatMap((table) => table.columns).some(({ expression }) => /name\(/.test(expression)))
    await root.query('FLUSH LOCAL TABLES');
  // Values arrive as they are stored, without conversion to another character set.
  await root.query('SET character_set_results = NULL');
  const sections: Section[] = [];
  for (const [topic, sql] of Object.entries(definitionQueries)) {
    // Whether a stored expression quotes its names depends on the session that defined it.
    const lines = linesOf(await readCells(root, sql)).map((line) => line.replaceAll('`', ''));
    sections.push({ topic, subject: '', lines });
  }
  for (const table of catalog) {
    const { name: subject } = table;
    const defaults = [
      ...(await readFloatDefaults(root, table)),
      ...(await readBlobDefaults(root, subject)),
    ];
    sections.push(
      { topic: 'members', subject, lines: await readMembers(root, table) },
      { topic: 'defaults', subject, lines: defaults },
      ...(await readTable(root, table)),
    );
  }
  // These come last, because a damaged index excuses them, and must not hide another difference.
  for (const table of catalog)
    sections.push({
      topic: lookupTopic,
      subject: table.name,
      lines: await readLookups(root, table),
    });
  return sections;
}

async function readBlobDefaults(root: Connection, table: string): Promise<readonly string[]> {
  const [[, shown = ''] = []] = await readCells(
    root,
    `SHOW CREATE TABLE ${database}.${root.escapeId(table)}`,
  );
  // A cell is JSON text, in which a line ends with the two characters `\n`.
  const found = shown.matchAll(/` \w*(?:text|blob) [^`]*?DEFAULT (\(.*?\)),?(?: COMMENT|\\n)/g);
  return [...found].map(([, text = '']) => text);
}

/** Each column by itself, which names the type at fault, and then whole rows. */
async function readTable(
  root: Connection,
  { name: table, columns }: Table,
): Promise<readonly Section[]> {
  // A FLOAT is printed with six digits, unless it is widened first.
  const list = columns.map(
    ({ name, type }) => root.escapeId(name) + (type.startsWith('float') ? ' * 1e0' : ''),
  );
  const select = `SELECT ${list} FROM ${database}.${root.escapeId(table)} USE INDEX ()`;
  const rows = await readCells(root, select).catch(rowsOfDataError);
  const byColumn = columns.map((column, position) => ({
    topic: `${kindOf(column)} values`,
    subject: `${table}.${column.name}`,
    lines: rows.map((cells) => cells[position] ?? '').sort(),
  }));
  return [...byColumn, { topic: 'rows', subject: table, lines: linesOf(rows) }];
}

function kindOf({ type, isAutoIncrement, isGenerated, isVirtual }: Column): string {
  if (isGenerated) return isVirtual ? 'VIRTUAL GENERATED' : 'STORED GENERATED';
  return isAutoIncrement ? 'auto_increment' : type.replace(/\W.*/s, '');
}

function rowsOfDataError(thrown: unknown): readonly string[][] {
  if (!isDataError(thrown)) throw thrown;
  return [[`error ${(thrown as Record<string, unknown>)['errno']}`]];
}

export function firstMismatch(left: Contents, right: Contents): Mismatch | null {
  // Sections correspond by position, because equal `columns` sections imply equal lists.
  for (const [position, { topic, subject, lines }] of left.entries()) {
    const others = right[position]?.lines ?? [];
    const only = { left: surplus(lines, others), right: surplus(others, lines) };
    if (only.left.length + only.right.length > 0) return { topic, subject, ...only };
  }
  return null;
}

/** The lines that remain after each of the others has cancelled one equal line. */
function surplus(lines: readonly string[], others: readonly string[]): readonly string[] {
  const unmatched = Map.groupBy(others, (line) => line);
  return lines.filter((line) => unmatched.get(line)?.pop() === undefined);
}
