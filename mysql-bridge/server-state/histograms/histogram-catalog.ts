import { escapeId, escape as quote } from 'mysql2';
import { scaledDeadline } from '../../../base/deadline.ts';
import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { MySqlServerError } from '../../server/errors.ts';
import type { ColumnName, Sampling } from './histogram-statement.ts';

export interface Histogram extends ColumnName {
  /** When its server stored it. That tells two histograms of one column apart. */
  readonly version: string;
}

export interface HistogramRecord extends Histogram {
  readonly recordedMs: number;
  /** How many primaries have begun to load it, and have not finished. */
  readonly attempts: number;
}

/** A write waits for a quorum. */
const timeoutMs = scaledDeadline(30_000);
const samplingMsMax = 60 * 60_000;

const names = 'schema_name, table_name, column_name';
const version = `histogram->>'$."last-updated"' AS version`;
const dictionary = 'information_schema.COLUMN_STATISTICS';
const records = 'mysql.binraft_histograms';

const createRecordsSql = `CREATE TABLE IF NOT EXISTS ${records} (
  schema_name VARCHAR(64) NOT NULL,
  table_name VARCHAR(64) NOT NULL,
  column_name VARCHAR(64) NOT NULL,
  histogram JSON NOT NULL,
  recorded DATETIME(3) NOT NULL,
  attempts INT NOT NULL,
  PRIMARY KEY (${names})
) ENGINE=InnoDB ROW_FORMAT=DYNAMIC CHARSET=utf8mb4 COLLATE=utf8mb4_bin`;

/** The histograms in a primary's dictionary and their records, over a connection of their own. */
export class HistogramCatalog {
  readonly #connection: SqlConnection;
  #hasRecordsTable = false;
  #isAnalyzing = false;

  constructor(connection: SqlConnection) {
    this.#connection = connection;
  }

  /** Such a statement writes no binlog, so it is safe to kill. */
  get isAnalyzing(): boolean {
    return this.#isAnalyzing;
  }

  /** All of them, or that of one column. */
  async histograms(name?: ColumnName): Promise<readonly Histogram[]> {
    const rows = await this.#run(
      `SELECT schema_name AS schema_name, table_name AS table_name, column_name AS column_name,
       ${version} FROM ${dictionary} ${name ? where(name) : ''}`,
    );
    return rows.map(histogramOf);
  }

  /** Null if no primary has ever recorded a histogram. */
  async records(): Promise<readonly HistogramRecord[] | null> {
    try {
      const rows = await this.#run(
        `SELECT ${names}, ${version}, attempts, UNIX_TIMESTAMP(recorded) AS recorded
         FROM ${records}`,
      );
      this.#hasRecordsTable = true;
      return rows.map((row) => ({
        ...histogramOf(row),
        recordedMs: Number(textOf(row, 'recorded')) * 1000,
        attempts: Number(textOf(row, 'attempts')),
      }));
    } catch (thrown) {
      const isMissing =
        thrown instanceof MySqlServerError && thrown.serverErrorNumber === ErrorNumber.noSuchTable;
      if (!isMissing) throw thrown;
      this.#hasRecordsTable = false;
      return null;
    }
  }

  /** Whether this server has run or applied any `ANALYZE` since it started. */
  async hasAnalyzed(): Promise<boolean> {
    const [row] = await this.#run("SHOW GLOBAL STATUS LIKE 'Com_analyze'");
    return textOf(row, 'Value') !== '0';
  }

  /** Copies the dictionary's histogram into its record. */
  async record(name: ColumnName): Promise<void> {
    await this.#replace(`SELECT ${names}, histogram, NOW(3), 0 FROM ${dictionary} ${where(name)}`);
  }

  /** Writes a record without buckets, which makes `load` sample the table. */
  async recordSampling(name: ColumnName, { buckets, isAutomatic }: Sampling): Promise<void> {
    const json = { 'number-of-buckets-specified': buckets, 'auto-update': isAutomatic };
    const values = [name.schema, name.table, name.column, JSON.stringify(json)];
    await this.#replace(`VALUES (${quote(values)}, NOW(3), 0)`);
  }

  async forget(name: ColumnName): Promise<void> {
    await this.#run(`DELETE FROM ${records} ${where(name)}`);
  }

  /** Gives the dictionary the recorded histogram. Returns null, or why MySQL has refused it. */
  async load(name: ColumnName): Promise<string | null> {
    await this.#run(`UPDATE ${records} SET attempts = attempts + 1 ${where(name)}`);
    const [row] = await this.#run(
      `SELECT CAST(histogram AS CHAR) AS json, VERSION() LIKE '8.0.%' AS is_old
       FROM ${records} ${where(name)}`,
    );
    const json = textOf(row, 'json');
    const fields: Readonly<Record<string, unknown>> = JSON.parse(json);
    // MySQL 8.0 lacks USING DATA, or crashes on it if the column is a TEXT or a BLOB.
    const isCopied = 'buckets' in fields && textOf(row, 'is_old') === '0';
    if (isCopied && (await this.#analyze(name, 'UPDATE', `USING DATA ${quote(json)}`)) === null)
      return null;
    const buckets = Number(fields['number-of-buckets-specified']);
    const automatic = fields['auto-update'] === true ? '/*!80400 AUTO UPDATE */' : '';
    return await this.#analyze(name, 'UPDATE', `WITH ${buckets} BUCKETS ${automatic}`);
  }

  async drop(name: ColumnName): Promise<void> {
    await this.#analyze(name, 'DROP', '');
  }

  /** MySQL reports most refusals in the rows of its answer. */
  async #analyze(name: ColumnName, verb: string, options: string): Promise<string | null> {
    const [schema, table, column] = [name.schema, name.table, name.column].map((part) =>
      escapeId(part, true),
    );
    const sql = `ANALYZE LOCAL TABLE ${schema}.${table} ${verb} HISTOGRAM ON ${column} ${options}`;
    this.#isAnalyzing = true;
    try {
      const rows = await this.#connection.query(sql, { timeoutMs: samplingMsMax });
      const refusal = rows.find((row) => /^error$/i.test(textOf(row, 'Msg_type')));
      return refusal === undefined ? null : textOf(refusal, 'Msg_text');
    } catch (thrown) {
      const isRefused =
        thrown instanceof MySqlServerError && thrown.code === 'MYSQL_STATEMENT_FAILED';
      if (!isRefused) throw thrown;
      return thrown.message;
    } finally {
      this.#isAnalyzing = false;
    }
  }

  async #replace(source: string): Promise<void> {
    if (!this.#hasRecordsTable) await this.#run(createRecordsSql);
    this.#hasRecordsTable = true;
    await this.#run(`REPLACE INTO ${records} ${source}`);
  }

  #run(sql: string): Promise<readonly SqlRow[]> {
    return this.#connection.query(sql, { timeoutMs });
  }
}

function where({ schema, table, column }: ColumnName): string {
  return `WHERE schema_name = ${quote(schema)} AND table_name = ${quote(table)}
    AND column_name = ${quote(column)}`;
}

function histogramOf(row: SqlRow): Histogram {
  return {
    schema: textOf(row, 'schema_name'),
    table: textOf(row, 'table_name'),
    column: textOf(row, 'column_name'),
    version: textOf(row, 'version'),
  };
}
