import type { Connection, RowDataPacket } from 'mysql2/promise';

// A table whose pages are all hot. Its rows are padded with empty CHAR columns, which fill InnoDB's
// pages but not the binlog, so that a cluster loads it quickly.

const rowsPerMebibyte = 64 * 7;
const padding = Array.from({ length: 8 }, (_, at) => `pad${at} CHAR(255) NOT NULL DEFAULT ''`);
const rowsPerInsert = 4 * rowsPerMebibyte;
const rowsPerRead = 100;

export class HotTable {
  readonly rows: number;
  readonly #name: string;

  constructor(name: string, mebibytes: number) {
    this.#name = name;
    this.rows = mebibytes * rowsPerMebibyte;
  }

  async create(session: Connection): Promise<void> {
    await session.query(
      `CREATE TABLE ${this.#name} (id INT PRIMARY KEY, stock INT NOT NULL DEFAULT 1, ${padding}) CHARSET latin1`,
    );
    for (let first = 0; first < this.rows; first += rowsPerInsert) {
      const length = Math.min(rowsPerInsert, this.rows - first);
      const values = Array.from({ length }, (_, at) => `(${first + at})`);
      await session.query(`INSERT INTO ${this.#name} (id) VALUES ${values}`);
    }
  }

  /** Brings all pages into the cache of this session's server. */
  async scan(session: Connection): Promise<void> {
    await session.query(`SELECT SUM(stock) FROM ${this.#name}`);
  }

  /** Reads random rows. Half of all lookups go to a quarter of the table. */
  async read(session: Connection, kind: 'text' | 'prepared'): Promise<void> {
    const ids = Array.from({ length: rowsPerRead }, () =>
      Math.floor(this.rows * Math.random() ** 2),
    );
    const sql = `SELECT SUM(stock) FROM ${this.#name} WHERE id IN (${ids.map(() => '?')})`;
    await (kind === 'prepared' ? session.execute(sql, ids) : session.query(sql, ids));
  }
}

/** The data in the buffer pool of this session's server. */
export async function cachedMebibytes(session: Connection): Promise<number> {
  const sql = "SHOW GLOBAL STATUS LIKE 'Innodb_buffer_pool_bytes_data'";
  const [[row]] = await session.query<RowDataPacket[]>(sql);
  return Number(row?.['Value']) / 1024 ** 2;
}
