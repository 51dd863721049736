import { fromLatin1 } from '../../../base/bytes.ts';
import { CommandCode } from '../../../mysql-bridge/formats/protocol/constants.ts';
import {
  type SqlDialect,
  type SqlToken,
  tokensOf,
} from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { Run } from '../wire/wire-cutter.ts';

/**
 * What admission has to do with a command:
 *
 * - `free`: nothing. The command reads no table and starts no work, and pools send it on their own.
 * - `lookup`: it needs a fresh schema, and takes no slot.
 * - `begin`: it opens a transaction, so it needs fresh data and a slot.
 * - `work`: the same, and it is timed.
 */
export type CommandWeight = 'free' | 'lookup' | 'begin' | 'work';

/** A longer statement counts as `work`. The queries of drivers after a login are shorter. */
const lightBytesMax = 4096;
/** A fast path that classifies most statements without the lexer. */
const namesTable = /^\s*(?:select\s[^'"`#/-]*\sfrom|insert|update|delete)\s/i;

const weightsByWord: ReadonlyMap<string, CommandWeight> = new Map([
  ['set', 'free'],
  ['kill', 'free'],
  ['commit', 'free'],
  ['rollback', 'free'],
  ['unlock', 'free'],
  ['use', 'lookup'],
  ['begin', 'begin'],
  ['start', 'begin'],
]);

/** `text` is the SQL of the command, as much as has arrived; null if it carries none. */
export function weightOf(run: Run, text: Uint8Array | null, dialect?: SqlDialect): CommandWeight {
  switch (run.code) {
    case CommandCode.query:
      return text !== null && run.isLast ? weightOfText(text, dialect) : 'work';
    case CommandCode.stmtExecute:
      return 'work';
    case CommandCode.stmtPrepare:
    case CommandCode.initDb:
      return 'lookup';
    default:
      return 'free';
  }
}

function weightOfText(text: Uint8Array, dialect?: SqlDialect): CommandWeight {
  if (text.length > lightBytesMax) return 'work';
  const sql = fromLatin1(text);
  if (namesTable.test(sql)) return 'work';
  const tokens = tokensOf(sql, dialect);
  const words = (isMark(tokens.at(-1), ';') ? tokens.slice(0, -1) : tokens).map(wordOf);
  const [first = '', second] = words;
  // Without brackets, a table or a second statement, nothing can be read or called.
  if (words.some((word) => ['(', ';', 'from', 'table'].includes(word))) return 'work';
  // Drivers read system variables after a login, and warnings after a statement.
  if (['select @', 'show warnings'].includes(`${first} ${second}`)) return 'free';
  const chainAt = words.indexOf('chain');
  if (chainAt !== -1 && words[chainAt - 1] === 'and') return 'begin';
  return weightsByWord.get(first) ?? 'work';
}

function isMark(token: SqlToken | undefined, text: string): boolean {
  return token?.kind === 'mark' && token.text === text;
}

function wordOf({ kind, text }: SqlToken): string {
  return kind === 'word' || kind === 'mark' ? text : '';
}
