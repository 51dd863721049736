import { ServerStatus } from '../../../mysql-bridge/formats/protocol/constants.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { invisibleKey } from '../../../mysql-bridge/formats/sql/key-change.ts';
import type { SqlDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { OwnAnswer, Script } from '../own-statements.ts';
import { refuse } from './refusal.ts';
import {
  answerOf,
  followedBy,
  isInterrupted,
  lastStatus,
  refusedAnswer,
  type ScriptSteps,
  withSettings,
} from './script-steps.ts';
import type { SentKeyChange } from './sent-statement.ts';
import { sortTable } from './sort-steps.ts';
import { columnsOf, decodedName, definitionOf, isAmong, type TableColumn } from './table-steps.ts';

// Each server runs an ALTER TABLE by itself. When the statement numbers rows, the numbers depend on
// two things that are not replicated: the order of the rows in a table without a key, and the
// table's AUTO_INCREMENT counter. So the session sorts such a table, unless its node knows that all
// copies have one order, and names the primary's counter in the statement. The leader rolls back
// a statement for which this was not done (`mysql-bridge/replication/review/numbering.ts`).

interface AlteringSession {
  readonly inTransaction: boolean;
  readonly dialect: SqlDialect;
}

/** A table whose rows are about to be numbered. */
interface Numbering {
  readonly change: SentKeyChange;
  /** The table's name as the client wrote it. */
  readonly table: string;
  readonly columns: readonly TableColumn[];
  readonly dialect: SqlDialect;
}

const readThreads = 'innodb_parallel_read_threads';
/** Long enough for the writers that have waited for a sort to commit. */
const writersSeconds = 0.2;

const busyRefusal = refuse('PROXY_NOT_REPLICATED', {
  what: 'an ALTER TABLE that numbers the rows of a table without a key, while others write to it,',
  reason: 'each node would give the rows other numbers',
  instead: 'stop the writers, or send it by itself as an account with LOCK TABLES',
});

/** The script that runs instead of a statement with a key change. */
export function* keyScript(change: SentKeyChange, session: AlteringSession): Script {
  const script = changeKey(change, session);
  if (!change.numbersRows) return yield* script;
  // Several threads would number the rows in an order that no replica can repeat.
  const threads = Number((yield `SELECT @@${readThreads} LIMIT 1`).rows[0]?.[0]);
  return yield* threads > 1 ? withSettings({ [readThreads]: '1' }, script) : script;
}

/** Prepares a table for a statement that a procedure may run. Returns an error, or null. */
export function* prepareNumbering(
  change: SentKeyChange,
  dialect: SqlDialect,
): ScriptSteps<OwnAnswer | null> {
  const table = change.names.join('.');
  const numbering = { change, table, dialect, columns: yield* columnsOf(table) };
  const isSettled = !(yield* isReplicated(numbering)) || (yield* keepsNumbers(numbering));
  return isSettled || (yield* isOrdered(numbering)) ? null : yield* sortUnlocked(numbering);
}

function* changeKey(change: SentKeyChange, { inTransaction, dialect }: AlteringSession): Script {
  const table = change.names.join('.');
  const columns = yield* columnsOf(table);
  if (columns.some(isInvisibleKey) && !change.namesOldKey)
    return inFront(change, `DROP COLUMN ${invisibleKey}, AUTO_INCREMENT = 1`);
  const numbering = { change, table, columns, dialect };
  if (!change.numbersRows || !(yield* isReplicated(numbering))) return null;
  const isKnown = yield* isOrdered(numbering);
  if (yield* keepsNumbers(numbering)) return null;
  if (isKnown && hasKey(numbering) && !(yield* needsCounter(numbering))) return null;
  if (inTransaction && (yield* leavesTransactionOpen(change))) return null;
  return yield* underLock(numbering);
}

/** The lock keeps writers from changing the order or the counter before the rows are numbered. */
function* underLock(numbering: Numbering): Script {
  const { change, table } = numbering;
  // Under LOCK TABLES of the client, a new alias is not locked.
  const alias = yield `SELECT 1 FROM ${table} AS binraft_any_row LIMIT 0`;
  if (isInterrupted(alias)) return alias;
  if (alias.error === ErrorNumber.tableNotLocked) return yield* equalize(numbering, sortLocked);
  const tables = [...new Set([table, ...change.parents])].map((name) => `${name} WRITE`);
  const locked = yield `LOCK TABLES ${tables.join(', ')}`;
  if (isInterrupted(locked)) return locked;
  if (locked.error !== null) return yield* equalize(numbering, sortUnlocked);
  return yield* followedBy(yield* answerOf(equalize(numbering, sortLocked)), 'UNLOCK TABLES');
}

function* equalize(numbering: Numbering, sort: typeof sortLocked): Script {
  const { change, table } = numbering;
  const failure = (yield* isOrdered(numbering)) ? null : yield* sort(numbering);
  if (failure !== null || !(yield* needsCounter(numbering))) return failure;
  const definition = yield* definitionOf(table);
  const [, counter = '1'] = /^\).* ENGINE=\w+ AUTO_INCREMENT=(\d+)/m.exec(definition) ?? [];
  return inFront(change, `AUTO_INCREMENT = ${counter}`);
}

function* sortLocked(numbering: Numbering): ScriptSteps<OwnAnswer | null> {
  const { error, rows } = yield `SELECT 1 FROM ${numbering.table} LIMIT 2`;
  if (error === null && rows.length < 2 && (yield* isOrdered(numbering, true))) return null;
  const failure = yield* sortTable({ ...numbering, ...numbering.change });
  return failure ?? ((yield* isOrdered(numbering)) ? null : refusedAnswer(busyRefusal));
}

/** The leader must roll the statement back if a writer comes between it and the sort. */
function* sortUnlocked(numbering: Numbering): ScriptSteps<OwnAnswer | null> {
  const failure = yield* sortTable({ ...numbering, ...numbering.change });
  if (failure !== null) return failure;
  yield `DO SLEEP(${writersSeconds})`;
  return (yield* isOrdered(numbering)) ? null : refusedAnswer(busyRefusal);
}

/** Asks the node whether all copies have the rows in one order. */
function* isOrdered(numbering: Numbering, hasOneRowAtMost = false): ScriptSteps<boolean> {
  const table = yield* decodedName(numbering.change.names);
  const answer = yield { numbering: { table, hasKey: hasKey(numbering), hasOneRowAtMost } };
  return answer.error === null;
}

/** False for a temporary table, and for one that does not exist. */
function* isReplicated({ columns, table }: Numbering): ScriptSteps<boolean> {
  return columns.length > 0 && !(yield* definitionOf(table)).startsWith('CREATE TEMPORARY');
}

/** The column that becomes AUTO_INCREMENT is that already. */
function* keepsNumbers(numbering: Numbering): ScriptSteps<boolean> {
  const counted = countedColumn(numbering);
  return counted !== undefined && (yield* isAmong(counted, [numbering.change.numberedColumn]));
}

/** MySQL drops the counter with its column. */
function* needsCounter(numbering: Numbering): ScriptSteps<boolean> {
  const counted = countedColumn(numbering);
  return counted !== undefined && !(yield* isAmong(counted, numbering.change.droppedColumns));
}

function countedColumn({ columns }: Numbering): TableColumn | undefined {
  return columns.find(({ extra }) => extra.includes('auto_increment'));
}

function hasKey({ columns }: Numbering): boolean {
  return columns.some(({ isKey }) => isKey);
}

function isInvisibleKey({ name, isKey, extra }: TableColumn): boolean {
  return name === invisibleKey && isKey && extra === 'auto_increment INVISIBLE';
}

/**
 * An ALTER TABLE commits the transaction even if it fails, unless it fails early, as with a syntax
 * error. The added clause always fails later, so nothing else happens.
 */
function* leavesTransactionOpen(change: SentKeyChange): ScriptSteps<boolean> {
  yield inFront(change, 'ALTER INDEX `PRIMARY` VISIBLE');
  const { bytes, error } = yield 'DO 0';
  return error !== null || (lastStatus(bytes) & ServerStatus.inTransaction) !== 0;
}

/** The client's text with more changes in front of its own. */
function inFront({ sql, changesAt }: SentKeyChange, changes: string): string {
  return `${sql.slice(0, changesAt)} ${changes},${sql.slice(changesAt)}`;
}
