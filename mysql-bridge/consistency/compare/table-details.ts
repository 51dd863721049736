import { quoteName } from '../../../base/quote-name.ts';
import { isTableSql, type TableName } from '../../formats/sql/table-sql.ts';
import { memberCount } from '../../server/control/column-members.ts';
import { textOf } from '../../server/control/server-facts.ts';
import type { SqlAsk } from './table-shape.ts';

export interface TableDetail {
  /** Expressions and members are hexadecimal. A default counts as an expression. */
  readonly kind: 'collation' | 'expression' | 'members';
  readonly text: string;
}

/**
 * The parts of a table's definition that `SHOW CREATE TABLE` (whose text is `shown`) does not tell
 * reliably: the collation of each column, and characters outside utf8mb3, which it prints as `?`.
 */
export async function readTableDetails(
  ask: SqlAsk,
  table: TableName,
  shown: string,
): Promise<readonly TableDetail[]> {
  const columns = await ask(`
    SELECT COLUMN_NAME AS name, COLUMN_TYPE AS type, COLLATION_NAME AS collation_name,
      HEX(GENERATION_EXPRESSION) AS expression, HEX(COLUMN_DEFAULT) AS default_value
    FROM information_schema.COLUMNS WHERE ${isTableSql(table)} ORDER BY ORDINAL_POSITION`);
  const details = columns.map(
    (column): TableDetail => ({ kind: 'collation', text: textOf(column, 'collation_name') }),
  );
  if (!shown.includes('?')) return details;
  for (const column of columns) {
    // The data dictionary keeps every byte of an expression.
    details.push({ kind: 'expression', text: textOf(column, 'expression') });
    // After CREATE TABLE … SELECT, the primary alone lists no default for a TEXT or BLOB column,
    // although the default works. So a default counts only where the text leaves a doubt.
    if (!isShownWhole(shown, textOf(column, 'name')))
      details.push({ kind: 'expression', text: textOf(column, 'default_value') });
    const type = textOf(column, 'type');
    if (!type.includes('?')) continue;
    const members = await ask(membersSql(table, textOf(column, 'name'), type));
    details.push({
      kind: 'members',
      text: members.map((member) => textOf(member, 'bytes')).join(),
    });
  }
  const checks = await ask(`
    SELECT HEX(CHECK_CLAUSE) AS clause
    FROM information_schema.TABLE_CONSTRAINTS
      JOIN information_schema.CHECK_CONSTRAINTS USING (CONSTRAINT_SCHEMA, CONSTRAINT_NAME)
    WHERE ${isTableSql(table)} AND CONSTRAINT_TYPE = 'CHECK' ORDER BY CONSTRAINT_NAME`);
  for (const check of checks) details.push({ kind: 'expression', text: textOf(check, 'clause') });
  return details;
}

/** Whether the column has a line of its own in the definition, without any `?`. */
function isShownWhole(shown: string, column: string): boolean {
  const lines = shown.split('\n').filter((line) => line.startsWith(`  ${quoteName(column)} `));
  return lines.length === 1 && !lines.some((line) => line.includes('?'));
}

/**
 * Lists the real members of an ENUM or SET column without reading or writing a row. A recursive
 * query takes its column types from its first part, so each number that the second part stores in
 * `member_value` becomes the member with that number. MySQL 8 returns only the numbers.
 */
function membersSql({ schema, name }: TableName, column: string, type: string): string {
  const count = memberCount(type);
  const next = type.startsWith('set') ? '1 << n' : 'n + 1';
  return `
    WITH RECURSIVE members (n, member_value) AS (
      SELECT 0, t.${quoteName(column)}
        FROM (SELECT 1) one LEFT JOIN ${quoteName(schema)}.${quoteName(name)} t ON FALSE
      UNION ALL SELECT n + 1, ${next} FROM members WHERE n < ${count})
    SELECT /*+ SET_VAR(cte_max_recursion_depth = ${count + 1}) */ HEX(member_value) AS bytes
    FROM members WHERE n > 0 ORDER BY n`;
}
