import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { lockConflicts } from '../../formats/protocol/error-classes.ts';
import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import {
  isComputedIndex,
  planLookup,
  planScan,
  type SecondaryIndex,
} from '../../formats/sql/index-sql.ts';
import { UnknownTypeError } from '../../formats/sql/row-text.ts';
import {
  hashSql,
  type Key,
  nextKeySql,
  nullKey,
  planTable,
  type RowRange,
  sampleSql,
  type TablePlan,
} from '../../formats/sql/table-sql.ts';
import { messageWithoutValues } from '../../formats/sql/without-values.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { MySqlServerError } from '../../server/errors.ts';
import { CompareError } from '../repair/compare-error.ts';
import { listAccounts } from './account-list.ts';
import type {
  CompareAnswers,
  ComparedTable,
  CompareRequest,
  IndexRead,
  ObjectDigest,
} from './compare-protocol.ts';
import { nameKey } from './core/compared-name.ts';
import { allMentions, type Mentions } from './core/mentions.ts';
import type { WantedName } from './core/wanted-names.ts';
import { definitionSettingsSql, readDefinitions } from './definitions.ts';
import { hashIndex, readSecondaryIndexes, readsOf } from './index-reads.ts';
import { listObjects } from './object-list.ts';
import { checksumOf, type TableChecksum } from './table-checksum.ts';
import {
  readTableShape,
  type SqlAsk,
  withComputedDefaults,
  withoutColumns,
} from './table-shape.ts';
import type { TablespaceAges } from './tablespace-ages.ts';
import { WatchedReads } from './watched-reads.ts';

const timeoutMs = scaledDeadline(10_000);
const sampleRows = 100;
const packetBytesMin = 1024 * 1024;

/** Session settings that make the results independent of each server's global settings. */
const settings: readonly string[] = [
  definitionSettingsSql,
  `SET SESSION lc_time_names = 'en_US', transaction_isolation = 'REPEATABLE-READ', autocommit = ON,
    lock_wait_timeout = 1, sql_big_selects = ON, information_schema_stats_expiry = 0,
    optimizer_switch = 'default,use_invisible_indexes=on'`,
];
/** MySQL 8.0.30 and later can hide generated invisible primary keys. */
const showGeneratedKeys = 'SET SESSION show_gipk_in_create_table_and_information_schema = ON';

/**
 * Errors that are worth a retry. MySQL reports a savepoint that went with a lost connection as a
 * missing routine.
 */
const transientErrors: ReadonlySet<number> = new Set([
  ErrorNumber.tableDefChanged,
  ErrorNumber.unknownColumn,
  ErrorNumber.noSuchTable,
  ErrorNumber.keyDoesNotExist,
  ...lockConflicts,
  ErrorNumber.routineDoesNotExist,
  ErrorNumber.unknownPartition,
]);

/**
 * One server's side of a comparison. It reads rows in a consistent view, and current definitions.
 */
export class CompareSession {
  readonly #reads: WatchedReads;
  readonly #view: SqlConnection;
  readonly #facts: SqlConnection;
  #plans = new Map<string, TablePlan>();
  #indexes = new Map<string, readonly SecondaryIndex[]>();
  /**
   * The ids of both connections. They reveal a reconnect, which loses the read view and the
   * settings.
   */
  #threads = '';
  #serverUuid = '';

  constructor(connect: () => SqlConnection, clock: Clock) {
    this.#reads = new WatchedReads(connect, clock);
    this.#view = connect();
    this.#facts = connect();
  }

  /** See `WatchedReads.progress`. */
  get progress(): number {
    return this.#reads.progress;
  }

  get serverUuid(): string {
    return this.#serverUuid;
  }

  async open(): Promise<void> {
    for (const connection of [this.#view, this.#facts]) {
      for (const sql of settings) await this.#ask(connection, sql);
      await connection.query(showGeneratedKeys, { timeoutMs }).catch((thrown: unknown) => {
        const lacksVariable =
          thrown instanceof MySqlServerError &&
          thrown.serverErrorNumber === ErrorNumber.unknownSystemVariable;
        if (!lacksVariable) throw compareFaultOf(thrown);
      });
    }
    this.#threads = this.#threadsNow();
    const sql = 'SELECT @@max_allowed_packet AS bytes, @@server_uuid AS uuid';
    const [row] = await this.#ask(this.#facts, sql);
    this.#serverUuid = textOf(row, 'uuid');
    if (Number(textOf(row, 'bytes')) >= packetBytesMin) return;
    throw new CompareError('never', `max_allowed_packet is below ${packetBytesMin} bytes`);
  }

  async executed(): Promise<GtidSet> {
    const sql = 'SELECT @@GLOBAL.gtid_executed AS executed';
    const [row] = await this.#ask(this.#facts, sql);
    return GtidSet.parse(textOf(row, 'executed').replaceAll(/\s/g, ''));
  }

  /** Returns false if the timeout passes first. */
  async waitForExecuted(gtids: GtidSet, waitMs: number): Promise<boolean> {
    if (gtids.isEmpty) return true;
    const [row] = await this.#facts
      .query('SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ?) AS is_late', {
        values: [gtids.toString(), waitMs / 1000],
        timeoutMs: waitMs + timeoutMs,
      })
      .catch((thrown: unknown) => {
        throw compareFaultOf(thrown);
      });
    return textOf(row, 'is_late') === '0';
  }

  /** Opens a read view of what InnoDB has committed now, and ends the previous one. */
  async openView(): Promise<void> {
    this.#plans = new Map();
    this.#indexes = new Map();
    await this.#ask(this.#view, 'START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY');
  }

  /** The names of what `definitions` would return. */
  async list(
    wanted: readonly WantedName[],
    mentions: Mentions = allMentions,
  ): Promise<readonly ObjectDigest[]> {
    return await this.current(async (ask) => {
      const hasAccounts = wanted.length === 0 && mentions.hasAccounts;
      const accounts = hasAccounts ? await listAccounts(ask, mentions.accounts) : [];
      const named = accounts.map(({ user, host }) => {
        return { kind: 'account', schema: '', name: `${user}@${host}`, user } as const;
      });
      const objects = [...(await listObjects(ask, wanted, mentions)), ...named];
      return objects.map((object) => ({ ...object, digest: null }));
    });
  }

  async definitions(
    wanted: readonly WantedName[],
    mentions?: Mentions,
  ): Promise<readonly ObjectDigest[]> {
    return await this.current((ask) =>
      readDefinitions(ask, wanted, mentions, { isThorough: true }),
    );
  }

  /** Adds to each table what the server has rewritten of it after a log index. */
  async withRewritten(
    objects: readonly ObjectDigest[],
    index: number,
    ages: TablespaceAges,
  ): Promise<readonly ObjectDigest[]> {
    const tables = objects.filter(({ kind }) => kind === 'table');
    const found = await this.current((ask) => ages.rewrittenAfter(index, tables, ask));
    return objects.map((object) => {
      const rewritten = found[tables.indexOf(object)];
      return { ...object, ...(rewritten && { rewritten }) };
    });
  }

  async nextKey(
    table: ComparedTable,
    from: Key | null,
    rows: number,
    expectedTypes?: string,
  ): Promise<CompareAnswers['nextKey']> {
    return await this.reading(table, async (ask, plan) => {
      if (plan.keyColumns.length === 0) return { key: null, columns: [], keyTypes: '' };
      const columns = plan.keyColumns.map(({ column }) => column.name);
      const keyTypes = JSON.stringify(plan.keyColumns);
      const isOtherKey = from !== null && keyTypes !== (expectedTypes ?? keyTypes);
      const [row] = isOtherKey ? [] : await ask(nextKeySql(plan, from, rows));
      if (row === undefined) return { key: null, columns, keyTypes };
      const key = columns.map((_, at) =>
        row[`k${at}`] === null
          ? { raw: nullKey, shown: nullKey }
          : { raw: textOf(row, `k${at}`), shown: textOf(row, `s${at}`) },
      );
      return { key, columns, keyTypes };
    });
  }

  async hash(table: ComparedTable, range: RowRange, isLatest = false): Promise<TableChecksum> {
    const askLatest: SqlAsk = async (sql) => {
      if (sql.startsWith('SELECT'))
        await this.#ask(this.#facts, 'SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED');
      return await this.#reads.read(sql, { reader: this.#facts, watcher: this.#view }, table);
    };
    return await this.reading(table, async (ask, plan) => {
      if (table.through !== undefined) {
        const index = await this.#indexOf(table, ask);
        return await hashIndex(isLatest ? askLatest : ask, index, { ...table.through, range });
      }
      const [row] = await ask(hashSql(plan, range));
      return checksumOf(row);
    });
  }

  /** Empty if the table is gone. */
  async indexReads({
    table,
    rows,
  }: CompareRequest<'indexes'>['with']): Promise<readonly IndexRead[]> {
    return await this.current(async (ask) => {
      const indexes = await readSecondaryIndexes(ask, table);
      this.#indexes.set(nameKey(table), indexes);
      const reads: IndexRead[] = [];
      for (const index of indexes) reads.push(...(await readsOf(ask, index, rows)));
      return reads;
    });
  }

  /** Without a key, servers read different rows. Those are equal only in a new column's default. */
  async sample({ table, columns }: CompareRequest<'sample'>['with']): Promise<TableChecksum> {
    return await this.reading(table, async (ask, plan) => {
      const sampled =
        plan.index === null ? planTable(await withComputedDefaults(ask, table, columns)) : plan;
      return checksumOf((await ask(sampleSql(sampled, sampleRows)))[0]);
    });
  }

  close(): void {
    this.#reads.killRunning();
    this.#view.close();
    this.#facts.close();
  }

  /** Reads the server as it is now, outside the view. Rejects with CompareError. */
  async current<Answer>(read: (ask: SqlAsk) => Promise<Answer>): Promise<Answer> {
    const on = { reader: this.#facts, watcher: this.#view };
    try {
      const answer = await read((sql) => this.#reads.read(sql, on, null));
      this.#expectSameThreads();
      return answer;
    } catch (thrown) {
      throw compareFaultOf(thrown);
    }
  }

  /**
   * Reads a table in the view. Its metadata lock is released after each request, as `mysqldump`
   * does, and the request ends early if another session waits for that lock. Rejects with
   * CompareError.
   */
  async reading<Answer>(
    table: ComparedTable,
    read: (ask: SqlAsk, plan: TablePlan) => Promise<Answer>,
  ): Promise<Answer> {
    const on = { reader: this.#view, watcher: this.#facts };
    const ask: SqlAsk = (sql) => this.#reads.read(sql, on, table);
    try {
      await this.#ask(this.#view, 'SAVEPOINT binraft_compare');
      try {
        const plan = await this.#planOf(table, ask);
        const answer = await read(ask, { ...plan, partitions: table.partitions });
        this.#expectSameThreads();
        return answer;
      } finally {
        await this.#ask(this.#view, 'ROLLBACK TO SAVEPOINT binraft_compare');
      }
    } catch (thrown) {
      throw compareFaultOf(thrown);
    }
  }

  #threadsNow(): string {
    return `${this.#view.threadId} ${this.#facts.threadId}`;
  }

  #expectSameThreads(): void {
    if (this.#threadsNow() === this.#threads) return;
    throw new CompareError('moment', 'the connection to its server was lost');
  }

  async #indexOf(table: ComparedTable, ask: SqlAsk): Promise<SecondaryIndex> {
    const all = this.#indexes.get(nameKey(table)) ?? (await readSecondaryIndexes(ask, table));
    this.#indexes.set(nameKey(table), all);
    const index = all.find(({ name }) => name === table.through?.index);
    if (index !== undefined && isComputedIndex(index) === table.through?.isComputed) return index;
    throw new CompareError('moment', 'it is not there, or not yet');
  }

  async #planOf(table: ComparedTable, ask: SqlAsk): Promise<TablePlan> {
    if (table.through !== undefined) {
      const index = await this.#indexOf(table, ask);
      return table.through.method === 'scan' ? planScan(index) : planLookup(index);
    }
    const id = JSON.stringify([table.schema, table.name, table.ignoredColumns]);
    const known = this.#plans.get(id);
    if (known !== undefined) return known;
    const shape = await readTableShape(ask, table);
    if (shape === null) throw new CompareError('moment', 'it is not there, or not yet');
    const plan = planTable(withoutColumns(shape, table.ignoredColumns));
    this.#plans.set(id, plan);
    return plan;
  }

  async #ask(connection: SqlConnection, sql: string): Promise<readonly SqlRow[]> {
    try {
      return await connection.query(sql, { timeoutMs });
    } catch (thrown) {
      throw compareFaultOf(thrown);
    }
  }
}

/** Converts a server's error into a CompareError. */
export function compareFaultOf(thrown: unknown): unknown {
  if (thrown instanceof CompareError) return thrown;
  if (thrown instanceof UnknownTypeError) {
    return new CompareError('never', thrown.message, { cause: thrown });
  }
  if (!(thrown instanceof MySqlServerError)) return thrown;
  const number = thrown.serverErrorNumber;
  if (number === ErrorNumber.queryInterrupted) {
    const message = 'another session waits for a table, and goes first';
    return new CompareError('moment', message, { cause: thrown });
  }
  const isTransient =
    number === null || number === ErrorNumber.queryTimeout || transientErrors.has(number);
  const message = messageWithoutValues(messageOf(thrown));
  return new CompareError(isTransient ? 'moment' : 'never', message, { cause: thrown });
}
