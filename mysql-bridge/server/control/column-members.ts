import { quoteName } from '../../../base/quote-name.ts';
import { type TableName, tableSql } from '../../formats/sql/table-sql.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { textOf } from './server-facts.ts';

const probe = 'mysql.binraft_members';

/** The number of members in a `COLUMN_TYPE`. */
export function memberCount(type: string): number {
  return type.match(/'(?:[^']|'')*'/g)?.length ?? 0;
}

/**
 * The members of an ENUM or SET column in hexadecimal, by its `COLUMN_TYPE`. Every SHOW and
 * every view prints a four-byte character in them as `?`. So this stores the number of each member
 * in a temporary copy of the column, and reads the result.
 */
export async function readMembers(
  ask: (sql: string) => Promise<readonly SqlRow[]>,
  table: TableName,
  { name, type }: { readonly name: string; readonly type: string },
): Promise<readonly string[]> {
  const numbers = Array.from({ length: memberCount(type) }, (_, at) =>
    type.startsWith('set') ? 1n << BigInt(at) : at + 1,
  );
  await ask(`DROP TEMPORARY TABLE IF EXISTS ${probe}`);
  await ask(`CREATE TEMPORARY TABLE ${probe} ENGINE = InnoDB
    SELECT ${quoteName(name)} AS value FROM ${tableSql(table)} LIMIT 0`);
  await ask(`INSERT INTO ${probe} (value) VALUES (${numbers.join('), (')})`);
  const rows = await ask(
    `SELECT HEX(value) AS bytes FROM ${probe} ORDER BY CAST(value AS UNSIGNED)`,
  );
  await ask(`DROP TEMPORARY TABLE ${probe}`);
  return rows.map((row) => textOf(row, 'bytes'));
}
