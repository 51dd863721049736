import { fromUtf8 } from '../../../base/bytes.ts';
import { anyProgram } from '../../../mysql-bridge/formats/protocol/holdings.ts';
import { SqlLexer } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';

// Handles queries about the previous statement after a session has moved. FOUND_ROWS() is restored.
// The row count and the warnings cannot be, but they last only until the next statement.

/** The largest FOUND_ROWS() that is restored. A server needs up to 100 ms to count that far. */
export const foundRowsMax = 1_000_000;

const semicolon = 0x3b;
const backslash = 0x5c;
/** Blanks and comments between two words, and the marks of a comment that MySQL executes. */
const gap = String.raw`(?:\s|/\*!\d*|\*/|/\*(?!!)(?:[^*]|\*(?!/))*\*/|(?:#|--)[^\n]*\n)*`;
const asksForRowCount = new RegExp(
  String.raw`row_count\x60?${gap}\(|get${gap}(?:current${gap})?diagnostics\b`,
);
const asksForWarnings = new RegExp(
  String.raw`@@(?:\w+\s*\.\s*)?\x60?(?:warning|error)_count|show${gap}(?:count|warnings|errors)\b`,
);

/** What a session has left behind on its former server, besides the row count. */
export interface LostDiagnostics {
  /** The stored programs that may ask for the row count. */
  readonly programs: readonly string[];
  readonly hadWarnings: boolean;
}

/** Whether the text asks for something that is lost, itself or through a stored program. */
export function asksAboutPreviousStatement(text: Uint8Array, lost: LostDiagnostics): boolean {
  const sql = fromUtf8(text).toLowerCase();
  if (asksForRowCount.test(sql) || (lost.hadWarnings && asksForWarnings.test(sql))) return true;
  return lost.programs.some((name) => name === anyProgram || mayName(sql, name.toLowerCase()));
}

/** Quotes are doubled in a name, and other characters than ASCII depend on the character set. */
function mayName(sql: string, name: string): boolean {
  if (sql.includes('\ufffd') && /\P{ASCII}/u.test(name)) return true;
  return [name, name.replaceAll('`', '``'), name.replaceAll('"', '""')].some((spelling) =>
    hasWord(sql, spelling),
  );
}

/** Returns the whole text if the end of its first statement depends on the SQL mode. */
export function firstStatement(text: Uint8Array): Uint8Array {
  if (!text.includes(semicolon)) return text;
  let end = text.length;
  const lexer = new SqlLexer((token, start) => {
    if (token.kind === 'mark' && token.text === ';') end = Math.min(end, start);
  });
  lexer.push(text);
  const first = text.subarray(0, end);
  return first.includes(backslash) ? text : first;
}

function hasWord(sql: string, word: string): boolean {
  for (let at = sql.indexOf(word); at >= 0; at = sql.indexOf(word, at + 1))
    if (!/\w/.test(sql.charAt(at - 1) + sql.charAt(at + word.length))) return true;
  return false;
}

/** A query after which FOUND_ROWS() is `count`. Rows that LIMIT skips are counted, but not sent. */
export function queryThatFinds(count: number): string {
  if (count <= 1) return `SELECT 1 LIMIT ${count}`;
  const digits = Array.from({ length: 10 }, (_, digit) => `ROW(${digit})`);
  const places = [...String(count - 1)].map((_, position) => `digits AS place${position}`);
  return `WITH digits AS (VALUES ${digits.join(', ')})
    SELECT /*+ SET_VAR(sql_big_selects = ON) */ 1 FROM ${places.join(', ')} LIMIT ${count - 1}, 1`;
}
