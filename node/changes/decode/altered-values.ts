import { isWord, nameLength } from '../../../mysql-bridge/formats/sql/ddl-objects.ts';
import type { DdlToken } from '../../../mysql-bridge/formats/sql/statement-tokens.ts';

// The log has neither the old definition of a table, nor the rows that ALTER TABLE has converted.

/** STRICT_TRANS_TABLES and STRICT_ALL_TABLES. */
const strictModes = 3n << 21n;
const addsNoColumn =
  /^(?:index|key|unique|fulltext|spatial|foreign|check|constraint|partition)(?: |$)/;
const fillsColumn = /(?:^| )(?:not null|default (?!null)|as |auto_increment|serial|primary)/;
/** In a strict mode, MySQL refuses to convert a value to these types unless it keeps its text. */
const losslessType = /^(?:varchar|(?:tiny|medium|long)?text)$/;

/**
 * Whether ALTER TABLE can give existing rows other values or another key. `tokens` begin with the
 * name of the table.
 */
export function mayChangeValues(tokens: readonly DdlToken[], sqlMode: bigint): boolean {
  const isStrict = (sqlMode & strictModes) !== 0n;
  const clauses: DdlToken[][] = [[]];
  for (const token of tokens.slice(nameLength(tokens, 0))) {
    if (token.depth === 0 && isWord(token, ',')) clauses.push([]);
    else clauses.at(-1)?.push(token);
  }
  return clauses.some((clause) => changesValues(clause, isStrict));
}

function changesValues(clause: readonly DdlToken[], isStrict: boolean): boolean {
  const [verb, ...rest] = clause.map(({ word }) => word);
  const words = rest[0] === 'column' ? rest.slice(1) : rest;
  const text = words.join(' ');
  if (/(?:^| )primary key/.test(text)) return true;
  if (verb === 'add') return !addsNoColumn.test(text) && fillsColumn.test(text);
  if (verb === 'modify' || verb === 'change') {
    const type = words[verb === 'modify' ? 1 : 2] ?? '';
    return !isStrict || !losslessType.test(type) || /(?: as | binary)/.test(text);
  }
  // Table options can stand in front of this clause.
  return ` ${verb} ${text}`.includes(' convert to ') && (!isStrict || / binary/.test(text));
}
