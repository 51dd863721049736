import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { GtidSet } from '../binlog/gtid-set.ts';
import { MySqlServerError } from '../server/errors.ts';
import { textOf } from '../server/server-facts.ts';
import type { SqlConnection } from '../server/sql-connection.ts';
import type { SqlRow } from '../server/sql-session.ts';
import {
  type CompareAnswers,
  type ComparedTable,
  CompareError,
  type ObjectDigest,
} from './compare-protocol.ts';
import type { Mentions } from './core/mentions.ts';
import {
  hashSql,
  type Key,
  nextKeySql,
  planTable,
  type RowRange,
  type TablePlan,
  UnknownTypeError,
} from './core/table-sql.ts';
import type { WantedName } from './core/wanted-names.ts';
import { definitionSettingsSql, readDefinitions } from './definitions.ts';
import { checksumOf, type TableChecksum } from './table-checksum.ts';
import { readTableShape, type SqlAsk, withoutColumns } from './table-shape.ts';

const timeoutMs = scaledDeadline(10_000);
const definitionTimeoutMs = scaledDeadline(30_000);
/** The longest that one statement may read, and the undo log be kept for it. */
const readMsMax = scaledDeadline(20_000);
/**
 * How long a statement of ours may stand in the way of a change of its table before it is asked
 * after.
 */
const giveWayMs = 300;
const packetBytesMin = 1024 * 1024;

/** What the answers depend on is the same on every server, whatever anybody has set. */
const settings: readonly string[] = [
  definitionSettingsSql,
  `SET SESSION lc_time_names = 'en_US', transaction_isolation = 'REPEATABLE-READ', autocommit = ON,
    lock_wait_timeout = 1, max_execution_time = ${readMsMax}, sql_big_selects = ON`,
];
/** Keys that MySQL made itself are hidden otherwise. Since 8.0.30. */
const showGeneratedKeys = 'SET SESSION show_gipk_in_create_table_and_information_schema = ON';
const unknownVariable = 1193;

const tooLong = 3024;
const interrupted = 1317;
/**
 * Definition changed, unknown column, no such table, no such index, lock, deadlock, no such
 * savepoint (a lost connection).
 */
const passingErrors: ReadonlySet<number> = new Set([1412, 1054, 1146, 1176, 1205, 1213, 1305]);

/** One comparison as it is on one server: a consistent view, and definitions as they are now. */
export class CompareSession {
  readonly #clock: Clock;
  readonly #view: SqlConnection;
  readonly #facts: SqlConnection;
  #plans = new Map<string, TablePlan>();
  /**
   * The server's numbers for both connections. One that was lost is made again, without its view
   * and its settings.
   */
  #threads = '';

  constructor(connect: () => SqlConnection, clock: Clock) {
    this.#clock = clock;
    this.#view = connect();
    this.#facts = connect();
  }

  async open(): Promise<void> {
    for (const connection of [this.#view, this.#facts]) {
      for (const sql of settings) await this.#ask(connection, sql);
      await connection.query(showGeneratedKeys, { timeoutMs }).catch((thrown: unknown) => {
        const isOld =
          thrown instanceof MySqlServerError && thrown.serverErrorNumber === unknownVariable;
        if (!isOld) throw faultOf(thrown);
      });
    }
    this.#threads = this.#threadsNow();
    const [row] = await this.#ask(this.#facts, 'SELECT @@max_allowed_packet AS bytes');
    if (Number(textOf(row, 'bytes')) >= packetBytesMin) return;
    throw new CompareError('never', `max_allowed_packet is below ${packetBytesMin} bytes`);
  }

  async executed(): Promise<GtidSet> {
    const sql = 'SELECT @@GLOBAL.gtid_executed AS executed';
    const [row] = await this.#ask(this.#facts, sql);
    return GtidSet.parse(textOf(row, 'executed').replaceAll(/\s/g, ''));
  }

  /** False at the timeout. */
  async waitForExecuted(gtids: GtidSet, waitMs: number): Promise<boolean> {
    if (gtids.isEmpty) return true;
    const [row] = await this.#facts
      .query('SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ?) AS is_late', {
        values: [gtids.toString(), waitMs / 1000],
        timeoutMs: waitMs + timeoutMs,
      })
      .catch((thrown: unknown) => {
        throw faultOf(thrown);
      });
    return textOf(row, 'is_late') === '0';
  }

  /** A view of what is committed in the engine at this moment; an earlier one ends. */
  async openView(): Promise<void> {
    this.#plans = new Map();
    await this.#ask(this.#view, 'START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY');
  }

  async definitions(
    wanted: readonly WantedName[],
    mentions?: Mentions,
  ): Promise<readonly ObjectDigest[]> {
    try {
      const objects = await readDefinitions(
        (sql) => this.#facts.query(sql, { timeoutMs: definitionTimeoutMs }),
        wanted,
        mentions,
      );
      this.#expectSameThreads();
      return objects;
    } catch (thrown) {
      throw faultOf(thrown);
    }
  }

  async nextKey(
    table: ComparedTable,
    from: Key | null,
    rows: number,
  ): Promise<CompareAnswers['nextKey']> {
    return await this.#reading(async () => {
      const plan = await this.#planOf(table);
      if (plan.index === null) return { key: null, columns: [], keyTypes: '' };
      const columns = plan.keyColumns.map(({ column }) => column.name);
      const keyTypes = JSON.stringify(plan.keyColumns);
      const [row] = await this.#read(nextKeySql(plan, from, rows));
      if (row === undefined) return { key: null, columns, keyTypes };
      const key = columns.map((_, place) => ({
        raw: textOf(row, `k${place}`),
        shown: textOf(row, `s${place}`),
      }));
      return { key, columns, keyTypes };
    });
  }

  async hash(table: ComparedTable, range: RowRange): Promise<TableChecksum> {
    return await this.#reading(async () => {
      const plan = await this.#planOf(table);
      const [row] = await this.#read(hashSql(plan, range)).catch((thrown: unknown) => {
        const number = thrown instanceof MySqlServerError ? thrown.serverErrorNumber : null;
        if (number !== tooLong || plan.index !== null) throw thrown;
        const message = `it has no key to divide it by, and reading it whole takes over ${readMsMax / 1000} s`;
        throw new CompareError('never', message, { cause: thrown });
      });
      return checksumOf(row);
    });
  }

  close(): void {
    this.#view.close();
    this.#facts.close();
  }

  /**
   * The lock on a table's definition is given back behind each question, as `mysqldump` does it: a
   * change of the table waits for one range at most, and so do those who wait behind that change.
   */
  async #reading<Answer>(read: () => Promise<Answer>): Promise<Answer> {
    try {
      await this.#read('SAVEPOINT binraft_compare');
      try {
        const answer = await read();
        this.#expectSameThreads();
        return answer;
      } finally {
        await this.#read('ROLLBACK TO SAVEPOINT binraft_compare');
      }
    } catch (thrown) {
      throw faultOf(thrown);
    }
  }

  #threadsNow(): string {
    return `${this.#view.threadId} ${this.#facts.threadId}`;
  }

  #expectSameThreads(): void {
    if (this.#threadsNow() === this.#threads) return;
    throw new CompareError('moment', 'the connection to its server was lost');
  }

  async #planOf(table: ComparedTable): Promise<TablePlan> {
    const id = JSON.stringify([table.schema, table.name, table.ignoredColumns]);
    const known = this.#plans.get(id);
    if (known !== undefined) return known;
    const ask: SqlAsk = (sql) => this.#view.query(sql, { timeoutMs });
    const shape = await readTableShape(ask, table);
    if (shape === null) throw new CompareError('moment', 'it is not there, or not yet');
    const plan = planTable(await withoutColumns(ask, shape, table.ignoredColumns));
    this.#plans.set(id, plan);
    return plan;
  }

  /** On the view; ends early when somebody waits for what it keeps. */
  async #read(sql: string): Promise<readonly SqlRow[]> {
    const watch = new AbortController();
    const watching = this.#giveWay(watch.signal);
    try {
      return await this.#view.query(sql, { timeoutMs: readMsMax + timeoutMs });
    } finally {
      watch.abort();
      await watching;
    }
  }

  async #giveWay(signal: AbortSignal): Promise<void> {
    try {
      for (;;) {
        await this.#clock.delay(giveWayMs, { signal });
        const sessions = await this.#facts.query('SHOW PROCESSLIST', { timeoutMs });
        const isAwaited = sessions.some((row) => textOf(row, 'State').includes('metadata lock'));
        const { threadId } = this.#view;
        if (!signal.aborted && isAwaited && threadId !== null) {
          await this.#facts.query(`KILL QUERY ${threadId}`, { timeoutMs });
          return;
        }
      }
    } catch (thrown) {
      // The statement has ended; or the server has, and then the statement says so.
      if (!signal.aborted && codeOf(thrown) === undefined) throw thrown;
    }
  }

  async #ask(connection: SqlConnection, sql: string): Promise<readonly SqlRow[]> {
    try {
      return await connection.query(sql, { timeoutMs });
    } catch (thrown) {
      throw faultOf(thrown);
    }
  }
}

function faultOf(thrown: unknown): unknown {
  if (thrown instanceof CompareError) return thrown;
  if (thrown instanceof UnknownTypeError) {
    return new CompareError('never', thrown.message, { cause: thrown });
  }
  if (!(thrown instanceof MySqlServerError)) return thrown;
  const number = thrown.serverErrorNumber;
  if (number === interrupted) {
    const message = 'somebody waits for a table, and is let in front';
    return new CompareError('moment', message, { cause: thrown });
  }
  const isPassing = number === null || number === tooLong || passingErrors.has(number);
  return new CompareError(isPassing ? 'moment' : 'never', messageOf(thrown), { cause: thrown });
}
