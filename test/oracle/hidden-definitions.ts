import type { Connection } from 'mysql2/promise';
import type { Table } from './catalog.ts';
import { linesOf, readCells } from './cells.ts';
import { database } from './statement.ts';

// information_schema rounds the default of a FLOAT to six digits, and shows `?` for each four-byte
// character of an ENUM or SET.

const probe = `${database}.oracle_probe`;

export async function readFloatDefaults(
  root: Connection,
  table: Table,
): Promise<readonly string[]> {
  const from = `${database}.${root.escapeId(table.name)} t`;
  const lines: string[] = [];
  for (const { name, type, hasConstantDefault } of table.columns) {
    if (!type.startsWith('float') || !hasConstantDefault) continue;
    const value = `DEFAULT(t.${root.escapeId(name)}) * 1e0`;
    // Without a row, DEFAULT() of a NOT NULL column works only in a subquery beside an aggregate.
    const [ofRow] = await readCells(root, `SELECT ${value} FROM ${from} LIMIT 1`);
    const [cells = []] = ofRow
      ? [ofRow]
      : await readCells(root, `SELECT (SELECT ${value}), COUNT(*) FROM ${from}`);
    lines.push(`${name} ${cells[0]}`);
  }
  return lines;
}

/**
 * Stores the default and each member in a temporary table with the same columns. Even a read-only
 * server allows one, and none is logged.
 */
export async function readMembers(root: Connection, table: Table): Promise<readonly string[]> {
  const columns = table.columns.filter(({ type }) => /^(?:enum|set)\(/.test(type));
  if (columns.length === 0) return [];
  const count = Math.max(...columns.map(({ type }) => type.split("','").length));
  const rows = Array.from({ length: count }, (_, at) => [
    at + 1,
    ...columns.map(({ type }) => (type.startsWith('set') ? `1 << ${at}` : at + 1)),
  ]);
  const defaults = [0, ...columns.map((one) => (one.hasConstantDefault ? 'DEFAULT' : 'NULL'))];
  const list = columns.map(({ name }, at) => `${root.escapeId(name)} AS c${at}`);
  const from = `${database}.${root.escapeId(table.name)}`;
  await root.query("SET @mode_before_probe = @@sql_mode, sql_mode = ''");
  try {
    await root.query(`CREATE TEMPORARY TABLE ${probe} SELECT 0 AS n, ${list} FROM ${from} LIMIT 0`);
    await root.query(`INSERT INTO ${probe} VALUES (${[defaults, ...rows].join('), (')})`);
    const shown = columns.map((_, at) => `HEX(c${at})`);
    return linesOf(await readCells(root, `SELECT n, ${shown} FROM ${probe}`));
  } finally {
    await root.query(`DROP TEMPORARY TABLE IF EXISTS ${probe}`);
    await root.query('SET sql_mode = @mode_before_probe');
  }
}
