import * as fc from 'fast-check';
import { quoteText } from '../statement.ts';
import { at, weighted } from './choices.ts';

/** Texts that need more than ASCII, sort as equal, need escapes, or look like statements. */
export const texts: readonly string[] = [
  'a',
  'b',
  'Köln',
  '👍',
  'A',
  '表',
  '👎',
  '',
  'a ',
  "it's",
  'x; restart',
  '/* ; */ xa end',
  'да',
  '🎉',
  'c:\\\\dir',
];

/** Literals that fit most types of a family, and expressions or literals that may not. */
interface Family {
  readonly types: RegExp;
  readonly fitting: readonly string[];
  readonly daring: readonly string[];
  /** The type and the expression of generated columns; `$` stands for the source column. */
  readonly derived: readonly (readonly [type: string, expression: string])[];
}

const textFamily: Family = {
  types: /char|text/,
  fitting: texts.map(quoteText),
  daring: [
    "REPEAT('long', 400)",
    "_latin1 x'E4'",
    "x'FF'",
    '1 / 3',
    'MONTHNAME(NOW())',
    'DATABASE()',
    `'restart'`,
    '"quoted"',
  ],
  derived: [
    ['VARCHAR(40)', 'UPPER($)'],
    ['VARCHAR(40)', "CONCAT($, 'ü👍')"],
    ['INT', "$ = 'A'"],
    ['VARCHAR(40)', "$ || '1'"],
    ['BIGINT', 'CRC32($)'],
  ],
};

const families: readonly Family[] = [
  {
    types: /^(?:tiny|small|medium|big)?int/,
    fitting: ['1', '2', '3', '4', '5', '6', '7', '0', '100', '127'],
    daring: ['LAST_INSERT_ID()', '-1', 'LAST_INSERT_ID() + 1', '2147483647', "'12x'", '@v'],
    derived: [
      ['DECIMAL(30, 12)', '$ / 7'],
      ['BIGINT', '$ - 3'],
      ['DOUBLE', '1 / $'],
      ['VARCHAR(40)', 'FORMAT($, 2)'],
    ],
  },
  {
    types: /^(?:decimal|float|double)/,
    fitting: ['1.5', '2', '0.1', '-3.25', '0', '1234.875', '1.2345678'],
    daring: ['1 / 3', '1e30', '-0e0', '1234567.875', 'PI()'],
    derived: [
      ['DECIMAL(30, 12)', '$ / 7'],
      ['VARCHAR(40)', 'CONCAT($)'],
    ],
  },
  {
    types: /^(?:date|timestamp)/,
    fitting: ["'2024-02-29'", "'2021-01-03'", "'1999-12-31 23:59:59'", "'2030-06-01 12:00:00.5'"],
    daring: ['NOW(6)', "'0000-00-00'", "'2023-02-30'", 'FROM_UNIXTIME(86400)'],
    derived: [
      ['DATE', 'DATE($)'],
      ['INT', 'WEEK($)'],
      ['TIMESTAMP', '$ + INTERVAL 1 HOUR'],
      ['VARCHAR(40)', "DATE_FORMAT($, '%M %H')"],
      ['DATETIME', '$ + INTERVAL 1 DAY'],
      ['VARCHAR(40)', 'DAYNAME($)'],
    ],
  },
  {
    types: /^time/,
    fitting: ["'01:02:03'", "'-10:00:00'", "'838:59:59'", "'00:00:00.555'"],
    daring: ['CURTIME()', "'25:61:00'"],
    derived: [['INT', 'TIME_TO_SEC($)']],
  },
  {
    types: /^year/,
    fitting: ['2024', '1901', '2155', '0'],
    daring: ['69', '1800'],
    derived: [['INT', '$ + 1']],
  },
  {
    types: /^bit/,
    fitting: ["b'1'", "b'0'", "b'101'", "b'11'"],
    daring: ['255', '65536'],
    derived: [['INT', '$ + 1']],
  },
  {
    types: /^(?:enum|set)/,
    fitting: ['1', '2'],
    daring: ['3', '0', ...texts.map(quoteText)],
    derived: [['VARCHAR(40)', 'CONCAT($)']],
  },
  {
    types: /binary|blob/,
    fitting: ["x'01'", "x'00FF'", "'a'", "x'5C27'", "''"],
    daring: ["REPEAT(x'AB', 2000)", "'👍'"],
    derived: [['VARCHAR(40)', 'HEX($)']],
  },
  {
    types: /^json/,
    fitting: [`'{"k": 1}'`, `'[1, 2.50, null]'`, `'{"k": "👍"}'`, `'"a"'`, "'1.0'", "'1'"],
    daring: ["JSON_OBJECT('k', 1.10, 'day', CURDATE())", "'{'"],
    derived: [['VARCHAR(40)', "JSON_UNQUOTE(JSON_EXTRACT($, '$.k'))"]],
  },
  {
    types: /^(?:geom|point)/,
    fitting: ['POINT(1, 2)', 'POINT(0, 0)', 'POINT(-1.5, 3)'],
    daring: ["ST_GeomFromText('LINESTRING(0 0, 1 1)')", "ST_GeomFromText('POINT(1 2)', 4326)"],
    derived: [['VARCHAR(80)', 'ST_AsText($)']],
  },
  {
    types: /^vector/,
    fitting: ["x'0000803F'", "x'0000004000004040'"],
    daring: ["x'00'"],
    derived: [['INT', 'LENGTH($)']],
  },
];

export function familyOf(type: string): Family {
  return families.find(({ types }) => types.test(type.toLowerCase())) ?? textFamily;
}

/** Writes a value for a column of any type. */
export type Value = (column: { readonly type: string; readonly isNullable: boolean }) => string;

const position = fc.nat(119);

export const fittingValue: fc.Arbitrary<Value> = fc.noShrink(position).map(
  (chosen): Value =>
    ({ type }) =>
      at(familyOf(type).fitting, chosen),
);

const daringValue: fc.Arbitrary<Value> = fc.noShrink(position).map(
  (chosen): Value =>
    ({ type }) =>
      at(familyOf(type).daring, chosen),
);

const firstValue: Value = ({ type }) => at(familyOf(type).fitting, 0);
export const nullValue: Value = (column) => (column.isNullable ? 'NULL' : firstValue(column));

export const value: fc.Arbitrary<Value> = weighted(
  [1, fc.constant(firstValue)],
  [16, fittingValue],
  [3, daringValue],
  [2, fc.constant(nullValue)],
);

/** The values of a row. A table with more columns uses them again from the start. */
export const row: fc.Arbitrary<readonly Value[]> = fc.array(value, { minLength: 4, maxLength: 4 });
