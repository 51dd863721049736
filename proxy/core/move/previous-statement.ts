import { fromUtf8 } from '../../../base/bytes.ts';

// Handles queries about the previous statement after a session has moved. FOUND_ROWS() is restored.
// The row count and the warnings cannot be, but they last only until the next statement.

/** The largest FOUND_ROWS() that is restored. A server needs up to 100 ms to count that far. */
export const foundRowsMax = 1_000_000;

/** Blanks and comments between two words, and the marks of a comment that MySQL executes. */
const gap = String.raw`(?:\s|/\*!\d*|\*/|/\*(?!!)(?:[^*]|\*(?!/))*\*/|(?:#|--)[^\n]*\n)*`;
const asksForDiagnostics = new RegExp(
  [
    String.raw`row_count\x60?${gap}\(`,
    String.raw`@@(?:\w+\s*\.\s*)?\x60?(?:warning|error)_count`,
    String.raw`show${gap}(?:count|warnings|errors)\b`,
    String.raw`get${gap}(?:current${gap})?diagnostics\b`,
  ].join('|'),
  'i',
);

/** Whether the text asks about the previous statement, itself or through one of `programs`. */
export function asksAboutPreviousStatement(text: Uint8Array, programs: readonly string[]): boolean {
  const sql = fromUtf8(text).toLowerCase();
  return asksForDiagnostics.test(sql) || programs.some((name) => hasWord(sql, name.toLowerCase()));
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
