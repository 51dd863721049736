import { quoteName } from '../../../base/quote-name.ts';
import { isTableSql, type TableName, tableSql } from '../../formats/sql/table-sql.ts';
import { textOf } from '../../server/control/server-facts.ts';
import type { SqlAsk } from './table-shape.ts';

// The parts of a table's definition that no SHOW statement and no view of `information_schema`
// prints exactly: the digits of a FLOAT default after the sixth, and four-byte characters in the
// members of an ENUM or SET.

const probe = 'mysql.binraft_members';

/** `shown` is the text of `SHOW CREATE TABLE`. It uses a temporary table. */
export async function readExactValues(
  ask: SqlAsk,
  table: TableName,
  shown: string,
): Promise<readonly string[]> {
  if (!/` (?:float\b|(?:enum|set)\(.*\?)/.test(shown)) return [];
  const columns = await ask(`
    SELECT COLUMN_NAME AS name, COLUMN_TYPE AS type, DATA_TYPE AS kind
    FROM information_schema.COLUMNS WHERE ${isTableSql(table)} AND (
      DATA_TYPE = 'float' AND COLUMN_DEFAULT <> '0' AND EXTRA NOT LIKE '%DEFAULT_GENERATED%'
      OR DATA_TYPE IN ('enum', 'set') AND COLUMN_TYPE LIKE '%?%')
    ORDER BY ORDINAL_POSITION`);
  const values: string[] = [];
  for (const column of columns) {
    const name = quoteName(textOf(column, 'name'));
    if (textOf(column, 'kind') === 'float') values.push(await floatDefault(ask, table, name));
    else values.push(await members(ask, table, name, textOf(column, 'type')));
  }
  return values;
}

/** The number of members in a `COLUMN_TYPE`. */
export function memberCount(type: string): number {
  return type.match(/'(?:[^']|'')*'/g)?.length ?? 0;
}

/** `DEFAULT()` of a NOT NULL column needs a row of the table, or a count of an empty one. */
async function floatDefault(ask: SqlAsk, table: TableName, column: string): Promise<string> {
  const [value, from] = [`DEFAULT(t.${column}) * 1e0`, `${tableSql(table)} AS t`];
  const queries = [
    `SELECT ${value} AS exact FROM (SELECT 1) AS one LEFT JOIN ${from} ON FALSE`,
    `SELECT ${value} AS exact FROM ${from} LIMIT 1`,
    `SELECT (SELECT ${value}) AS exact, COUNT(*) FROM ${from}`,
  ];
  for (const sql of queries) {
    const exact = textOf((await ask(sql))[0], 'exact');
    if (exact !== '') return String(Number(exact));
  }
  return '';
}

/** Stores the number of each member in a copy of the column, and reads its bytes. */
async function members(
  ask: SqlAsk,
  table: TableName,
  column: string,
  type: string,
): Promise<string> {
  const numbers = Array.from({ length: memberCount(type) }, (_, at) =>
    type.startsWith('set') ? 1n << BigInt(at) : at + 1,
  );
  await ask(`DROP TEMPORARY TABLE IF EXISTS ${probe}`);
  await ask(`CREATE TEMPORARY TABLE ${probe} ENGINE = InnoDB
    SELECT ${column} AS value FROM ${tableSql(table)} LIMIT 0`);
  await ask(`INSERT INTO ${probe} (value) VALUES (${numbers.join('), (')})`);
  const rows = await ask(`SELECT HEX(value) AS bytes FROM ${probe} ORDER BY value + 0`);
  await ask(`DROP TEMPORARY TABLE ${probe}`);
  return rows.map((row) => textOf(row, 'bytes')).join();
}
