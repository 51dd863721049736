import * as fc from 'fast-check';

// Columns of every type, with SQL for their values. Values may be out of range or unknown to the
// character set: the server stores what it can, and SELECT says what that is.

export interface ColumnKind {
  /** The type, as CREATE TABLE spells it. */
  readonly type: string;
  readonly value: fc.Arbitrary<string>;
}

const hex = (value: Uint8Array): string => `x'${Buffer.from(value).toString('hex')}'`;
const textSql = (value: string): string => `CONVERT(${hex(Buffer.from(value))} USING utf8mb4)`;
const upTo = (max: number): fc.Arbitrary<number> => fc.integer({ min: 0, max });
const padded = (max: number, width = 2): fc.Arbitrary<string> =>
  upTo(max).map((value) => String(value).padStart(width, '0'));
const digits = (count: number): fc.Arbitrary<string> =>
  fc.string({ unit: fc.constantFrom(...'00199234567'), maxLength: count, size: 'max' });
const sign = fc.constantFrom('', '-');

const text = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.string({
    unit: fc.constantFrom(...'a "\\\'\n\0äß€Жשא日本語ｱ한😀~'),
    maxLength: 300,
    size: 'max',
  }),
);
const bytes = fc.uint8Array({ maxLength: 300, size: 'max' }).map(hex);
const double = fc.oneof(
  fc.double({ noNaN: true, noDefaultInfinity: true }),
  fc.tuple(fc.integer(), fc.integer({ min: -25, max: 20 })).map(([m, e]) => Number(`${m}e${e}`)),
);
const doubleSql = double.map((value) => value.toExponential());
const fraction = padded(999_999, 6);
const date = fc.tuple(padded(9999, 4), padded(12), padded(28)).map((parts) => parts.join('-'));
const clock = fc.tuple(padded(59), padded(59), fraction).map(([m, s, f]) => `${m}:${s}.${f}`);
const datetime = fc.tuple(date, padded(23), clock).map(([d, h, rest]) => `'${d} ${h}:${rest}'`);
const time = fc.tuple(sign, upTo(838), clock).map(([s, h, rest]) => `'${s}${h}:${rest}'`);
const decimalSql = (whole: number, scale: number): fc.Arbitrary<string> =>
  fc.tuple(sign, digits(whole), digits(scale)).map(([s, w, f]) => `${s}0${w}.${f}0`);

const json = fc.letrec<{ value: string; scalar: string }>((tie) => ({
  scalar: fc.oneof(
    fc.constantFrom('NULL', 'TRUE', 'FALSE', `REPEAT('x', 70000)`, `CAST('-0.0' AS JSON)`),
    fc.integer({ min: -70_000, max: 70_000 }).map(String),
    fc.bigInt({ min: -(2n ** 63n), max: 2n ** 64n - 1n }).map(String),
    fc.nat().map((value) => `CAST(${value} AS UNSIGNED)`),
    doubleSql,
    text.map(textSql),
    bytes,
    decimalSql(20, 12),
    date.map((value) => `CAST('${value}' AS DATE)`),
    datetime.map((value) => `CAST(${value} AS DATETIME(6))`),
    time.map((value) => `CAST(${value} AS TIME(6))`),
  ),
  value: fc.oneof(
    { maxDepth: 2 },
    tie('scalar'),
    fc.array(tie('value'), { maxLength: 5 }).map((items) => `JSON_ARRAY(${items})`),
    fc
      .array(fc.tuple(text.map(textSql), tie('value')), { maxLength: 5 })
      .map((pairs) => `JSON_OBJECT(${pairs.flat()})`),
  ),
})).value;

const integers = fc
  .tuple(
    fc.constantFrom(['TINY', 8], ['SMALL', 16], ['MEDIUM', 24], ['', 32], ['BIG', 64]),
    fc.constantFrom('', 'UNSIGNED', 'ZEROFILL'),
  )
  .map(([[size, bits], flag]) => ({
    type: `${size}INT ${flag}`,
    value: fc.bigInt({ min: -(2n ** BigInt(bits - 1)), max: 2n ** BigInt(bits) }).map(String),
  }));

const decimals = fc.tuple(upTo(35), upTo(30)).map(([whole, scale]) => ({
  type: `DECIMAL(${Math.max(1, whole + scale)}, ${scale})`,
  value: decimalSql(whole, scale),
}));

const times = upTo(6).chain((scale) =>
  fc.constantFrom(
    { type: `DATETIME(${scale})`, value: datetime },
    { type: `TIME(${scale})`, value: time },
    {
      type: `TIMESTAMP(${scale})`,
      value: fc.tuple(fc.nat(), fraction).map(([s, f]) => `FROM_UNIXTIME(${s}.${f})`),
    },
  ),
);

const others: readonly ColumnKind[] = [
  { type: 'FLOAT', value: fc.float({ noNaN: true, noDefaultInfinity: true }).map(String) },
  { type: 'FLOAT(9, 3)', value: decimalSql(6, 5) },
  { type: 'DOUBLE', value: doubleSql },
  { type: 'DATE', value: date.map((value) => `'${value}'`) },
  {
    type: 'YEAR',
    value: fc.oneof(fc.constant(0), fc.integer({ min: 1901, max: 2155 })).map(String),
  },
  { type: 'JSON', value: json.map((value) => `JSON_EXTRACT(JSON_ARRAY(${value}), '$[0]')`) },
  {
    type: 'JSON',
    value: fc.array(doubleSql, { minLength: 20 }).map((all) => `JSON_ARRAY(${all})`),
  },
  { type: 'GEOMETRY', value: fc.tuple(doubleSql, doubleSql).map((point) => `POINT(${point})`) },
  ...['BINARY(0)', 'BINARY(255)', 'VARBINARY(300)', 'TINYBLOB', 'BLOB', 'LONGBLOB'].map((type) => ({
    type,
    value: bytes,
  })),
];

const vector = {
  type: 'VECTOR(3)',
  value: fc
    .float32Array({ minLength: 3, maxLength: 3, noNaN: true, min: -(2 ** 50), max: 2 ** 50 })
    .map(({ buffer }) => hex(new Uint8Array(buffer))),
};

const bitFields = fc.integer({ min: 1, max: 64 }).map((count) => ({
  type: `BIT(${count})`,
  value: fc.bigInt({ min: 0n, max: 2n ** BigInt(count) - 1n }).map(String),
}));

function strings(characterSets: readonly string[]): fc.Arbitrary<ColumnKind> {
  const members = (count: number): string =>
    Array.from({ length: count }, (_, at) => `'m${at}'`).join();
  const kinds: readonly ColumnKind[] = [
    ...[
      'CHAR(3)',
      'CHAR(255)',
      'VARCHAR(10)',
      'VARCHAR(300)',
      'TINYTEXT',
      'MEDIUMTEXT',
      'LONGTEXT',
    ].map((type) => ({ type, value: text.map(textSql) })),
    { type: `ENUM(${members(3)})`, value: upTo(4).map(String) },
    { type: `ENUM(${members(300)})`, value: upTo(300).map(String) },
    { type: `SET(${members(9)})`, value: upTo(511).map(String) },
    { type: `SET(${members(64)})`, value: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }).map(String) },
  ];
  return fc.oneof(
    {
      weight: 5,
      arbitrary: fc
        .tuple(fc.constantFrom(...kinds), fc.constantFrom(...characterSets))
        .map(([kind, name]) => ({ ...kind, type: `${kind.type} CHARACTER SET ${name}` })),
    },
    fc
      .tuple(fc.constantFrom('ENUM', 'SET'), fc.constantFrom('utf8mb4', 'sjis', 'cp1251'))
      .map(([kind, name]) => ({
        type: `${kind}('Ж', 'a"b', 'Я я') CHARACTER SET ${name}`,
        value: upTo(3).map(String),
      })),
  );
}

const position = fc.tuple(upTo(80), upTo(80)).map((parts) => parts.join(' '));
const shapes = fc.tuple(position, position).chain(([a, b]) =>
  fc.constantFrom(
    ...[
      `POINT(${a})`,
      `LINESTRING(${a}, ${b})`,
      `POLYGON((${a}, ${b}, 1 2, ${a}))`,
      `MULTIPOINT(${a}, ${b})`,
      `MULTILINESTRING((${a}, ${b}))`,
      `MULTIPOLYGON(((${a}, ${b}, 1 2, ${a})))`,
      `GEOMETRYCOLLECTION(POINT(${a}))`,
    ].map((wkt) => ({
      type: wkt.slice(0, wkt.indexOf('(')),
      value: fc.constantFrom(0, 4326).map((srid) => `ST_GeomFromText('${wkt}', ${srid})`),
    })),
  ),
);

const oddMembers = fc
  .tuple(
    fc.constantFrom('ENUM', 'SET'),
    fc.array(fc.constantFrom('', ' ', 'a', 'A', ' a', '0', '1', 'ß', '😀', 'a\0'), {
      minLength: 1,
      maxLength: 5,
    }),
    fc.constantFrom('utf8mb4', 'latin1', 'utf16', 'binary'),
  )
  // The dictionary cannot store such a member.
  .filter(([, members, name]) => name !== 'binary' || !members.includes('😀'))
  .map(([kind, members, name]) => ({
    type: `${kind}('${members.join("', '")}') CHARACTER SET ${name}`,
    value: upTo(kind === 'SET' ? 31 : 6).map(String),
  }));

const edges = fc.constantFrom('0', "''", '-0e0', "'-0.0'", '-0.0001', '1e308', '-1e308', '1e-320');

/** Forms that SELECT prints in a way of its own, and values at the edges of every type. */
export function oddColumnKinds(usual: fc.Arbitrary<ColumnKind>): fc.Arbitrary<ColumnKind> {
  const numbers = fc
    .constantFrom(
      'DECIMAL(9, 3) ZEROFILL',
      'DECIMAL(3, 3)',
      'FLOAT ZEROFILL',
      'FLOAT(9, 3)',
      'DOUBLE(20, 5)',
      'DOUBLE ZEROFILL',
    )
    .map((type) => ({ type, value: fc.oneof(doubleSql, decimalSql(6, 6), edges) }));
  const atEdges = usual
    .filter(({ type }) => !/JSON|GEOMETRY|VECTOR/.test(type))
    .map(({ type }) => ({ type, value: edges }));
  return fc.oneof(usual, usual, atEdges, numbers, oddMembers, shapes);
}

export function columnKinds(server: {
  readonly characterSets: readonly string[];
  readonly hasVectors: boolean;
}): fc.Arbitrary<ColumnKind> {
  const fixed = server.hasVectors ? [...others, vector] : others;
  return fc.oneof(
    { weight: 2, arbitrary: integers },
    { weight: 2, arbitrary: decimals },
    { weight: 3, arbitrary: times },
    { weight: 1, arbitrary: bitFields },
    { weight: 6, arbitrary: fc.constantFrom(...fixed) },
    { weight: 6, arbitrary: strings(server.characterSets) },
  );
}
