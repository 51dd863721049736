import { type TableName, tableSql } from '../sql/table-sql.ts';
import {
  type IndexFacts,
  isSameTable,
  type ObjectUse,
  objectKey,
  type ProgramFacts,
  referencesTo,
  type SchemaCatalog,
  type TableFacts,
} from './catalog.ts';
import { reachable } from './reachable.ts';
import { addKeySql, isKeyless, labelOf, type RefusedForm } from './refused-form.ts';

// The forms that are found in stored programs. DESIGN.md says what MySQL does with each.

export function procedureForms(
  procedure: ProgramFacts,
  catalog: SchemaCatalog,
): readonly RefusedForm[] {
  const { staleSetting } = procedure;
  const forms = hidingWriteForms(procedure, catalog);
  if (staleSetting === null) return forms;
  const reason = `it sets ${staleSetting} between a PREPARE and its EXECUTE, so other nodes would read prepared DDL with another setting`;
  const instead = 'put the PREPARE after the SET';
  return [...forms, { kind: 'stale-statement', ...dropping(procedure), reason, instead }];
}

/** For a trigger or a function, which run inside another statement. */
export function programForms(root: ProgramFacts, catalog: SchemaCatalog): readonly RefusedForm[] {
  const called = reachable([root], labelOf, ({ uses }) =>
    uses.flatMap((use) => (use.verb === 'call' && catalog.program('procedure', use)) || []),
  );
  const who = (program: ProgramFacts): string =>
    program === root ? 'it' : `it calls ${labelOf(program)}, which`;
  const dropped = dropping(root);
  const forms: RefusedForm[] = [];
  const rollsBack = called.find(({ rollsBackToSavepoint }) => rollsBackToSavepoint);
  if (rollsBack !== undefined)
    forms.push({
      kind: 'rollback-to-savepoint',
      ...dropped,
      reason: `${who(rollsBack)} runs ROLLBACK TO, so MySQL would keep rows of a failed statement without logging them`,
      instead: 'use SIGNAL, or use the savepoint in a procedure that only clients call',
    });
  const defines = called.find(({ definesTemporaryTable }) => definesTemporaryTable);
  if (defines !== undefined)
    forms.push({
      kind: 'temporary-table',
      ...dropped,
      reason: `${who(defines)} creates or drops a temporary table, so MySQL would log the rows of a failed statement`,
      instead: 'create the table beforehand and empty it with DELETE, or use a WITH clause',
    });
  const handled = called.flatMap(({ hidesErrors, uses }) => (hidesErrors ? uses : []));
  const failing = failingCascade(handled, catalog);
  if (failing === null) forms.push(...hidingWriteForms(root, catalog));
  else
    forms.push({
      kind: 'hidden-cascade-error',
      ...dropped,
      reason: `its handler can hide an error of an indexed expression in a cascade to ${labelOf(failing)}, and MySQL would not log the deleted rows`,
      instead: 'handle only the error numbers that you expect, or index a STORED column',
    });
  return [...forms, ...changedParentKey(root, catalog)];
}

function dropping(program: ProgramFacts): Pick<RefusedForm, 'object' | 'removal'> {
  return { object: program, removal: `DROP ${program.kind.toUpperCase()} ${tableSql(program)}` };
}

function hidingWriteForms(program: ProgramFacts, catalog: SchemaCatalog): readonly RefusedForm[] {
  const found = hidingWrite(program.uses, catalog);
  return found === null ? [] : [{ kind: 'hidden-cascade-error', ...dropping(program), ...found }];
}

/** Why a statement or a program with these uses is refused; null if it is not. */
export function hidingWrite(
  uses: readonly ObjectUse[],
  catalog: SchemaCatalog,
): Pick<RefusedForm, 'instead' | 'reason'> | null {
  const hiding = uses.filter(({ hidesError }) => hidesError);
  const failing = failingCascade(hiding, catalog);
  if (failing === null) return null;
  return {
    reason: `a REPLACE or a joined DELETE can hide an error of an indexed expression in its cascade to ${labelOf(failing)}, and MySQL would not log the deleted rows`,
    instead: 'use DELETE FROM one table, or INSERT … ON DUPLICATE KEY UPDATE',
  };
}

/** A table whose indexed expression can fail when one of these uses cascades a delete to it. */
function failingCascade(own: readonly ObjectUse[], catalog: SchemaCatalog): TableFacts | null {
  if (!catalog.settings.hasNativeCascades) return null;
  const cascade = (parent: TableName): readonly TableFacts[] =>
    referencesTo(parent, catalog).flatMap(({ child, key }) =>
      key.onDelete === 'cascade' ? [child] : [],
    );
  const uses = effectsOf(own, catalog);
  const children = uses.flatMap((use) => (use.verb === 'delete' ? cascade(use) : []));
  const reached = reachable(children, labelOf, cascade);
  return reached.find((table) => table.indexes.some((index) => canFail(index, table))) ?? null;
}

/** A virtual column has a type of its own, into which its value may not fit. */
function canFail(index: IndexFacts, table: TableFacts): boolean {
  const operands = index.expressions.flatMap(({ names }) => names);
  return (
    index.expressions.some(({ isPlain }) => !isPlain) ||
    table.columns.some(({ name, isText, isVirtual }) =>
      operands.includes(name) ? isVirtual || !isText : isVirtual && index.columns.includes(name),
    )
  );
}

/** Only these programs run between the read of a row and its change. */
function changedParentKey(root: ProgramFacts, catalog: SchemaCatalog): readonly RefusedForm[] {
  const { firing } = root;
  if (firing !== null && (!firing.isBefore || firing.event === 'insert')) return [];
  const cascade = (parent: TableName, assigned: readonly string[] = []): readonly KeyChange[] =>
    referencesTo(parent, catalog).flatMap(({ child, key }) => {
      const columns = key.columns.filter((_, at) => assigned.includes(key.parentColumns[at] ?? ''));
      const setsNull = key.onUpdate === 'set null';
      // A NULL can be inferred, unless the row may as well have been deleted.
      const isOpen = !setsNull || key.onDelete === 'cascade';
      const changes = (setsNull || key.onUpdate === 'cascade') && columns.length > 0;
      return changes ? [{ child, columns, isOpen }] : [];
    });
  // A function that the program calls has this form itself.
  const writes = effectsOf(root.uses, catalog, ({ verb }) => verb !== 'read');
  const keyless = reachable(
    writes.flatMap((use) => (use.verb === 'update' ? cascade(use, use.columns) : [])),
    (one) => `${labelOf(one.child)} ${one.columns} ${one.isOpen}`,
    (one) => cascade(one.child, one.columns),
  )
    .flatMap((one) => (one.isOpen ? [one.child] : []))
    .find((one) => isKeyless(one) && isSameTable(one, firing?.table ?? one, catalog.settings));
  if (keyless === undefined) return [];
  const reason = `it changes a key that cascades to ${labelOf(keyless)}, which has no key, so the log does not say which of its rows have changed`;
  const instead = 'give that table a primary key';
  return [
    { kind: 'changed-parent-key', object: root, reason, instead, removal: addKeySql(keyless) },
  ];
}

interface KeyChange {
  readonly child: TableFacts;
  readonly columns: readonly string[];
  readonly isOpen: boolean;
}

/** These uses, and those of the procedures, functions, triggers and views that they lead to. */
function effectsOf(
  uses: readonly ObjectUse[],
  catalog: SchemaCatalog,
  isFollowed: (use: ObjectUse) => boolean = () => true,
): readonly ObjectUse[] {
  const keyOf = (use: ObjectUse): string =>
    `${use.verb} ${use.columns} ${objectKey('table', use, catalog.settings)}`;
  return reachable(uses, keyOf, (use) => {
    if (!isFollowed(use)) return [];
    if (use.verb === 'call') return catalog.program('procedure', use)?.uses ?? [];
    const inView = catalog.program('view', use)?.uses ?? [];
    if (use.verb === 'read') return [...inView, ...(catalog.program('function', use)?.uses ?? [])];
    const fired = catalog.triggers(use).filter(({ firing }) => firing?.event === use.verb);
    // A view can rename columns, so an update of it may assign any that it mentions.
    const mentioned = inView.map(({ name }) => name.toLowerCase());
    const columns = use.verb === 'update' ? { columns: mentioned } : {};
    const written = inView.map((one) => ({ ...one, verb: use.verb, ...columns }));
    return [...inView, ...written, ...fired.flatMap((trigger) => trigger.uses)];
  });
}
