import {
  catalogFacts,
  currentName,
  type DefinitionFacts,
  factDifference,
} from './definition-facts.ts';
import { bytesOfText, ParsedSql, type TokenRange } from './parsed-sql.ts';
import { targetOf } from './statement-target.ts';
import type { DetailedDefinition } from './stored-definition.ts';
import { TableDefinition } from './table-definition.ts';

// A file has no catalog to compare with, so these facts are read from its CREATE statements. They
// are the ones that a server would otherwise take from its own defaults.

const textType = /^(?:(?:var)?char|(?:tiny|medium|long)?text|enum|set)$/;

/** The character sets and collations that an adapted CREATE DATABASE or CREATE TABLE asks for. */
export function declaredFacts({ edited, dialect }: ParsedSql): DefinitionFacts {
  const sql = new ParsedSql(typeof edited === 'string' ? bytesOfText(edited) : edited, dialect);
  const target = targetOf(sql);
  const facts = new Map<string, string>();
  if (target === null) return facts;
  const { columns, options } = new TableDefinition(sql, target);
  const inherited = encodingOf(sql, options);
  if (inherited !== null) facts.set(...inherited);
  for (const { from, to } of columns) {
    const attributes = { from: from + 2, to };
    if (!textType.test(sql.word(from + 1)) || sql.find(attributes, 'binary') !== -1) continue;
    const [fact, value = 'binary'] = encodingOf(sql, attributes) ?? inherited ?? [];
    if (value !== 'binary') facts.set(`${fact} of column ${sql.name(from)}`, value);
  }
  return facts;
}

export function declaredDifference(
  declared: DefinitionFacts,
  copy: DetailedDefinition,
): string | null {
  const found = new Map(catalogFacts(copy));
  for (const [name, value] of [...found].filter(([one]) => one.startsWith('collation')))
    found.set(name.replace('collation', 'character set'), value.replace(/_.*/, ''));
  return factDifference([...declared.keys()], declared, found);
}

function encodingOf(
  sql: ParsedSql,
  range: TokenRange,
): readonly [fact: string, value: string] | null {
  const collate = sql.find(range, 'collate');
  const clause = collate === -1 ? sql.find(range, 'charset', 'character') : collate;
  if (clause === -1) return null;
  const next = sql.skip(clause + 1, 'set');
  const value = currentName(sql.name(sql.mark(next) === '=' ? next + 1 : next));
  return [collate === -1 ? 'character set' : 'collation', value];
}
