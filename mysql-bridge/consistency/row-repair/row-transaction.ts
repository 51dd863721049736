import { scaledDeadline } from '../../../base/deadline.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { copySettingsSql } from '../../formats/rows/exact-values.ts';
import { grantSchema } from '../../formats/sql/grant-tables.ts';
import {
  deleteRangeSql,
  hashSql,
  isTableSql,
  nameOf,
  planTable,
  type RowRange,
  type TableName,
  type TablePlan,
  tableSql,
  textSql,
} from '../../formats/sql/table-sql.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import { textOf } from '../../server/control/server-facts.ts';
import type { RowPage } from '../compare/compare-protocol.ts';
import { compareFaultOf } from '../compare/compare-session.ts';
import { insertSql, readPage } from '../compare/row-pages.ts';
import { checksumOf } from '../compare/table-checksum.ts';
import { readTableShape, type SqlAsk } from '../compare/table-shape.ts';
import { CompareError } from '../repair/compare-error.ts';
import { SavedRows } from './saved-rows.ts';

/** The one transaction in which a repair changes a replica. It has no GTID, and is in no binlog. */
export interface RowTransaction {
  /** Grows with each statement. */
  readonly progress: number;
  /** Refuses unless the server has executed exactly `gtids`, and SQL can repair these tables. */
  begin(request: { readonly gtids: string; readonly tables: readonly TableName[] }): Promise<void>;
  /** Saves the rows of a range, deletes them, and returns their number. */
  delete(table: TableName, range: RowRange): Promise<number>;
  insert(table: TableName, page: RowPage): Promise<void>;
  checksum(table: TableName, range: RowRange): Promise<string>;
  /** Makes the saved rows durable. */
  prepare(): Promise<void>;
  /** Refuses if the server may have applied anything since `begin`. */
  commit(): Promise<void>;
  /** Rolls back what is not committed. Never rejects. */
  close(): Promise<void>;
}

export interface SqlRowTransactionParts {
  connect(): SqlConnection;
  /** Whether the server has been fed nothing since it joined the primary's view. */
  isPinned(): boolean;
  /** Where the deleted rows are saved. */
  readonly savedRowsPath: string;
}

const timeoutMs = scaledDeadline(60_000);
const killTimeoutMs = scaledDeadline(2000);
const reloadSql = 'FLUSH LOCAL PRIVILEGES';
const deletedRowsMax = 10_000;
/** For the SQL text of the deleted rows, and again for that of the inserted ones. */
const textMiBMax = 512;

const openingSql: readonly string[] = [
  'SET SESSION sql_log_bin = OFF',
  `${copySettingsSql}, lc_time_names = 'en_US', unique_checks = ON, lock_wait_timeout = 5,
    innodb_lock_wait_timeout = 5, autocommit = OFF`,
  '/*!80030 SET SESSION show_gipk_in_create_table_and_information_schema = ON */',
  'START TRANSACTION',
];

export class SqlRowTransaction implements RowTransaction {
  readonly #parts: SqlRowTransactionParts;
  readonly #connection: SqlConnection;
  readonly #saved: SavedRows;
  readonly #plans = new Map<string, TablePlan>();
  readonly #lengths = { deleted: 0, inserted: 0 };
  #threadId: number | null = null;
  #gtids = new GtidSet();
  #progress = 0;
  /** Grant tables may have changed, and the server has not read them again. */
  #isReloadDue = false;

  constructor(parts: SqlRowTransactionParts) {
    this.#parts = parts;
    this.#connection = parts.connect();
    this.#saved = new SavedRows(parts.savedRowsPath);
  }

  get progress(): number {
    return this.#progress;
  }

  async begin({ gtids, tables }: Parameters<RowTransaction['begin']>[0]): Promise<void> {
    this.#gtids = GtidSet.parse(gtids);
    await this.#connection.open({ timeoutMs });
    this.#threadId = this.#connection.threadId;
    for (const sql of openingSql) await this.#ask(sql);
    await this.#expectSameGtids();
    for (const table of tables) {
      const shape = await readTableShape(this.#ask, table);
      if (shape === null) throw new CompareError('moment', `${nameOf(table)} does not exist`);
      const obstacle = await obstacleOf(this.#ask, table);
      if (obstacle !== null) throw new CompareError('never', `${nameOf(table)} has ${obstacle}`);
      this.#plans.set(tableSql(table), planTable(shape));
    }
  }

  async delete(table: TableName, range: RowRange): Promise<number> {
    const plan = this.#planOf(table);
    let count = 0;
    for (;;) {
      const page = await readPage(this.#ask, plan, { range, offset: count });
      if (page.rows.length === 0) break;
      await this.#saved.add(this.#counted('deleted', insertSql(table, page)));
      count += page.rows.length;
    }
    // The last statement reaches the end of the range, and so locks all its gaps.
    for (let left = count; left >= 0; left -= deletedRowsMax)
      await this.#ask(`${deleteRangeSql(plan, range)} LIMIT ${deletedRowsMax}`);
    return count;
  }

  async insert(table: TableName, page: RowPage): Promise<void> {
    await this.#ask(this.#counted('inserted', insertSql(this.#planOf(table), page)));
  }

  async checksum(table: TableName, range: RowRange): Promise<string> {
    return checksumOf((await this.#ask(hashSql(this.#planOf(table), range)))[0]).text;
  }

  async prepare(): Promise<void> {
    await this.#saved.keep();
  }

  /** Whatever the applier gets after this check waits for the locks of the transaction. */
  async commit(): Promise<void> {
    await this.#expectSameGtids();
    this.#isReloadDue = this.#plans.values().some(({ schema }) => schema === grantSchema);
    await this.#ask('COMMIT');
    if (this.#isReloadDue) await this.#ask(reloadSql);
    this.#isReloadDue = false;
  }

  async close(): Promise<void> {
    const { threadId } = this.#connection;
    this.#connection.close();
    // MySQL would finish a running statement first. This fails if the session has ended already.
    if (threadId !== null) await this.#tryElsewhere(`KILL ${threadId}`);
    if (this.#isReloadDue) await this.#tryElsewhere(reloadSql);
    await this.#saved.close();
  }

  async #tryElsewhere(sql: string): Promise<void> {
    const other = this.#parts.connect();
    await other.query(sql, { timeoutMs: killTimeoutMs }).catch(() => undefined);
    other.close();
  }

  /** A connection that was lost would be opened again, with its binlog on. */
  readonly #ask: SqlAsk = async (sql) => {
    if (this.#threadId === null || this.#connection.threadId !== this.#threadId)
      throw new CompareError('moment', 'the connection to its server was lost');
    try {
      return await this.#connection.query(sql, { timeoutMs });
    } catch (thrown) {
      throw compareFaultOf(thrown);
    } finally {
      this.#progress += 1;
    }
  };

  async #expectSameGtids(): Promise<void> {
    const [row] = await this.#ask('SELECT @@GLOBAL.gtid_executed AS executed');
    const executed = GtidSet.parse(textOf(row, 'executed').replaceAll(/\s/g, ''));
    if (executed.equals(this.#gtids) && this.#parts.isPinned()) return;
    throw new CompareError('moment', 'its server has applied more of the log during the repair');
  }

  #planOf(table: TableName): TablePlan {
    const plan = this.#plans.get(tableSql(table));
    if (plan !== undefined) return plan;
    throw new CompareError('moment', `${nameOf(table)} is not part of the repair`);
  }

  #counted(kind: 'deleted' | 'inserted', sql: string): string {
    this.#lengths[kind] += sql.length;
    if (this.#lengths[kind] <= textMiBMax * 2 ** 20) return sql;
    throw new CompareError('never', `the rows to replace take more than ${textMiBMax} MiB as SQL`);
  }
}

/** Finds a feature of the table whose side effects the row checksums would not show. */
async function obstacleOf(ask: SqlAsk, table: TableName): Promise<string | null> {
  const triggers = await ask(`SELECT 1 FROM information_schema.TRIGGERS
    WHERE EVENT_OBJECT_SCHEMA = ${textSql(table.schema)}
      AND EVENT_OBJECT_TABLE = ${textSql(table.name)} AND EVENT_MANIPULATION <> 'UPDATE'`);
  if (triggers.length > 0) return 'a trigger on INSERT or DELETE';
  // The entries of such an index may depend on the settings of the session that wrote them.
  const indexes = await ask(`SELECT 1 FROM information_schema.STATISTICS
    WHERE ${isTableSql(table)} AND (COLUMN_NAME IS NULL OR COLUMN_NAME IN (
      SELECT COLUMN_NAME FROM information_schema.COLUMNS
      WHERE ${isTableSql(table)} AND EXTRA LIKE '%VIRTUAL GENERATED%'))`);
  return indexes.length > 0 ? 'an index on an expression or a virtual column' : null;
}
