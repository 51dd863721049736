import { quoteName } from '../../../base/quote-name.ts';
import { isTableSql, type TableName, tableSql } from '../../formats/sql/table-sql.ts';
import { readMembers } from '../../server/control/column-members.ts';
import { textOf } from '../../server/control/server-facts.ts';
import type { SqlAsk } from './table-shape.ts';

// The parts of a table's definition that no SHOW statement and no view of `information_schema`
// prints exactly: the digits of a FLOAT default after the sixth, and four-byte characters in the
// members of an ENUM or SET.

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
    const [name, type] = [textOf(column, 'name'), textOf(column, 'type')];
    if (textOf(column, 'kind') === 'float')
      values.push(await floatDefault(ask, table, quoteName(name)));
    else values.push((await readMembers(ask, table, { name, type })).join());
  }
  return values;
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
