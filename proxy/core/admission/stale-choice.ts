import { fromLatin1, latin1 } from '../../../base/bytes.ts';
import { CommandCode } from '../../../mysql-bridge/formats/protocol/constants.ts';
import { type SqlDialect, tokensOf } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { ProxyClientError } from '../client-error.ts';
import type { Run } from '../wire/wire-cutter.ts';
import { staleMsMax } from './account-settings.ts';

/** A session's own bound on staleness; null stands for the setting of its account. */
type Bound = number | null;

const variable = 'binraft_stale_ms';
const namesVariable = new RegExp(variable, 'i');
const atSign = 0x40;
const unreadable: ProxyClientError = {
  code: 'PROXY_SETTING_REFUSED',
  detail: `@${variable} takes a literal from 0 to ${staleMsMax}, or NULL, in a SET statement that is not prepared`,
};

/**
 * Tracks `SET @binraft_stale_ms = N`. After an error it is unknown which assignments of a command
 * took effect, so the strictest possible bound applies until the next assignment.
 */
export class SessionStaleness {
  #possible: readonly Bound[];
  /** The values that the current command assigns, in order. */
  #assigned: readonly Bound[] = [];

  constructor(bound: Bound = null) {
    this.#possible = [bound];
  }

  get isChosen(): boolean {
    return this.#assigned.length > 0 || this.#possible.some((bound) => bound !== null);
  }

  /** The bound for the command under way; undefined if there is none. */
  boundWith(ofAccount: number | undefined): number | undefined {
    const bounds = [...this.#possible, ...this.#assigned].flatMap((own) => own ?? ofAccount ?? []);
    return bounds.length === 0 ? undefined : Math.min(...bounds);
  }

  /** Takes the next command. Returns an error for a value that only the server could work out. */
  read(run: Run, text: Uint8Array | null, dialect?: SqlDialect): ProxyClientError | null {
    const assigned = run.code === CommandCode.resetConnection ? [null] : assignedBy(text, dialect);
    const isPrepared = run.code === CommandCode.stmtPrepare && assigned?.length !== 0;
    this.#assigned = isPrepared ? [] : (assigned ?? []);
    return assigned === null || isPrepared ? unreadable : null;
  }

  /** Returns whether the command may have changed the bound. */
  answered({ hasFailed }: { readonly hasFailed: boolean }): boolean {
    if (this.#assigned.length === 0) return false;
    const own = this.boundWith(undefined) ?? null;
    const mayBeOfAccount = [...this.#possible, ...this.#assigned].includes(null);
    this.#possible = hasFailed ? [own, mayBeOfAccount ? null : own] : this.#assigned.slice(-1);
    this.#assigned = [];
    return true;
  }
}

/** The bound that the statements of a moved session assign; null if they assign none. */
export function restoredBound(statements: readonly string[]): Bound {
  return statements.flatMap((sql) => assignedBy(latin1(sql)) ?? []).at(-1) ?? null;
}

/** Returns null if one of the values is not a literal in range. */
function assignedBy(text: Uint8Array | null, dialect?: SqlDialect): readonly Bound[] | null {
  if (text === null || !text.includes(atSign)) return [];
  const sql = fromLatin1(text);
  if (!namesVariable.test(sql)) return [];
  const words = tokensOf(sql, dialect).map((token) => token.text.toLowerCase());
  const bounds: Bound[] = [];
  for (const at of words.keys().filter((index) => isAssignment(words, index))) {
    const valueAt = words.indexOf('=', at) + 1;
    const [value = '', end = ';'] = words.slice(valueAt, valueAt + 2);
    const isLiteral = value === 'null' || (/^\d+$/.test(value) && Number(value) <= staleMsMax);
    if (!isLiteral || ![',', ';'].includes(end)) return null;
    bounds.push(value === 'null' ? null : Number(value));
  }
  return bounds;
}

/** Whether a SET statement assigns the variable whose name is at this index. */
function isAssignment(words: readonly string[], index: number): boolean {
  if (words[index] !== variable || words[index - 1] !== '@') return false;
  if (![':', '='].includes(words[index + 1] ?? '')) return false;
  const statementAt = words.lastIndexOf(';', index) + 1;
  return words[statementAt] === 'set' && ['set', ','].includes(words[index - 2] ?? '');
}
