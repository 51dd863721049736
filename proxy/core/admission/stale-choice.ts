import { fromLatin1 } from '../../../base/bytes.ts';
import { CommandCode } from '../../../mysql-bridge/protocol/constants.ts';
import { tokensOf, unquoted } from '../../../mysql-bridge/sql/sql-lexer.ts';
import type { ToldError } from '../client-error.ts';
import type { Run } from '../wire/wire-cutter.ts';
import { staleMsMax } from './account-settings.ts';

/** A session's own bound on staleness; null goes back to the setting of its account. */
export interface StaleChoice {
  readonly staleMs: number | null;
}

const variable = 'binraft_stale_ms';
const namesVariable = new RegExp(variable, 'i');
const atSign = 0x40;
const unreadable: ToldError = {
  code: 'PROXY_SETTING_REFUSED',
  detail: `@${variable} takes a literal from 0 to ${staleMsMax}, or NULL, in a SET statement that is not prepared`,
};

/**
 * Reads `SET @binraft_stale_ms = N`. Returns null for a command that does not assign the variable,
 * and an error for a value that only the server could work out.
 */
export function staleChoiceOf(run: Run, text: Uint8Array | null): StaleChoice | ToldError | null {
  if (text === null || !text.includes(atSign)) return null;
  const sql = fromLatin1(text);
  if (!namesVariable.test(sql)) return null;
  const words = tokensOf(sql).map((token) => unquoted(token).toLowerCase());
  const at = words.findLastIndex((_, index) => isAssignment(words, index));
  if (at === -1) return null;
  const [value = '', end = ';'] = words.slice(words.indexOf('=', at) + 1);
  if (run.code !== CommandCode.query || ![',', ';'].includes(end)) return unreadable;
  if (value === 'null') return { staleMs: null };
  return /^\d+$/.test(value) && Number(value) <= staleMsMax
    ? { staleMs: Number(value) }
    : unreadable;
}

/** Whether a SET statement assigns the variable whose name stands at this index. */
function isAssignment(words: readonly string[], index: number): boolean {
  if (words[index] !== variable || words[index - 1] !== '@') return false;
  if (![':', '='].includes(words[index + 1] ?? '')) return false;
  const statementAt = words.lastIndexOf(';', index) + 1;
  return words[statementAt] === 'set' && ['set', ','].includes(words[index - 2] ?? '');
}
