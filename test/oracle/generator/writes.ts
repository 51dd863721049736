import * as fc from 'fast-check';
import type { Catalog, Column, Table } from '../catalog.ts';
import { quoteName } from '../statement.ts';
import { at, onTable, position, sometimes, type Writer, weighted, words } from './choices.ts';
import { closeRow, closeValue, literalAt, neighbourhoodOf } from './close-values.ts';
import { hints, into, nameList, writableColumns } from './rows.ts';

// Single statements that change several rows, or one row several times.

function storedColumns({ columns }: Table): readonly Column[] {
  const stored = columns.filter((one) => !one.isGenerated);
  return stored.length === 0 ? columns : stored;
}

/** Writes a part of a statement. `prefix` qualifies the names of columns, such as `x.`. */
type Clause = (table: Table, prefix: string) => string;

/** Prefers the first column, which is usually the key. */
const columnPosition: fc.Arbitrary<number> = weighted([1, fc.constant(0)], [2, position]);

function onColumn(
  write: fc.Arbitrary<(name: string, column: Column) => string>,
): fc.Arbitrary<Clause> {
  return fc.tuple(columnPosition, write).map(([index, clause]) => (table, prefix) => {
    const column = at(storedColumns(table), index);
    return clause(prefix + quoteName(column.name), column);
  });
}

const noClause: fc.Arbitrary<Clause> = fc.constant(() => '');

const equality = onColumn(
  closeValue.map((write) => (name, column) => `${name} = ${write(column)}`),
);

const move = onColumn(
  position.map(
    (index) =>
      (name, { type }) =>
        `${name} = ${at(neighbourhoodOf(type).moves, index).replace('$', name)}`,
  ),
);

export const assignment: fc.Arbitrary<Clause> = weighted([1, equality], [2, move]);

const range = onColumn(
  position.map(
    (index) =>
      (name, { type }) =>
        at(neighbourhoodOf(type).conditions, index).replace('$', name),
  ),
);

const where: fc.Arbitrary<Clause> = weighted([2, equality], [1, range]).map(
  (condition) => (table, prefix) => `WHERE ${condition(table, prefix)}`,
);

const order = onColumn(
  fc
    .constantFrom('', 'DESC', 'DESC', 'LIMIT 2', 'DESC LIMIT 2')
    .map((rest) => (name) => words('ORDER BY', name, rest)),
);

const hint: fc.Arbitrary<string> = sometimes(20, ...hints);
const ignore: fc.Arbitrary<string> = sometimes(2, 'IGNORE');
const rows = fc.array(closeRow, { minLength: 1, maxLength: 4 });

/** Offers the table at this position a row for each key value. */
export function fill(index: fc.Arbitrary<number>): fc.Arbitrary<Writer> {
  return fc
    .tuple(index, fc.array(closeRow, { minLength: 4, maxLength: 6 }))
    .map(([chosen, values]) => (catalog) => {
      if (catalog.length === 0) return [];
      const table = at(catalog, chosen);
      const keyed = values.map((row, key) => row.with(0, literalAt(key)));
      return [`INSERT IGNORE ${into(table, keyed, storedColumns(table))}`];
    });
}

const insert: fc.Arbitrary<Writer> = onTable({ rows, hint, ignore }, (table, chosen) =>
  words('INSERT', chosen.hint, chosen.ignore, into(table, chosen.rows, writableColumns(table))),
);

const replace: fc.Arbitrary<Writer> = onTable(
  { rows: weighted([1, fc.tuple(closeRow)], [1, rows]), hint },
  (table, chosen) => words('REPLACE', chosen.hint, into(table, chosen.rows, storedColumns(table))),
);

const offeredValue = onColumn(fc.constant((name) => `${name} = VALUES(${name})`));

const upsert: fc.Arbitrary<Writer> = onTable(
  { rows, ignore, set: fc.oneof(offeredValue, assignment) },
  (table, chosen) =>
    words(
      'INSERT',
      chosen.ignore,
      into(table, chosen.rows, storedColumns(table)),
      `ON DUPLICATE KEY UPDATE ${chosen.set(table, '')}`,
    ),
);

const copy: fc.Arbitrary<Writer> = onTable(
  { verb: fc.constantFrom('REPLACE', 'INSERT IGNORE'), order },
  (table, chosen) => {
    const [name, list] = [quoteName(table.name), nameList(storedColumns(table))];
    const query = `SELECT DISTINCT ${list} FROM ${name} ${chosen.order(table, '')}`;
    return `${chosen.verb} INTO ${name} (${list}) ${query}`;
  },
);

const update: fc.Arbitrary<Writer> = onTable(
  {
    hint,
    ignore,
    set: assignment,
    where: weighted([2, noClause], [1, where]),
    order: weighted([1, noClause], [2, order]),
  },
  (table, chosen) =>
    words(
      'UPDATE',
      chosen.hint,
      chosen.ignore,
      `${quoteName(table.name)} SET ${chosen.set(table, '')}`,
      chosen.where(table, ''),
      chosen.order(table, ''),
    ),
);

const remove: fc.Arbitrary<Writer> = onTable(
  { ignore, where, order: weighted([1, noClause], [1, order]) },
  (table, chosen) =>
    words(
      'DELETE',
      chosen.ignore,
      `FROM ${quoteName(table.name)}`,
      chosen.where(table, ''),
      chosen.order(table, ''),
    ),
);

interface Join {
  readonly other: Table;
  /** Calls the first table `x`, and the other one `y`. */
  readonly condition: string;
}

/** Along each foreign key in either direction, and with some table by the first columns. */
function joinsOf(table: Table, catalog: Catalog, index: number): readonly Join[] {
  const join = (other: Table, left: string, right: string): Join => ({
    other,
    condition: `x.${quoteName(left)} = y.${quoteName(right)}`,
  });
  const some = at(catalog, index);
  return [
    ...catalog.flatMap((other) => [
      ...other.references
        .filter(({ parent }) => parent === table.name)
        .map(({ column, parentColumn }) => join(other, parentColumn, column)),
      ...table.references
        .filter(({ parent }) => parent === other.name)
        .map(({ column, parentColumn }) => join(other, column, parentColumn)),
    ]),
    join(some, at(table.columns, 0).name, at(some.columns, 0).name),
  ];
}

const joined: fc.Arbitrary<Writer> = onTable(
  {
    join: position,
    some: position,
    // Both fix the order of the tables, which would otherwise depend on each server's statistics.
    operator: fc.constantFrom('LEFT JOIN', 'STRAIGHT_JOIN'),
    form: position,
    ignore: sometimes(3, 'IGNORE'),
    sets: fc.tuple(assignment, assignment),
    where,
  },
  (table, chosen, catalog) => {
    const { other, condition } = at(joinsOf(table, catalog, chosen.some), chosen.join);
    const tables = `${quoteName(table.name)} x ${chosen.operator} ${quoteName(other.name)} y ON ${condition}`;
    const [left, right] = [chosen.sets[0](table, 'x.'), chosen.sets[1](other, 'y.')];
    const forms = [
      ...['x, y', 'y, x', 'y'].map((targets) =>
        words('DELETE', chosen.ignore, targets, 'FROM', tables),
      ),
      ...[`${left}, ${right}`, `${right}, ${left}`, right].map((list) =>
        words('UPDATE', chosen.ignore, tables, 'SET', list),
      ),
    ];
    return `${at(forms, chosen.form)} ${chosen.where(table, 'x.')}`;
  },
);

export const singleWrite: fc.Arbitrary<Writer> = weighted(
  [2, insert],
  [4, fill(position)],
  [3, replace],
  [3, upsert],
  [1, copy],
  [6, update],
  [2, remove],
  [4, joined],
);
