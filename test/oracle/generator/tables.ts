import * as fc from 'fast-check';
import type { Catalog, Column, Table } from '../catalog.ts';
import { quoteName } from '../statement.ts';
import {
  at,
  freeName,
  onTable,
  position,
  sometimes,
  type Writer,
  weighted,
  words,
} from './choices.ts';
import {
  characterSets,
  columnNames,
  definition,
  keyParts,
  keyPositions,
  type NamedType,
  ordinaryColumn,
} from './columns.ts';

const tableNames: readonly string[] = ['t', 'u', 'v', 'w', 'clone', 'büro', 'user', '表'];

/** Half of all names are plain, because a name outside ASCII is lost in some character sets. */
const namePosition: fc.Arbitrary<number> = weighted([1, fc.constant(0)], [1, position]);

export function newTableName(catalog: Catalog, index: number): string {
  return quoteName(freeName(tableNames, index, catalog));
}

const tableOptions: readonly string[] = [
  ...characterSets,
  'AUTO_INCREMENT = 500',
  'ROW_FORMAT = COMPACT',
  'ROW_FORMAT = COMPRESSED',
  "COMMENT 'für 👍'",
  'ENGINE = InnoDB',
];

type KeyClause = (columns: readonly NamedType[]) => string;

const keyOver = (kind: string): fc.Arbitrary<KeyClause> =>
  keyPositions.map((positions) => (columns) => `${kind} (${keyParts(columns, positions)})`);

const fixedClause = (...clauses: readonly string[]): fc.Arbitrary<KeyClause> =>
  fc.constantFrom(...clauses).map((clause) => () => clause);

const primaryKey: fc.Arbitrary<KeyClause> = weighted(
  [5, fixedClause('')],
  [4, fixedClause('id INT AUTO_INCREMENT PRIMARY KEY', 'id BIGINT AUTO_INCREMENT PRIMARY KEY')],
  [1, fixedClause('id SERIAL', 'id INT AUTO_INCREMENT, KEY (id)')],
  [2, keyOver('PRIMARY KEY')],
);

const otherKey: fc.Arbitrary<KeyClause> = weighted(
  [3, keyOver('UNIQUE')],
  [3, keyOver('INDEX')],
  [
    1,
    position.map(
      (index): KeyClause =>
        (columns) =>
          checkOf(at(columns, index)),
    ),
  ],
);

function checkOf({ name }: NamedType): string {
  return `CHECK (${quoteName(name)} IS NULL OR CONCAT(${quoteName(name)}) NOT IN ('3', 'Köln'))`;
}

export const createTable: fc.Arbitrary<Writer> = fc
  .record({
    name: namePosition,
    columns: fc.array(fc.tuple(namePosition, definition), { minLength: 1, maxLength: 4 }),
    primary: primaryKey,
    other: weighted([2, fixedClause('')], [1, otherKey]),
    option: sometimes(3, ...tableOptions),
    partitioning: sometimes(15, 'PARTITION BY KEY ($) PARTITIONS 2'),
  })
  .map((chosen) => (catalog) => {
    const columns: NamedType[] = [];
    for (const [index, define] of chosen.columns)
      columns.push({ name: freeName(columnNames, index, columns), type: define(columns) });
    const parts = [
      ...columns.map(({ name, type }) => `${quoteName(name)} ${type}`),
      chosen.primary(columns),
      chosen.other(columns),
    ].filter((part) => part !== '');
    const head = `CREATE TABLE ${newTableName(catalog, chosen.name)} (${parts.join(', ')})`;
    const partitioning = chosen.partitioning.replace('$', quoteName(at(columns, 0).name));
    return [words(head, chosen.option, partitioning)];
  });

const copyTable: fc.Arbitrary<Writer> = onTable(
  { name: namePosition, column: position, form: position },
  (table, { name, column, form }, catalog) => {
    const source = quoteName(table.name);
    const one = quoteName(at(table.columns, column).name);
    const forms = [
      `LIKE ${source}`,
      `AS SELECT * FROM ${source}`,
      `AS SELECT ${one}, CONCAT(${one}, 'é') AS joined, 1 / 3 AS third FROM ${source}`,
      `SELECT COUNT(*) AS n, MAX(${one}) AS highest FROM ${source}`,
      `SELECT y.${one} FROM ${source} x LEFT JOIN ${source} y ON FALSE`,
      `SELECT ${one} FROM ${source} UNION ALL SELECT NULL`,
      `(copy_id INT AUTO_INCREMENT PRIMARY KEY) SELECT ${one} FROM ${source}`,
    ];
    return `CREATE TABLE ${newTableName(catalog, name)} ${at(forms, form)}`;
  },
);

/** A temporary table is not in the binary log, so MySQL logs a definition of its own making. */
const copyThroughTemporaryTable: fc.Arbitrary<Writer> = onTable(
  { name: namePosition },
  (table, { name }, catalog) => [
    `CREATE TEMPORARY TABLE pattern LIKE ${quoteName(table.name)}`,
    `CREATE TABLE ${newTableName(catalog, name)} LIKE pattern`,
    'DROP TEMPORARY TABLE pattern',
  ],
);

/** Writes some clauses of an `ALTER TABLE`. */
type Alteration = (table: Table, catalog: Catalog) => readonly string[];

function modify({ name, type }: Column, attributes: string): string {
  return `MODIFY ${quoteName(name)} ${type} ${attributes}`;
}

/** The clauses that must precede a new primary key. */
function dropKey({ columns, indexes }: Table): readonly string[] {
  return [
    ...columns.filter((one) => one.isAutoIncrement).map((one) => modify(one, 'NOT NULL')),
    ...(indexes.includes('PRIMARY') ? ['DROP PRIMARY KEY'] : []),
  ];
}

const newKey: fc.Arbitrary<Alteration> = weighted<Alteration>(
  [
    3,
    keyPositions.map((positions) => (table) => [
      `ADD PRIMARY KEY (${keyParts(table.columns, positions)})`,
    ]),
  ],
  [
    4,
    fc
      .constantFrom(
        'INT AUTO_INCREMENT PRIMARY KEY',
        'BIGINT NOT NULL AUTO_INCREMENT PRIMARY KEY FIRST',
        'SERIAL',
      )
      .map((type) => (table) => [
        `ADD ${freeName(['id', 'nid', 'oid'], 0, table.columns)} ${type}`,
      ]),
  ],
  [
    1,
    position.map((index) => (table) => [
      `MODIFY ${quoteName(at(table.columns, index).name)} INT AUTO_INCREMENT PRIMARY KEY`,
    ]),
  ],
);

const widenKey: Alteration = ({ columns }) =>
  columns
    .filter((one) => one.isAutoIncrement)
    .map((one) => modify({ ...one, type: 'BIGINT UNSIGNED' }, 'NOT NULL AUTO_INCREMENT'));

const dropKeyColumns: Alteration = ({ columns }) =>
  columns.filter((one) => one.isKey).map((one) => `DROP COLUMN ${quoteName(one.name)}`);

const keyChange: fc.Arbitrary<Alteration> = weighted<Alteration>(
  [6, newKey.map((add) => (table, catalog) => [...dropKey(table), ...add(table, catalog)])],
  [1, newKey],
  [3, fc.constantFrom(dropKey, widenKey, dropKeyColumns)],
);

const columnChange: fc.Arbitrary<Alteration> = weighted<Alteration>(
  [
    4,
    fc
      .tuple(namePosition, definition, sometimes(4, 'FIRST'))
      .map(([index, define, where]) => ({ columns }) => [
        words('ADD', quoteName(freeName(columnNames, index, columns)), define(columns), where),
      ]),
  ],
  [
    2,
    fc.tuple(position, ordinaryColumn).map(([index, define]) => ({ columns }) => [
      `MODIFY ${quoteName(at(columns, index).name)} ${define([])}`,
    ]),
  ],
  [
    2,
    fc.tuple(position, position).map(([index, form]) => ({ columns }) => {
      const name = quoteName(at(columns, index).name);
      const forms = [
        `DROP COLUMN ${name}`,
        `RENAME COLUMN ${name} TO ${quoteName(freeName(columnNames, index, columns))}`,
        `ALTER ${name} DROP DEFAULT`,
        `ADD FULLTEXT (${name})`,
        `ADD INDEX ((CRC32(${name})))`,
        `ORDER BY ${name} DESC`,
      ];
      return [at(forms, form)];
    }),
  ],
);

const foreignKey: fc.Arbitrary<Alteration> = fc
  .tuple(position, fc.constantFrom('', 'ON DELETE CASCADE ON UPDATE CASCADE', 'ON DELETE SET NULL'))
  .map(([index, action]) => (table, catalog) => {
    const parent = at(catalog, index);
    const key = parent.columns.find((one) => one.isKey);
    if (key === undefined) return [];
    const name = freeName(['parent', 'parent2'], 0, table.columns);
    const target = `${quoteName(parent.name)} (${quoteName(key.name)})`;
    return [
      `ADD ${name} ${key.type}`,
      words(`ADD FOREIGN KEY (${name}) REFERENCES ${target}`, action),
    ];
  });

const otherChange: fc.Arbitrary<Alteration> = weighted<Alteration>(
  [2, otherKey.map((clause) => (table) => [`ADD ${clause(table.columns)}`])],
  [
    1,
    position.map(
      (index) =>
        ({ indexes }) =>
          indexes.length === 0 ? [] : [`DROP INDEX \`${at(indexes, index)}\``],
    ),
  ],
  [2, foreignKey],
  [
    2,
    fc
      .constantFrom(
        ...tableOptions,
        'FORCE',
        'CONVERT TO CHARACTER SET latin1',
        'CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_bin',
      )
      .map((clause) => () => [clause]),
  ],
);

export const alterTable: fc.Arbitrary<Writer> = onTable(
  {
    alterations: weighted(
      [5, fc.tuple(weighted([4, keyChange], [3, columnChange], [2, otherChange]))],
      [1, fc.array(fc.oneof(keyChange, columnChange, otherChange), { minLength: 2, maxLength: 2 })],
    ),
    algorithm: sometimes(6, 'ALGORITHM = COPY', 'ALGORITHM = INPLACE'),
  },
  (table, { alterations, algorithm }, catalog) => {
    const clauses = alterations.flatMap((alter) => alter(table, catalog));
    if (clauses.length === 0) return [];
    const all = algorithm === '' ? clauses : [...clauses, algorithm];
    return `ALTER TABLE ${quoteName(table.name)} ${all.join(', ')}`;
  },
);

const wholeTable: fc.Arbitrary<Writer> = onTable(
  { form: position, name: namePosition, column: position },
  (table, { form, name, column }, catalog) => {
    const own = quoteName(table.name);
    const one = quoteName(at(table.columns, column).name);
    const forms = [
      `TRUNCATE ${own}`,
      `RENAME TABLE ${own} TO ${newTableName(catalog, name)}`,
      `DROP TABLE ${own}`,
      `OPTIMIZE TABLE ${own}`,
      `ANALYZE TABLE ${own}`,
      `CREATE INDEX by_one ON ${own} (${one} DESC)`,
      `ALTER TABLE ${own} PARTITION BY KEY (${one}) PARTITIONS 3`,
      `CREATE TABLE IF NOT EXISTS ${own} (other INT)`,
      `ALTER DATABASE ${at(characterSets, column)}`,
    ];
    return at(forms, form);
  },
);

export const tableStatements: fc.Arbitrary<Writer> = weighted(
  [8, alterTable],
  [2, createTable],
  [2, weighted([3, copyTable], [1, copyThroughTemporaryTable])],
  [1, wholeTable],
);
