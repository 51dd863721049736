import type { CatalogObject, ObjectFacts, ObjectUse, SchemaCatalog } from './catalog.ts';
import { ownersOf } from './changed-catalog.ts';
import { procedureForms, programForms } from './program-forms.ts';
import type { RefusedForm } from './refused-form.ts';
import { tableForms } from './table-forms.ts';

/** The refused forms of this object. The proxy, the status and imports all ask here. */
export function refusedForms(
  object: CatalogObject,
  catalog: SchemaCatalog,
): readonly RefusedForm[] {
  if (object.kind === 'table') {
    const table = catalog.table(object);
    return table === null ? [] : tableForms(table, catalog);
  }
  const program = object.kind === 'view' ? null : catalog.program(object.kind, object);
  if (program === null) return [];
  return program.kind === 'procedure'
    ? procedureForms(program, catalog)
    : programForms(program, catalog);
}

/** The other tables in which this definition can complete a form. */
export function affectedTables(facts: ObjectFacts): readonly CatalogObject[] {
  const changing =
    facts.kind === 'table'
      ? facts.foreignKeys.filter(({ onUpdate }) => /^(?:cascade|set null)$/.test(onUpdate))
      : null;
  const tables = changing?.map(({ parent }) => parent) ?? ownersOf(facts);
  return tables.map(({ schema, name }) => ({ kind: 'table', schema, name }));
}

/**
 * Whether this definition can complete a form in some other trigger or function. It can if the
 * worst possible function that uses it has one. Most definitions are thus spared a search.
 */
export function affectsPrograms(facts: ObjectFacts, catalog: SchemaCatalog): boolean {
  const isProcedure = facts.kind === 'procedure';
  const worst = {
    kind: 'function',
    schema: facts.schema,
    name: '',
    firing: null,
    uses: worstUses(facts),
    rollsBackToSavepoint: isProcedure && facts.rollsBackToSavepoint,
    definesTemporaryTable: isProcedure && facts.definesTemporaryTable,
    hidesErrors: true,
    staleSetting: null,
  } as const;
  return programForms(worst, catalog).length > 0;
}

function worstUses(facts: ObjectFacts): readonly ObjectUse[] {
  if (facts.kind === 'table')
    return facts.foreignKeys.flatMap(({ parent, parentColumns, onDelete, onUpdate }) => [
      ...(onDelete === 'cascade' ? [{ verb: 'delete', ...parent } as const] : []),
      ...(onUpdate === 'cascade'
        ? [{ verb: 'update', ...parent, columns: parentColumns } as const]
        : []),
    ]);
  if (facts.kind !== 'view') return facts.uses;
  const { schema, name } = facts;
  return [
    { verb: 'delete', schema, name },
    { verb: 'update', schema, name },
  ];
}
