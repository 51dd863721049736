import * as fc from 'fast-check';
import type { Column, Table } from '../catalog.ts';
import { quoteName, type Statement } from '../statement.ts';
import {
  at,
  onTable,
  position,
  type Step,
  sometimes,
  type Writer,
  weighted,
  words,
} from './choices.ts';
import { row, type Value, value } from './values.ts';

/** The columns for which an application supplies values. */
export function writableColumns({ columns }: Table): readonly Column[] {
  return columns.filter((one) => !one.isGenerated && !one.isAutoIncrement);
}

export function nameList(columns: readonly Column[]): string {
  return columns.map(({ name }) => quoteName(name)).join(', ');
}

function literalsOf(columns: readonly Column[], values: readonly Value[]): readonly string[] {
  return columns.map((column, index) => at(values, index)(column));
}

/** The part of an `INSERT` from `INTO` on. */
export function into(
  table: Table,
  rows: readonly (readonly Value[])[],
  columns: readonly Column[] = writableColumns(table),
): string {
  const tuples = rows.map((values) => `(${literalsOf(columns, values).join(', ')})`);
  return `INTO ${quoteName(table.name)} (${nameList(columns)}) VALUES ${tuples.join(', ')}`;
}

const someRows = fc.array(row, { minLength: 1, maxLength: 3 });

export const hints: readonly string[] = [
  "/*+ SET_VAR(sql_mode = '') */",
  "/*+ SET_VAR(time_zone = '+09:00') */",
  '/*+ SET_VAR(foreign_key_checks = 0) */',
];

export const insert: fc.Arbitrary<Writer> = onTable(
  {
    rows: someRows,
    verb: weighted([5, fc.constant('INSERT')], [2, fc.constantFrom('INSERT IGNORE', 'REPLACE')]),
    suppliesNumbers: weighted([7, fc.constant(false)], [1, fc.constant(true)]),
    hint: sometimes(25, ...hints, '/*+ SET_VAR(div_precision_increment = 20) */'),
  },
  (table, chosen) => {
    const columns = chosen.suppliesNumbers
      ? table.columns.filter((one) => !one.isGenerated)
      : writableColumns(table);
    const [verb = '', modifier = ''] = chosen.verb.split(' ');
    return words(verb, chosen.hint, modifier, into(table, chosen.rows, columns));
  },
);

/** Inserts that use up numbers of an AUTO_INCREMENT column and may leave no row behind. */
const failingInsert: fc.Arbitrary<Writer> = onTable(
  { values: row, form: position },
  (table, { values, form }) => {
    const once = `INSERT ${into(table, [values])}`;
    const failing: Value = () => '(SELECT 1 UNION SELECT 2)';
    const forms = [
      [once, once],
      ['BEGIN', once, 'ROLLBACK'],
      [`INSERT ${into(table, [values, [failing]])}`],
    ];
    return at(forms, form);
  },
);

/** Half of all changes apply to every row, because a random condition often matches none. */
const condition: fc.Arbitrary<(table: Table) => string> = weighted(
  [1, fc.constant(() => '')],
  [
    1,
    fc
      .tuple(position, fc.constantFrom('<>', '=', '>'), value)
      .map(([index, operator, write]) => ({ columns }: Table) => {
        const column = at(columns, index);
        return `WHERE ${quoteName(column.name)} ${operator} ${write(column)}`;
      }),
  ],
  [1, fc.constant(() => 'LIMIT 1')],
);

export const change: fc.Arbitrary<Writer> = onTable(
  { form: position, column: position, write: value, where: condition, values: row },
  (table, chosen) => {
    const name = quoteName(table.name);
    const writable = writableColumns(table);
    const column = at(writable.length === 0 ? table.columns : writable, chosen.column);
    const assignment = `${quoteName(column.name)} = ${chosen.write(column)}`;
    const where = chosen.where(table);
    const list = nameList(writable);
    const forms = [
      words(`UPDATE ${name} SET ${assignment}`, where),
      words(`DELETE FROM ${name}`, where || 'LIMIT 2'),
      words(`UPDATE IGNORE ${name} SET ${assignment}`, where),
      `INSERT ${into(table, [chosen.values])} ON DUPLICATE KEY UPDATE ${assignment}`,
      `INSERT INTO ${name} (${list}) SELECT ${list} FROM ${name}`,
      `INSERT INTO ${name} () VALUES ()`,
    ];
    return at(forms, chosen.form);
  },
);

const read: fc.Arbitrary<Writer> = onTable({ form: position }, (table, { form }) => {
  const name = quoteName(table.name);
  const forms = [
    `SELECT * FROM ${name}`,
    'SELECT LAST_INSERT_ID()',
    `SHOW CREATE TABLE ${name}`,
    `SELECT COUNT(*) INTO @v FROM ${name}`,
    `SHOW COLUMNS FROM ${name}`,
    'SHOW WARNINGS',
  ];
  return at(forms, form);
});

const transaction: fc.Arbitrary<Writer> = fc
  .tuple(insert, change, position)
  .map(([first, second, form]) => (catalog) => {
    const [one, two] = [first(catalog), second(catalog)];
    const forms = [
      ['BEGIN', ...one, ...two, 'COMMIT'],
      ['BEGIN', ...one, 'SAVEPOINT s', ...two, 'ROLLBACK TO s', 'COMMIT'],
      ['SET autocommit = 0', ...one, ...two, 'SET autocommit = 1'],
      ['START TRANSACTION', ...two, 'ROLLBACK AND CHAIN', ...one, 'COMMIT'],
    ];
    return at(forms, form);
  });

const underLock: fc.Arbitrary<Writer> = onTable({ rows: someRows }, (table, chosen) => [
  `LOCK TABLES ${quoteName(table.name)} WRITE`,
  `INSERT ${into(table, chosen.rows)}`,
  'UNLOCK TABLES',
]);

const throughTemporaryTable: fc.Arbitrary<Writer> = onTable(
  { engine: sometimes(2, 'ENGINE = MEMORY') },
  (table, { engine }) => {
    const [name, list] = [quoteName(table.name), nameList(writableColumns(table))];
    return [
      words('CREATE TEMPORARY TABLE scratch', engine, `SELECT * FROM ${name}`),
      `INSERT IGNORE INTO ${name} (${list}) SELECT ${list} FROM scratch`,
      'DROP TEMPORARY TABLE scratch',
    ];
  },
);

export const rowStatements: fc.Arbitrary<Writer> = weighted(
  [6, insert],
  [5, failingInsert],
  [6, change],
  [4, read],
  [1, transaction],
  [1, fc.oneof(underLock, throughTemporaryTable)],
);

/** An insert whose strings and numbers travel as parameters of a prepared statement. */
export const insertWithParameters: fc.Arbitrary<Step> = fc
  .tuple(position, row)
  .map(([index, values]) => (catalog) => {
    if (catalog.length === 0) return [];
    const table = at(catalog, index);
    const parameters: string[] = [];
    const bound = values.map(
      (write): Value =>
        (column) => {
          const literal = write(column);
          if (!/^'[^']*'$|^-?[\d.]+$/.test(literal)) return literal;
          parameters.push(literal.replaceAll("'", ''));
          return '?';
        },
    );
    return [{ sql: `INSERT ${into(table, [bound])}`, parameters }];
  });

/** Two transactions overlap, and the later one commits first: replicas see another order. */
export const overlappingWriters = (values = row): fc.Arbitrary<Step> =>
  fc
    .tuple(position, values, values, fc.constantFrom('COMMIT', 'COMMIT', 'ROLLBACK'))
    .map(([index, first, second, end]) => (catalog): readonly Statement[] => {
      if (catalog.length === 0) return [];
      const table = at(catalog, index);
      return [
        { session: 1, sql: 'BEGIN' },
        { session: 1, sql: `INSERT ${into(table, [first])}` },
        { session: 0, sql: `INSERT ${into(table, [second])}` },
        { session: 1, sql: end },
      ];
    });
