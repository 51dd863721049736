import { fromLatin1 } from '../../../base/bytes.ts';
import { type SqlDialect, tokensOf } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { StatementKind } from '../statement-kind.ts';

/** CALL and EXECUTE are among these, because their text does not show what they do. */
const growing: ReadonlySet<string> = new Set([
  'call',
  'create',
  'delete',
  'execute',
  'import',
  'insert',
  'load',
  'optimize',
  'replace',
  'update',
]);

/**
 * Whether a command must be refused while the disk is full. `text` is null for a prepared
 * statement. DELETE needs space too: its rows go to the logs, and its table does not shrink.
 */
export function needsSpace(
  kind: StatementKind,
  text: Uint8Array | null,
  dialect?: SqlDialect,
): boolean {
  if (kind === 'none') return false;
  if (kind === 'write') return true;
  if (text === null) return kind === 'other';
  const words = tokensOf(fromLatin1(text), dialect).map((token) =>
    token.kind === 'word' || token.kind === 'mark' ? token.text : '?',
  );
  return words.join(' ').split(';').some(grows);
}

function grows(statement: string): boolean {
  const [first = '', second] = statement.trim().split(' ', 2);
  if (first === 'with') return /\) (?:update|delete) /.test(statement);
  if (first !== 'alter') return growing.has(first);
  return second === 'table' && !/ (?:drop|truncate) partition /.test(statement);
}
