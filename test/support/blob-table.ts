import type { Connection } from 'mysql2/promise';

// A table of a chosen size, whose rows do not compress.

/** Four such rows fill a page of 16 KiB. */
const bodySql = `CONCAT(${Array(4).fill('RANDOM_BYTES(930)').join(', ')})`;
const rowsPerMebibyte = 256;

/** Creates the table, and fills it with one transaction for each MiB. */
export async function fillTable(app: Connection, table: string, mebibytes: number): Promise<void> {
  await app.query(`CREATE TABLE ${table} (id INT PRIMARY KEY, body VARBINARY(4000))`);
  for (let part = 0; part < mebibytes; part += 1) {
    const first = part * rowsPerMebibyte;
    const rows = Array.from({ length: rowsPerMebibyte }, (_, at) => `(${first + at}, ${bodySql})`);
    await app.query(`INSERT INTO ${table} VALUES ${rows.join(', ')}`);
  }
}

/** Gives new content to the rows of one MiB of the table; `part` counts from zero. */
export async function rewriteMebibyte(app: Connection, table: string, part: number): Promise<void> {
  const first = part * rowsPerMebibyte;
  await app.query(
    `UPDATE ${table} SET body = ${bodySql} WHERE id >= ${first} AND id < ${first + rowsPerMebibyte}`,
  );
}
