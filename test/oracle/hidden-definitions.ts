import type { Connection, RowDataPacket } from 'mysql2/promise';
import { linesOf, readCells } from './cells.ts';
import { database } from './statement.ts';

// information_schema rounds the default of a FLOAT to six digits, and shows `?` for each four-byte
// character of an ENUM or SET. A temporary table with the same columns shows what is stored. Even a
// read-only server allows one, and none is logged.

const probe = `${database}.oracle_probe`;

export interface HiddenDefinitions {
  readonly defaults: readonly string[];
  readonly members: readonly string[];
}

/** `columns` have `name`, `extra`, `type` as in `enum`, and `definition` as in `enum('a')`. */
export async function readHiddenDefinitions(
  root: Connection,
  table: string,
  columns: readonly RowDataPacket[],
): Promise<HiddenDefinitions> {
  const probed = columns.filter(
    ({ type, extra }) =>
      /^(?:float|enum|set)$/.test(type) && !/DEFAULT_GENERATED|auto_increment/.test(extra),
  );
  if (probed.length === 0) return { defaults: [], members: [] };
  const list = probed.map(({ name }, at) => `${root.escapeId(name)} AS c${at}`);
  return await readProbe(root, `${list} FROM ${database}.${root.escapeId(table)}`, probed);
}

/** The members of the types that functions without parameters return. */
export async function readReturnedMembers(root: Connection): Promise<readonly string[]> {
  const [functions] = await root.query<RowDataPacket[]>(
    `SELECT routine_name AS name, CONVERT(data_type USING ascii) AS type,
       CONVERT(dtd_identifier USING utf8mb4) AS definition
     FROM information_schema.routines r
     WHERE routine_schema = '${database}' AND data_type IN ('enum', 'set') AND NOT EXISTS (
       SELECT 1 FROM information_schema.parameters p WHERE p.specific_schema = r.routine_schema
         AND p.specific_name = r.specific_name AND ordinal_position > 0)
     ORDER BY 1`,
  );
  if (functions.length === 0) return [];
  const list = functions.map(({ name }, at) => `${database}.${root.escapeId(name)}() AS c${at}`);
  return (await readProbe(root, list.join(), functions)).members;
}

async function readProbe(
  root: Connection,
  selection: string,
  columns: readonly RowDataPacket[],
): Promise<HiddenDefinitions> {
  const shown = columns.map(({ type }, at) => (type === 'float' ? `c${at} * 1e0` : `HEX(c${at})`));
  const read = async (rows: readonly string[]): Promise<readonly string[]> => {
    await root.query(`DELETE FROM ${probe}`);
    await root.query(`INSERT INTO ${probe} VALUES ${rows.map((row) => `(${row})`)}`);
    return linesOf(await readCells(root, `SELECT n, ${shown} FROM ${probe}`));
  };
  const memberCount = Math.max(...columns.map(({ definition }) => definition.split("','").length));
  const members = Array.from({ length: memberCount }, (_, at) =>
    [at + 1, ...columns.map(({ type }) => (type === 'set' ? `1 << ${at}` : at + 1))].join(),
  );
  await root.query("SET @mode_before_probe = @@sql_mode, sql_mode = ''");
  try {
    await root.query(`CREATE TEMPORARY TABLE ${probe} SELECT 0 AS n, ${selection} LIMIT 0`);
    return { defaults: await read(['']), members: await read(members) };
  } finally {
    await root.query(`DROP TEMPORARY TABLE IF EXISTS ${probe}`);
    await root.query('SET sql_mode = @mode_before_probe');
  }
}
