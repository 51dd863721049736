import { quoteName } from '../../../base/quote-name.ts';
import {
  type ColumnFacts,
  type ExpressionFacts,
  type IndexFacts,
  referencesTo,
  type SchemaCatalog,
  type TableFacts,
} from './catalog.ts';
import { reachable } from './reachable.ts';
import { addKeySql, alterSql, isKeyless, type RefusedForm } from './refused-form.ts';

// The forms that are found in a table. DESIGN.md says what MySQL does with each.

/** Older appliers update any row that has the CRC-32 of the logged one. */
const exactUpdatesSince = 90_300;
const addKey = 'give the table a primary key';

export function tableForms(table: TableFacts, catalog: SchemaCatalog): readonly RefusedForm[] {
  if (!isKeyless(table)) return dayNames(table);
  return [...dayNames(table), ...spatialSearch(table, catalog), ...ambiguousUpdate(table, catalog)];
}

/** A generated column can read only those before it, but an ALTER TABLE may have reordered them. */
function dayColumnsOf({ columns }: TableFacts): ReadonlySet<string> {
  const found = new Set<string>();
  for (let size = -1; size < found.size;) {
    size = found.size;
    for (const { name, expression } of columns)
      if (expression !== null && namesDay(expression, found)) found.add(name);
  }
  return found;
}

function namesDay(expression: ExpressionFacts, dayColumns: ReadonlySet<string>): boolean {
  return expression.namesDay || expression.names.some((name) => dayColumns.has(name));
}

function dayNames(table: TableFacts): readonly RefusedForm[] {
  const days = dayColumnsOf(table);
  const form = (place: string, removal: string): RefusedForm => ({
    kind: 'name-of-day',
    object: table,
    reason: `${place} depends on DAYNAME or MONTHNAME, which each server computes in the locale of whichever session opened the table`,
    instead: "write DATE_FORMAT(x, '%W') or DATE_FORMAT(x, '%M')",
    removal,
  });
  const hasDay = ({ columns, expressions }: IndexFacts): boolean =>
    columns.some((name) => days.has(name)) || expressions.some((one) => namesDay(one, days));
  const dropping = (what: string, name: string): string =>
    alterSql(table, `DROP ${what} ${quoteName(name)}`);
  const stored = table.columns.find(({ name, isVirtual }) => days.has(name) && !isVirtual);
  const forms = [
    ...table.indexes
      .filter(hasDay)
      .map(({ name }) => form(name ? `its index ${name}` : 'an index', dropping('INDEX', name))),
    ...table.checks
      .filter(({ expression, isEnforced }) => isEnforced && namesDay(expression, days))
      .map(({ name }) => form('a CHECK constraint', dropping('CHECK', name))),
  ];
  if (table.partitionedBy?.some((name) => days.has(name)))
    return [...forms, form('its partitioning', alterSql(table, 'REMOVE PARTITIONING'))];
  if (stored === undefined || !isKeyless(table)) return forms;
  // The primary key of a partitioned table must have the columns of its partitioning.
  const sql = table.partitionedBy === null ? addKeySql(table) : dropping('COLUMN', stored.name);
  return [...forms, form(`it has no key, and its stored column ${stored.name}`, sql)];
}

function spatialSearch(table: TableFacts, catalog: SchemaCatalog): readonly RefusedForm[] {
  const usable = table.indexes.filter((one) => one.isVisible && one.expressions.length === 0);
  const spatial = usable.flatMap(({ type, columns }) => (type === 'spatial' ? columns : []));
  const ordinary = table.columns.filter(({ expression }) => expression === null);
  // MySQL puts unique indexes first. The order of the others can change when it rebuilds the table.
  if (usable.some(({ type }) => type === 'unique')) return [];
  if (!ordinary.some(({ name }) => spatial.includes(name))) return [];
  const events = catalog.triggers(table).map(({ firing }) => firing?.event);
  const canMarkRow =
    !events.includes('update') &&
    table.checks.length === 0 &&
    ordinary.length === table.columns.length &&
    ordinary.some(({ name }) => !spatial.includes(name));
  if (!events.includes('delete') || canMarkRow) return [];
  const reason =
    'it has a SPATIAL index, a DELETE trigger and no key, so a replica cannot find its rows without running the trigger again';
  return [
    { kind: 'spatial-search', object: table, reason, instead: addKey, removal: addKeySql(table) },
  ];
}

function ambiguousUpdate(table: TableFacts, catalog: SchemaCatalog): readonly RefusedForm[] {
  if (catalog.settings.version >= exactUpdatesSince) return [];
  const form = (cause: string): readonly RefusedForm[] => [
    {
      kind: 'ambiguous-update',
      object: table,
      reason: `it has ${cause} and no key, so a replica before MySQL 9.3 can update the wrong row`,
      instead: addKey,
      removal: addKeySql(table),
    },
  ];
  if (table.columns.some(({ name }) => name === 'fts_doc_id')) return form('the column FTS_DOC_ID');
  if (table.indexes.some((index) => dependsOnWriter(index, table)))
    return form("an index whose entries depend on the writer's time zone or locale,");
  const isUnique = (names: readonly string[]): boolean =>
    table.indexes.some(
      ({ type, isVisible, columns, expressions }) =>
        type === 'unique' &&
        isVisible &&
        expressions.length === 0 &&
        columns.every((name) => names.includes(name)),
    );
  const found = referencesTo(table, catalog).find(
    ({ key }) => /^(?:cascade|set null)$/.test(key.onUpdate) && !isUnique(key.parentColumns),
  );
  return found ? form(`a cascade to ${found.child.name} from columns that are not unique,`) : [];
}

/**
 * A node replaces an update by a delete and an insert, which compute the row's index entries again.
 * It finds the time zone of the old entries only for a functional index.
 */
function dependsOnWriter({ columns, expressions }: IndexFacts, table: TableFacts): boolean {
  const named = (names: readonly string[]): readonly ColumnFacts[] =>
    table.columns.filter(({ name }) => names.includes(name));
  const inputsOf = ({ expression, isVirtual }: ColumnFacts): readonly ColumnFacts[] =>
    isVirtual ? named(expression?.names ?? []) : [];
  const indexed = named([...columns, ...expressions.flatMap(({ names }) => names)]);
  const virtual = reachable(indexed, ({ name }) => name, inputsOf).filter((one) => one.isVirtual);
  return (
    [...expressions, ...virtual.map((one) => one.expression)].some((one) => one?.usesLocale) ||
    virtual.flatMap(inputsOf).some(({ isTimestamp }) => isTimestamp)
  );
}
