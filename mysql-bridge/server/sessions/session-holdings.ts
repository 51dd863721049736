import type {
  HeldLocks,
  LockWait,
  SessionEnvironment,
  SessionHoldings,
} from '../../formats/protocol/holdings.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { textOf } from '../control/server-facts.ts';
import { readLockWaits } from './lock-waits.ts';
import { readSessionIds } from './process-list.ts';
import { readEnvironment } from './session-environment.ts';

// User variables are counted by their allocations, because MySQL's own list of them must never be
// read: the server crashes if a session has a variable whose name is longer than 64 bytes. Prepared
// statements are counted too, unless MySQL lists them, for which it must instrument all statements.

type Query = (sql: string) => Promise<readonly SqlRow[]>;

/** Questions about the sessions of one running server. The maps are by connection id. */
export interface ServerHoldings {
  environment(): Promise<SessionEnvironment>;
  /** The locks of the node's own account are left out. */
  locks(): Promise<ReadonlyMap<number, HeldLocks>>;
  /** See `readLockWaits`. */
  lockWaits(blockers: readonly number[]): Promise<readonly LockWait[]>;
  connectionIds(): Promise<ReadonlySet<number>>;
  /** A session that the server does not report on is missing. */
  sessions(connectionIds: readonly number[]): Promise<ReadonlyMap<number, SessionHoldings>>;
}

const variableMemory = 'memory/sql/user_var_entry';
const statementMemory = 'memory/sql/Prepared_statement::infrastructure';
const handlerMemory = 'memory/sql/THD::handler_tables_hash';
/** A variable or a handler takes two allocations. Their list takes at most one more. */
const allocationsPerEntry = 2;
/** A list is allocated again when it grows beyond this many entries. */
const shortListMax = 10;

/** The instruments of `performance_schema` that this file needs, besides that of metadata locks. */
export const holdingsInstruments: readonly string[] = [
  variableMemory,
  statementMemory,
  handlerMemory,
  'transaction',
];

/** Which signs work on this server, with its settings. */
interface Signs {
  readonly listsStatements: boolean;
  readonly countsStatements: boolean;
  readonly countsHandlers: boolean;
}

/**
 * Null if the server does not report what sessions hold. That is tried on `probe`, a new session
 * that the caller closes afterwards. The sessions in `unmeasured` are left out, because they have
 * worked while an instrument was off.
 */
export async function readHoldings(
  { query, probe }: { readonly query: Query; readonly probe: Query },
  unmeasured: ReadonlySet<number> = new Set(),
): Promise<ServerHoldings | null> {
  const signs = await trySigns(probe);
  if (signs === null) return null;
  return {
    environment: () => readEnvironment(query),
    locks: () => readLocks(query),
    lockWaits: (blockers) => readLockWaits(query, blockers),
    connectionIds: () => readSessionIds(query),
    sessions: async (connectionIds) => {
      const rows = await query(sessionsSql(connectionIds, signs.listsStatements));
      const measured = rows.filter((row) => !unmeasured.has(idOf(row)));
      return new Map(measured.map((row) => [idOf(row), holdingsOf(row, signs)]));
    },
  };
}

/** A count must show nothing in a new session, and then exactly what that session has taken. */
async function trySigns(probe: Query): Promise<Signs | null> {
  const [own] = await probe('SELECT CONNECTION_ID() AS id');
  if (own === undefined) return null;
  const ownSql = sessionsSql([idOf(own)], false);
  const [before] = await probe(ownSql);
  await probe('SET @probe = 1, lock_wait_timeout = 1');
  // At `max_prepared_stmt_count`, MySQL refuses the statement after its allocations, so the peak
  // shows them in either case. Any other failure leaves the sign unconfirmed.
  for (const sql of ["PREPARE probe FROM 'DO 0'", 'HANDLER mysql.server_cost OPEN'])
    await probe(sql).catch(() => undefined);
  const [after] = await probe(ownSql);
  const locks = await probe(`SELECT 1 FROM performance_schema.metadata_locks
    WHERE OWNER_THREAD_ID = PS_CURRENT_THREAD_ID()`);
  if (before === undefined || after === undefined || locks.length === 0) return null;
  const counts = (column: string): boolean =>
    entriesOf(before, column) === 0 && entriesOf(after, column) === 1;
  if (!counts('variables')) return null;
  const growth = Number(after['statements_peak']) - Number(before['statements']);
  return {
    listsStatements: await listsStatements(probe),
    countsStatements: statementEntriesOf(before) === 0 && growth === allocationsPerEntry,
    countsHandlers: counts('handlers'),
  };
}

/** Whether MySQL lists every prepared statement. False while no session has one. */
async function listsStatements(query: Query): Promise<boolean> {
  const rows = await query(`SELECT 1 FROM DUAL
    WHERE EXISTS (SELECT 1 FROM performance_schema.prepared_statements_instances)
      AND NOT EXISTS (SELECT 1 FROM performance_schema.setup_instruments
        WHERE NAME LIKE 'statement/%' AND ENABLED = 'NO')
      AND NOT EXISTS (SELECT 1 FROM performance_schema.global_status
        WHERE VARIABLE_VALUE <> '0' AND VARIABLE_NAME IN (
          'Performance_schema_prepared_statements_lost', 'Performance_schema_nested_statement_lost'))`);
  return rows.length > 0;
}

const hasNamedSql = `thread.THREAD_ID IN (SELECT /*+ SUBQUERY(MATERIALIZATION) */ OWNER_THREAD_ID
  FROM performance_schema.prepared_statements_instances WHERE STATEMENT_NAME IS NOT NULL)`;

/** The duration alone says nothing: a running statement takes EXPLICIT locks too, as to commit. */
const isLastingSql = `LOCK_STATUS = 'GRANTED' AND CASE
  WHEN OBJECT_TYPE IN ('GLOBAL', 'BACKUP LOCK') THEN LOCK_TYPE = 'SHARED'
  WHEN OBJECT_TYPE = 'TABLE' THEN LOCK_TYPE IN ('SHARED_READ_ONLY', 'SHARED_NO_READ_WRITE')
    OR (LOCK_DURATION = 'EXPLICIT' AND PROCESSLIST_COMMAND = 'Sleep')
  ELSE OBJECT_TYPE IN ('USER LEVEL LOCK', 'LOCKING SERVICE') END`;

/** Without autocommit, CALL and SHOW VARIABLES leave shared locks that protect no data. */
async function readLocks(query: Query): Promise<ReadonlyMap<number, HeldLocks>> {
  const rows = await query(`
    SELECT PROCESSLIST_ID AS id, IF(MAX(${isLastingSql}), 'lasting', 'some') AS kind
    FROM performance_schema.metadata_locks
    STRAIGHT_JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
      AND CAST(IFNULL(PROCESSLIST_USER, '') AS BINARY) <> SUBSTRING_INDEX(CURRENT_USER(), '@', 1)
    WHERE LOCK_DURATION = 'EXPLICIT' OR (OBJECT_TYPE NOT IN ('SCHEMA', 'PROCEDURE', 'FUNCTION')
      AND NOT (OBJECT_SCHEMA <=> 'performance_schema' AND LOCK_TYPE = 'SHARED_READ'))
    GROUP BY PROCESSLIST_ID`);
  return new Map(rows.map((row) => [idOf(row), textOf(row, 'kind') as HeldLocks]));
}

/** Temporary tables are all InnoDB, because the other engines are disabled. */
function sessionsSql(connectionIds: readonly number[], areListed: boolean): string {
  return `
    SELECT PROCESSLIST_ID AS id, IFNULL(RESOURCE_GROUP, 'USR_default') AS resource_group,
      IFNULL(ISOLATION_LEVEL, '') AS isolation, ACCESS_MODE AS access,
      ${allocationsSql(variableMemory)} AS variables,
      ${allocationsSql(statementMemory)} AS statements,
      ${allocationsSql(statementMemory, 'HIGH')} AS statements_peak,
      ${allocationsSql(handlerMemory)} AS handlers,
      ${allocationsSql(handlerMemory, 'HIGH')} AS handlers_peak,
      ${areListed ? hasNamedSql : 'NULL'} AS has_named,
      PROCESSLIST_ID IN (SELECT ID FROM information_schema.INNODB_SESSION_TEMP_TABLESPACES
        JOIN information_schema.INNODB_TEMP_TABLE_INFO USING (SPACE)
        WHERE PURPOSE = 'USER') AS has_temporary
    FROM performance_schema.threads AS thread FORCE INDEX (PROCESSLIST_ID)
    LEFT JOIN performance_schema.events_transactions_current AS latest FORCE INDEX (PRIMARY)
      ON latest.THREAD_ID = thread.THREAD_ID AND latest.STATE = 'ACTIVE'
    WHERE PROCESSLIST_ID IN (${connectionIds.join(', ')}) AND INSTRUMENTED = 'YES'`;
}

function allocationsSql(instrument: string, count: 'CURRENT' | 'HIGH' = 'CURRENT'): string {
  return `(SELECT ${count}_COUNT_USED FROM performance_schema.memory_summary_by_thread_by_event_name
    WHERE THREAD_ID = thread.THREAD_ID AND EVENT_NAME = '${instrument}')`;
}

function holdingsOf(row: SqlRow, signs: Signs): SessionHoldings {
  const isolation = textOf(row, 'isolation');
  return {
    variables: entriesOf(row, 'variables'),
    hasNamedStatements: textOf(row, 'has_named') === '' ? null : Number(row['has_named']) !== 0,
    statementEntries: signs.countsStatements ? statementEntriesOf(row) : null,
    hasTemporaryTables: Number(row['has_temporary']) !== 0,
    hasHandlers: signs.countsHandlers ? entriesOf(row, 'handlers') > 0 : null,
    hasResourceGroup: textOf(row, 'resource_group') !== 'USR_default',
    transaction: isolation === '' ? null : { isolation, access: textOf(row, 'access') },
  };
}

function entriesOf(row: SqlRow, column: string): number {
  return Math.floor(Number(row[column]) / allocationsPerEntry);
}

function statementEntriesOf(row: SqlRow): number {
  return Number(row['statements']) - (countsEmptyLists(row) ? 2 : 0);
}

/**
 * A thread that is instrumented from its start also counts the lists that each session begins with:
 * one of handlers, and two of statements.
 */
function countsEmptyLists(row: SqlRow): boolean {
  const isShort = Number(row['handlers_peak']) <= shortListMax * allocationsPerEntry;
  return isShort && Number(row['handlers']) % allocationsPerEntry === 1;
}

function idOf(row: SqlRow): number {
  return Number(row['id']);
}
