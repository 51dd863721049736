import { quoteName } from '../../../base/quote-name.ts';
import { ServerStatus } from '../../../mysql-bridge/formats/protocol/constants.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { SqlDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { OwnAnswer, Script } from '../own-statements.ts';
import { invisibleKey, type KeyChange } from './key-change.ts';
import {
  answerOf,
  followedBy,
  isInterrupted,
  type ScriptSteps,
  statusOffset,
  withCommand,
  withoutAnsiMode,
  withSettings,
} from './script-steps.ts';
import { sortOrder, sortSettings, type TableColumn } from './sort-steps.ts';

// Each server runs an ALTER TABLE by itself. When the statement numbers rows, the numbers depend on
// two things that are not replicated: the order of the rows in a table without a key, and the
// table's AUTO_INCREMENT counter. So the session first sorts such a table, and names the
// primary's counter in the statement. Whatever fails here is left to the comparison of the nodes
// after DDL.
//
// All texts have one character for each byte, in the character set of the session.

/** A key change, and its position in the client's command. */
export interface SentKeyChange extends KeyChange {
  /** The names of the table and of the columns are as the client wrote them. */
  readonly table: string;
  readonly numberedColumn: string | null;
  readonly droppedColumns: readonly string[];
  readonly sql: string;
  /** The offset in `sql` after the name of the table. */
  readonly changesAt: number;
  /** The position of the ALTER TABLE among the statements of the command. */
  readonly position: 'alone' | 'first' | 'later';
}

interface AlteringSession {
  readonly inTransaction: boolean;
  readonly dialect: SqlDialect;
}

/** What must be made equal on all servers. */
interface Equalizing {
  readonly needsSort: boolean;
  readonly needsCounter: boolean;
  readonly columns: readonly TableColumn[];
  readonly dialect: SqlDialect;
}

const showInvisibleKeys = 'show_gipk_in_create_table_and_information_schema';
const readThreads = 'innodb_parallel_read_threads';

/** The script that runs instead of a command with a key change. */
export function* keyScript(change: SentKeyChange, session: AlteringSession): Script {
  // An ALTER TABLE of ours would commit what the statements before it may still roll back.
  if (change.position === 'later' && (session.inTransaction || !change.numbersRows)) return null;
  const script = changeKey(change, session);
  if (change.position !== 'alone' || !change.numbersRows) return yield* script;
  // Several threads would number the rows in an order that no replica can repeat.
  const threads = Number((yield `SELECT @@${readThreads} LIMIT 1`).rows[0]?.[0]);
  return yield* threads > 1 ? withSettings({ [readThreads]: '1' }, script) : script;
}

function* changeKey(change: SentKeyChange, { inTransaction, dialect }: AlteringSession): Script {
  const columns = yield* columnsOf(change.table);
  if (columns.some(isInvisibleKey) && !change.namesOldKey && change.position !== 'later')
    return inFront(change, `DROP COLUMN ${invisibleKey}, AUTO_INCREMENT = 1`);
  if (!change.numbersRows || columns.length === 0) return null;

  const counted = columns.find(({ extra }) => extra.includes('auto_increment'));
  if (counted !== undefined && (yield* isAmong(counted, [change.numberedColumn]))) return null;
  // MySQL drops the counter with its column.
  const needsCounter = counted !== undefined && !(yield* isAmong(counted, change.droppedColumns));
  const needsSort = !columns.some(({ isKey }) => isKey);
  if (!needsSort && !needsCounter) return null;
  // A temporary table is not replicated, and does not show whether the client has locked tables.
  if (!(yield* definitionOf(change.table)).startsWith('CREATE TABLE')) return null;
  if (inTransaction && (yield* leavesTransactionOpen(change))) return null;
  return yield* numberRows(change, { needsSort, needsCounter, columns, dialect });
}

function* numberRows(change: SentKeyChange, work: Equalizing): Script {
  // Under LOCK TABLES of the client, a new alias is not locked.
  const rows = yield `SELECT 1 FROM ${change.table} AS binraft_any_row LIMIT 1`;
  if (isInterrupted(rows)) return rows;
  if (rows.error === null && rows.rows.length === 0) return null;
  const mayLock = change.position === 'alone' && !change.hasReferences;
  if (!mayLock || rows.error === ErrorNumber.tableNotLocked) return yield* equalize(change, work);

  // The lock keeps writers from changing the order or the counter before the rows are numbered.
  const locked = yield `LOCK TABLES ${change.table} WRITE`;
  if (isInterrupted(locked)) return locked;
  if (locked.error !== null) return yield* equalize(change, work);
  return yield* followedBy(yield* answerOf(equalize(change, work)), 'UNLOCK TABLES');
}

function* equalize(change: SentKeyChange, work: Equalizing): Script {
  const { needsSort, needsCounter, columns, dialect } = work;
  const definition = yield* definitionOf(change.table);
  if (definition === '') return null;
  const [, counter = '1'] = /^\).* ENGINE=\w+ AUTO_INCREMENT=(\d+)/m.exec(definition) ?? [];
  const setCounter = `AUTO_INCREMENT = ${counter}`;
  const order = needsSort ? yield* sortOrder({ ...change, definition, columns }, dialect) : [];
  const alter = `ALTER TABLE ${change.table}`;
  if (order.length > 0) {
    const changes = [...(needsCounter ? [setCounter] : []), `ORDER BY ${order.join(', ')}`];
    const sorted = yield* withSettings(sortSettings, `${alter} ${changes.join(', ')}`);
    if (isInterrupted(sorted)) return sorted;
    if (sorted.error === null) return null;
  }
  if (!needsCounter) return null;
  if (change.position !== 'later') return inFront(change, setCounter);
  // Statements in front of the client's ALTER TABLE may still advance the counter.
  const answer = yield `${alter} ${setCounter}`;
  return isInterrupted(answer) ? answer : null;
}

/** Empty when the table does not exist. */
function* columnsOf(table: string): ScriptSteps<readonly TableColumn[]> {
  const { rows } = yield* showing(withCommand(null, `SHOW COLUMNS FROM ${table}`));
  return rows.map(([name = '', type = '', , key, , extra = '']) => ({
    name,
    type,
    isKey: key === 'PRI',
    extra,
  }));
}

function* definitionOf(table: string): ScriptSteps<string> {
  const { rows } = yield* showing(withoutAnsiMode(`SHOW CREATE TABLE ${table}`));
  return rows[0]?.[1] ?? '';
}

/** Runs a SHOW so that it hides no key, and prints names as the session must write them. */
function* showing(script: Script): ScriptSteps<OwnAnswer> {
  const isHidden = (yield `SELECT @@${showInvisibleKeys} LIMIT 1`).rows[0]?.[0] === '0';
  const settings = {
    character_set_results: '@@character_set_client',
    ...(isHidden && { [showInvisibleKeys]: 'ON' }),
  };
  return yield* withSettings(settings, script);
}

function isInvisibleKey({ name, isKey, extra }: TableColumn): boolean {
  return name === invisibleKey && isKey && extra === 'auto_increment INVISIBLE';
}

/** The server decides which spellings name the same column. */
function* isAmong(column: TableColumn, names: readonly (string | null)[]): ScriptSteps<boolean> {
  for (const name of names.filter((one) => one !== null)) {
    const answer = yield `SELECT t.${name} FROM (SELECT 1 AS ${quoteName(column.name)}) AS t`;
    if (answer.error === null) return true;
  }
  return false;
}

/**
 * An ALTER TABLE commits the transaction even if it fails, unless it fails early, as with a syntax
 * error. The added clause always fails later, so nothing else happens.
 */
function* leavesTransactionOpen(change: SentKeyChange): ScriptSteps<boolean> {
  yield inFront(change, 'ALTER INDEX `PRIMARY` VISIBLE');
  const { bytes, error } = yield 'DO 0';
  return error !== null || ((bytes[statusOffset(bytes)] ?? 0) & ServerStatus.inTransaction) !== 0;
}

/** The client's text with more changes in front of its own. */
function inFront({ sql, changesAt }: SentKeyChange, changes: string): string {
  return `${sql.slice(0, changesAt)} ${changes},${sql.slice(changesAt)}`;
}
