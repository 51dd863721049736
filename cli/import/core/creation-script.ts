import { utf8 } from '../../../base/bytes.ts';
import { quoteName } from '../../../base/quote-name.ts';
import { tableSql } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { decodeText, textOfBytes } from './parsed-sql.ts';
import {
  creationSettingsSql,
  type DetailedDefinition,
  definitionKinds,
  permissiveSettingsSql,
} from './stored-definition.ts';

/** An object, and the statements that create it, with one character for each byte. */
export interface Creation {
  readonly definition: DetailedDefinition;
  readonly statements: readonly string[];
}

/** Yields the objects in an order in which each finds what it needs, and no trigger sees a row. */
export function* creationScript(definitions: readonly DetailedDefinition[]): Generator<Creation> {
  const byKind = Map.groupBy(definitions, ({ kind }) => kind);
  byKind.set('view', inDependencyOrder(byKind.get('view') ?? []));
  const collations = new Map(
    byKind.get('schema')?.map(({ schema, properties }) => [schema, properties['collation']]),
  );
  const rank = (kind: DetailedDefinition['kind']): number => definitionKinds.indexOf(kind);
  for (const kind of [...byKind.keys()].sort((left, right) => rank(left) - rank(right)))
    for (const definition of byKind.get(kind) ?? [])
      yield {
        definition,
        statements: statementsOf(definition, collations.get(definition.schema) ?? ''),
      };
}

function statementsOf(definition: DetailedDefinition, schemaCollation: string): readonly string[] {
  const schema = textOfBytes(utf8(quoteName(definition.schema)));
  const collate = (collation: string): readonly string[] => [
    permissiveSettingsSql,
    `ALTER DATABASE ${schema} COLLATE \`${collation}\``,
  ];
  // The cluster may already have the schema, without tables and with another collation.
  if (definition.kind === 'schema')
    return [`CREATE DATABASE IF NOT EXISTS ${schema}`, ...collate(schemaCollation)];
  const create = [
    permissiveSettingsSql,
    `USE ${schema}`,
    creationSettingsSql(definition),
    definition.exactSql,
  ];
  // The variables of a stored program have the collation that its schema had at its creation.
  const original = definition.properties['database collation'] ?? schemaCollation;
  if (original === schemaCollation) return create;
  return [...collate(original), ...create, ...collate(schemaCollation)];
}

/** The server prints each view that another view uses with its schema. */
function inDependencyOrder(views: readonly DetailedDefinition[]): DetailedDefinition[] {
  const waiting = new Map(views.map((view) => [tableSql(view), view]));
  const ordered: DetailedDefinition[] = [];
  const visit = (name: string): void => {
    const view = waiting.get(name);
    if (view === undefined) return;
    waiting.delete(name);
    const text = decodeText(view.sql, view.properties['character_set_client'] ?? '');
    for (const other of waiting.keys()) if (text.includes(other)) visit(other);
    ordered.push(view);
  };
  for (const name of waiting.keys()) visit(name);
  return ordered;
}
