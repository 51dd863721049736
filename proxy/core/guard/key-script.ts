import { quoteName } from '../../../base/quote-name.ts';
import {
  lowerAscii,
  type SqlDialect,
  tokensOf,
} from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { Script } from '../own-statements.ts';
import { invisibleKey, type KeyChange } from './key-change.ts';
import { isInterrupted, type ScriptSteps, withoutAnsiMode } from './script-steps.ts';

// Each server runs an ALTER TABLE by itself. When the statement numbers rows, the numbers depend on
// two things that are not replicated: the order of the rows in a table without a key, and the
// table's AUTO_INCREMENT counter. So the session first sorts such a table, and names the
// primary's counter in the statement. Whatever fails here is left to the comparison of the nodes
// after DDL.
//
// All texts have one character for each byte, in the character set of the session.

/** A key change, and its position in the client's command. */
export interface SentKeyChange extends KeyChange {
  /** The name of the table as the client wrote it. */
  readonly table: string;
  readonly sql: string;
  /** The offset in `sql` after the name of the table. */
  readonly changesAt: number;
  /** The position of the ALTER TABLE among the statements of the command. */
  readonly position: 'alone' | 'first' | 'later';
}

interface TableColumn {
  readonly name: string;
  readonly type: string;
  readonly isKey: boolean;
  readonly extra: string;
}

/** The sort order and counter to align on all servers. `order` is empty for a table with a key. */
interface Equalizing {
  readonly order: readonly string[];
  readonly hasCounter: boolean;
}

const syntaxError = 1064;
const tableNotLocked = 1100;
const showInvisibleKeys = 'show_gipk_in_create_table_and_information_schema';
const unsortable = /^(?:json|vector|geom|(?:multi)?(?:point|linestring|polygon))/;

/** The script that runs instead of a command with a key change. */
export function* keyScript(
  change: SentKeyChange,
  session: { readonly inTransaction: boolean; readonly dialect: SqlDialect },
): Script {
  // An ALTER TABLE of ours would commit what the statements before it may still roll back.
  if (change.position === 'later' && (session.inTransaction || !change.numbersRows)) return null;
  const columns = yield* columnsOf(change.table);
  if (columns.some(isInvisibleKey) && !change.namesOldKey && change.position !== 'later')
    return inFront(change, `DROP COLUMN ${invisibleKey}, AUTO_INCREMENT = 1`);

  const counted = columns.find(({ extra }) => extra.includes('auto_increment'));
  const isCounted = counted !== undefined && lowerAscii(counted.name) === change.numberedColumn;
  const order = columns.some(({ isKey }) => isKey) ? [] : sortOrder(columns, session.dialect);
  const work = { order, hasCounter: counted !== undefined };
  if (!change.numbersRows || isCounted || (order.length === 0 && !work.hasCounter)) return null;
  if (session.inTransaction && (yield* hasSyntaxError(change))) return null;
  return yield* numberRows(change, work);
}

function* numberRows(change: SentKeyChange, work: Equalizing): Script {
  // Under LOCK TABLES of the client, a new alias is not locked.
  const rows = yield `SELECT 1 FROM ${change.table} AS binraft_any_row LIMIT 1`;
  if (rows.error === null && rows.rows.length === 0) return null;
  const mayLock = change.position === 'alone' && !change.hasReferences;
  if (!mayLock || rows.error === tableNotLocked) return yield* equalize(change, work);

  // The lock keeps writers from changing the order or the counter before the rows are numbered.
  const locked = yield `LOCK TABLES ${change.table} WRITE`;
  if (isInterrupted(locked)) return locked;
  const next = yield* equalize(change, work);
  if (locked.error !== null) return next;
  const answer = next === null || typeof next === 'string' ? yield next : next;
  yield 'UNLOCK TABLES';
  return answer;
}

/** Empty when the table does not exist. */
function* columnsOf(table: string): ScriptSteps<readonly TableColumn[]> {
  const isHidden = (yield `SELECT @@${showInvisibleKeys} LIMIT 1`).rows[0]?.[0] === '0';
  if (isHidden) yield `SET ${showInvisibleKeys} = ON`;
  const { rows } = yield `SHOW COLUMNS FROM ${table}`;
  if (isHidden) yield `SET ${showInvisibleKeys} = OFF`;
  return rows.map(([name = '', type = '', , key, , extra = '']) => ({
    name,
    type,
    isKey: key === 'PRI',
    extra,
  }));
}

function isInvisibleKey({ name, isKey, extra }: TableColumn): boolean {
  return name === invisibleKey && isKey && extra === 'auto_increment INVISIBLE';
}

/** The quoted names of the columns that can be sorted by. */
function sortOrder(columns: readonly TableColumn[], dialect: SqlDialect): readonly string[] {
  return columns
    .filter(({ type, extra }) => !unsortable.test(type) && !/(?:VIRTUAL|STORED) GEN/.test(extra))
    .map(({ name }) => quoteName(name))
    .filter(
      (quoted) =>
        tokensOf(`${quoted},`, dialect)
          .map(({ kind }) => kind)
          .join() === 'name,mark',
    );
}

/**
 * A syntax error leaves a transaction open, whereas any other ALTER TABLE commits it. The added
 * clause always fails, so nothing else happens.
 */
function* hasSyntaxError(change: SentKeyChange): ScriptSteps<boolean> {
  return (yield inFront(change, 'ALTER INDEX `PRIMARY` VISIBLE')).error === syntaxError;
}

function* equalize(change: SentKeyChange, { order, hasCounter }: Equalizing): Script {
  const shown = yield* withoutAnsiMode(`SHOW CREATE TABLE ${change.table}`);
  const definition = shown.rows[0]?.[1] ?? '';
  if (!definition.startsWith('CREATE TABLE')) return null;
  const [, counter = '1'] = /^\).* ENGINE=\w+ AUTO_INCREMENT=(\d+)/m.exec(definition) ?? [];
  const setCounter = `AUTO_INCREMENT = ${counter}`;
  // Statements in front of the client's ALTER TABLE may still advance the counter.
  if (order.length === 0 && change.position !== 'later') return inFront(change, setCounter);
  const changes = [
    ...(hasCounter ? [setCounter] : []),
    ...(order.length > 0 ? [`ORDER BY ${order.join(', ')}`] : []),
  ];
  const answer = yield `ALTER TABLE ${change.table} ${changes.join(', ')}`;
  return isInterrupted(answer) ? answer : null;
}

/** The client's text with more changes in front of its own. */
function inFront({ sql, changesAt }: SentKeyChange, changes: string): string {
  return `${sql.slice(0, changesAt)} ${changes},${sql.slice(changesAt)}`;
}
