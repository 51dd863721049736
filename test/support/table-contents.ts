import { type Connection, escapeId, type RowDataPacket } from 'mysql2/promise';

/**
 * The sorted rows of every table, by `schema.table`. This shares no code with the product's
 * checksums, and the binary protocol carries every bit of a FLOAT. It sets the session to UTC.
 */
export async function tableContents(
  connection: Connection,
  schemas: readonly string[],
): Promise<Readonly<Record<string, readonly string[]>>> {
  // A cluster hides generated primary keys by default.
  await connection.query(
    "SET time_zone = '+00:00' /*!80030 , show_gipk_in_create_table_and_information_schema = ON */",
  );
  const [columns] = await connection.query<RowDataPacket[]>(
    `SELECT table_schema AS owner, table_name AS name, column_name AS field, data_type AS type
     FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
     WHERE table_type = 'BASE TABLE' AND table_schema IN (?) ORDER BY ordinal_position`,
    [schemas],
  );
  const tables = Map.groupBy(columns, ({ owner, name }) => `${owner}.${name}`);
  const contents: Record<string, readonly string[]> = {};
  for (const [label, own] of tables) {
    const values = own.map(({ field, type }) => {
      const name = escapeId(field, true);
      return /^(?:float|double|json)$/.test(type) ? name : `CAST(${name} AS BINARY)`;
    });
    const table = `${escapeId(own[0]?.['owner'], true)}.${escapeId(own[0]?.['name'], true)}`;
    const sql = `SELECT ${values.join(', ')} FROM ${table}`;
    const [rows] = await connection.execute<RowDataPacket[][]>({ sql, rowsAsArray: true });
    contents[label] = rows.map((row) => JSON.stringify(row.map(printable))).sort();
  }
  return contents;
}

function printable(value: unknown): unknown {
  return Buffer.isBuffer(value) ? value.toString('latin1') : value;
}
