import * as fc from 'fast-check';
import type { Column } from '../catalog.ts';
import { quoteName, quoteText } from '../statement.ts';
import { at, position, sometimes, weighted, words } from './choices.ts';
import { familyOf, fittingValue, texts } from './values.ts';

/** Some are words with which refused statements begin. */
export const columnNames: readonly string[] = [
  ...['a', 'b', 'c', 'd', 'e', 'f'],
  ...['restart', 'größe', 'shutdown', 'my_row_id', 'sql_log_bin', 'x y'],
];

export const characterSets: readonly string[] = [
  'CHARACTER SET latin1',
  'CHARACTER SET utf8mb3',
  'CHARACTER SET utf8mb4',
  'COLLATE utf8mb4_unicode_ci',
  'COLLATE utf8mb4_bin',
  'CHARACTER SET sjis',
  'CHARACTER SET utf16',
  'CHARACTER SET cp1251',
  'CHARACTER SET gb18030',
  'CHARACTER SET binary',
];

const members: fc.Arbitrary<string> = fc
  .uniqueArray(fc.constantFrom(...texts), {
    minLength: 2,
    maxLength: 5,
    selector: (text) => text.trim().toLowerCase(),
  })
  .map((chosen) => chosen.map(quoteText).join(', '));

const textType: fc.Arbitrary<string> = fc
  .tuple(
    weighted(
      [4, fc.constantFrom('VARCHAR(20)', 'CHAR(16)', 'VARCHAR(300)')],
      [1, fc.constantFrom('TEXT', 'TINYTEXT', 'MEDIUMTEXT', 'LONGTEXT')],
      [2, members.map((list) => `ENUM(${list})`)],
      [1, members.map((list) => `SET(${list})`)],
    ),
    sometimes(5, ...characterSets),
  )
  .map((parts) => words(...parts));

export const columnType: fc.Arbitrary<string> = weighted(
  [
    8,
    fc.constantFrom(
      'INT',
      'BIGINT',
      'TINYINT',
      'SMALLINT UNSIGNED',
      'MEDIUMINT',
      'INT(4) ZEROFILL',
    ),
  ],
  [10, textType],
  [2, fc.constantFrom('DECIMAL(10, 3)', 'FLOAT', 'DOUBLE', 'REAL')],
  [3, fc.constantFrom('DATE', 'DATETIME', 'DATETIME(6)', 'TIMESTAMP', 'TIMESTAMP(3)')],
  [1, fc.constantFrom('TIME', 'TIME(2)', 'YEAR', 'BIT(8)')],
  [1, fc.constantFrom('VARBINARY(20)', 'BINARY(4)', 'TINYBLOB', 'BLOB', 'LONGBLOB')],
  [2, fc.constantFrom('JSON', 'JSON', 'GEOMETRY', 'POINT', 'VECTOR(2)')],
);

export type NamedType = Pick<Column, 'name' | 'type'>;

/** Writes the type and the attributes of a column, which may be computed from one of the others. */
export type Definition = (others: readonly NamedType[]) => string;

const hasLargeValues = (type: string): boolean =>
  /^(?:\w*text|\w*blob|json|geom|point|vector)/i.test(type);

export const ordinaryColumn: fc.Arbitrary<Definition> = fc
  .record({
    type: columnType,
    nullability: sometimes(3, 'NOT NULL'),
    fallback: weighted([3, fc.constant(null)], [1, fittingValue]),
    isAutomatic: fc.boolean(),
    extra: sometimes(8, "COMMENT 'größe 👍'", "COMMENT 'auto_increment'", 'INVISIBLE', 'UNIQUE'),
  })
  .map(({ type, nullability, fallback, isAutomatic, extra }) => () => {
    const literal = fallback?.({ type, isNullable: false });
    if (literal === undefined) return words(type, nullability, extra);
    if (isAutomatic && /^(?:DATETIME|TIMESTAMP)$/.test(type))
      return words(type, nullability, 'DEFAULT NOW() ON UPDATE NOW()', extra);
    const firstMember = /^(?:ENUM|SET)\(('.*?'), /.exec(type)?.[1];
    const written = hasLargeValues(type) ? `(${literal})` : (firstMember ?? literal);
    return words(type, nullability, `DEFAULT ${written}`, extra);
  });

const generatedColumn: fc.Arbitrary<Definition> = fc
  .record({ source: position, formula: position, storage: fc.constantFrom('STORED', 'VIRTUAL') })
  .map(({ source, formula, storage }) => (others) => {
    if (others.length === 0) return 'INT';
    const { name, type } = at(others, source);
    const [resultType, expression] = at(familyOf(type).derived, formula);
    return `${resultType} AS (${expression.replace('$', quoteName(name))}) ${storage}`;
  });

export const definition: fc.Arbitrary<Definition> = weighted(
  [6, ordinaryColumn],
  [1, generatedColumn],
);

/** The columns of an index, with a prefix length where MySQL demands one. */
export function keyParts(columns: readonly NamedType[], positions: readonly number[]): string {
  const chosen = new Set(positions.map((index) => at(columns, index)));
  return [...chosen]
    .map(({ name, type }) => quoteName(name) + (/^\w*(?:text|blob)/i.test(type) ? '(10)' : ''))
    .join(', ');
}

export const keyPositions: fc.Arbitrary<readonly number[]> = fc.array(position, {
  minLength: 1,
  maxLength: 2,
});
