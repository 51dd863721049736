import type { TokenList } from './token-list.ts';

// DDL whose text alone shows that another server would get another result from it. The proxy
// refuses it, and the leader rolls it back if the proxy could not see it.

/** The parts of a message: "WHAT is refused: REASON; INSTEAD". */
export interface Objection {
  readonly what: string;
  readonly reason: string;
  readonly instead: string;
}

/** These functions describe the session, and each node runs the statement in another session. */
const sessionFunctions: readonly string[] = [
  'current_role',
  'ps_current_thread_id',
  'roles_graphml',
];
/** These functions depend on the session's `block_encryption_mode`, which is not in the binlog. */
const encryptionFunctions: readonly string[] = ['aes_encrypt', 'aes_decrypt'];
/** In an ALTER TABLE, MySQL itself refuses these. In the schedule of an event, it does not. */
const changingFunctions: readonly string[] = [
  ...sessionFunctions,
  ...['sysdate', 'uuid', 'uuid_short', 'random_bytes', 'found_rows', 'row_count'],
  ...['get_lock', 'is_free_lock', 'is_used_lock', 'release_lock', 'release_all_locks'],
  ...['user', 'session_user', 'system_user'],
];
const ownDirectory = 'each node keeps its files in a directory of its own';

/** `clientSet` is the session's `character_set_client`. */
export function objectionToDdl(statement: TokenList, clientSet: string): Objection | null {
  if (!/^(?:create|alter)$/.test(statement.word(0))) return null;
  const isUtf8 = /^(?:utf8|binary|default)/.test(clientSet);
  switch (statement.kind) {
    case 'tablespace':
      return datafileObjection(statement);
    case 'event':
      return scheduleObjection(statement);
    case 'function':
      return returnTypeObjection(statement, isUtf8);
    case 'table':
    case 'index':
      return (
        functionObjection(statement) ??
        directoryObjection(statement) ??
        (isUtf8 ? null : boundsObjection(statement))
      );
    default:
      return null;
  }
}

/** The token index of the first call of one of these functions in this range; null if none. */
function findCall(
  statement: TokenList,
  names: readonly string[],
  { from, to }: { readonly from: number; readonly to: number },
): number | null {
  for (let at = from; at < to; at += 1) {
    const isCall = names.includes(statement.word(at)) && statement.mark(at + 1) === '(';
    const isName =
      /^(?:exists|index|insert|into|key|on|references|table|unique)$/.test(
        statement.word(at - 1),
      ) || statement.mark(at - 1) === '.';
    if (isCall && !isName) return at;
  }
  return null;
}

/** Names a call of one of these functions in this range, or a system variable; null if none. */
function findValue(
  statement: TokenList,
  names: readonly string[],
  range: { readonly from: number; readonly to: number },
): string | null {
  const call = findCall(statement, names, range);
  if (call !== null) return `${statement.word(call).toUpperCase()}()`;
  const readsSetting = statement.tokens
    .slice(range.from, range.to)
    .some((_, at) => [0, 1].every((next) => statement.mark(range.from + at + next) === '@'));
  return readsSetting ? 'a system variable' : null;
}

/** Names a value that differs between servers which run this text without MySQL's own binlog. */
export function changingValueIn(statement: TokenList): string | null {
  const names = [...changingFunctions, 'rand', 'last_insert_id', 'version', 'load_file'];
  return findValue(statement, names, { from: 0, to: statement.tokens.length });
}

/** CREATE TABLE … SELECT is replicated as rows, so its query may have anything. */
function definitionEnd(statement: TokenList): number {
  const at = statement.tokens.findIndex((_, index) => statement.word(index) === 'select');
  return at === -1 ? statement.tokens.length : at;
}

function functionObjection(statement: TokenList): Objection | null {
  const definition = { from: 0, to: definitionEnd(statement) };
  const encrypting = findCall(statement, encryptionFunctions, definition);
  if (encrypting !== null) {
    return {
      what: `${statement.word(encrypting).toUpperCase()}() in the definition of a table`,
      reason: 'other nodes would compute it by their own block_encryption_mode',
      instead: 'write its value into an ordinary column',
    };
  }
  const own = findCall(statement, sessionFunctions, definition);
  if (own === null || statement.word(0) !== 'alter') return null;
  return {
    what: `ALTER TABLE with ${statement.word(own).toUpperCase()}()`,
    reason: 'its value is another one on each node',
    instead: 'add the column without it, then UPDATE the rows',
  };
}

function directoryObjection(statement: TokenList): Objection | null {
  const hasPath = statement.tokens.some((_, at) => {
    const pathAt = statement.mark(at + 2) === '=' ? at + 3 : at + 2;
    const isOption =
      /^(?:data|index)$/.test(statement.word(at)) && statement.word(at + 1) === 'directory';
    return isOption && statement.name(pathAt).includes('/');
  });
  return hasPath ? { what: 'DATA DIRECTORY', reason: ownDirectory, instead: 'leave it out' } : null;
}

function datafileObjection(statement: TokenList): Objection | null {
  if (!/[/\\]/.test(statement.name(statement.find(0, 'datafile') + 1))) return null;
  const instead = "give the bare name of the file, as in 'shop.ibd'";
  return { what: 'ADD DATAFILE with a path', reason: ownDirectory, instead };
}

/** MySQL stores a bound as UTF-8, and reads it in the character set of whoever opens the table. */
function boundsObjection(statement: TokenList): Objection | null {
  const hasAccent = statement.tokens.slice(0, definitionEnd(statement)).some((_, at) => {
    const isBound = statement.word(at) === 'values' && /^(?:in|less)$/.test(statement.word(at + 1));
    const open = statement.after(at + 1, 'in', 'less', 'than');
    return isBound && hasText(statement, open, /[\x80-\xff]/);
  });
  if (!hasAccent) return null;
  return {
    what: 'a partition bound outside ASCII from a session that is not UTF-8',
    reason: 'each server would read the bound in another character set',
    instead: 'run SET NAMES utf8mb4 first',
  };
}

/** MySQL stores and logs `?` for such a character, and may be unable to load the function. */
function returnTypeObjection(statement: TokenList, isUtf8: boolean): Objection | null {
  const returnsAt = statement.afterBrackets(statement.afterObject);
  const isList = /^(?:enum|set)$/.test(statement.word(returnsAt + 1));
  if (!isUtf8 || !isList || !hasText(statement, returnsAt + 2, /[\xf0-\xf4]/)) return null;
  return {
    what: 'a four-byte character in RETURNS ENUM or RETURNS SET',
    reason: 'MySQL logs a question mark in its place',
    instead: 'return a VARCHAR',
  };
}

/** Whether a string in the brackets that open at this token matches. */
function hasText(statement: TokenList, open: number, pattern: RegExp): boolean {
  if (statement.mark(open) !== '(') return false;
  const inside = statement.tokens.slice(open, statement.afterBrackets(open));
  return inside.some(({ text }) => pattern.test(text));
}

/** The token range of an event's schedule, and of the clauses between it and the body. */
export function scheduleOf(statement: TokenList): { from: number; to: number } | null {
  const from = statement.afterObject;
  if (statement.word(from) !== 'on' || statement.word(from + 1) !== 'schedule') return null;
  return { from, to: statement.find(from, 'do') };
}

function scheduleObjection(statement: TokenList): Objection | null {
  const schedule = scheduleOf(statement);
  if (schedule === null) return null;
  const value = findValue(statement, changingFunctions, schedule);
  if (value === null) return null;
  return {
    what: `${value} in the schedule of an event`,
    reason: 'its value is another one on each node',
    instead: 'use NOW(), or put the value into a user variable first',
  };
}
