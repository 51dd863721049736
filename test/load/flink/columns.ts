// Every column type of MySQL with its extreme values, and how Flink declares it. MySQL itself
// computes what Flink must read. In the expressions, `?` stands for the column.

export interface FlinkColumn {
  readonly mysqlType: string;
  readonly values: readonly string[];
  readonly flinkType: string;
  /** MySQL's expression for the text that ReadChanges.java prints. */
  readonly expected: string;
  /** A computed column that the manual advises. */
  readonly computed?: { readonly flink: string; readonly expected: string };
}

function column(
  mysqlType: string,
  flinkType: string,
  values: readonly unknown[],
  expected = '?',
): FlinkColumn {
  return { mysqlType, flinkType, values: values.map(String), expected };
}

function integers(type: string, bits: bigint, signed: string, unsigned: string): FlinkColumn[] {
  const half = 2n ** (bits - 1n);
  return [
    column(type, signed, [-half, half - 1n, 0]),
    column(`${type} UNSIGNED`, unsigned, [0, half, 2n * half - 1n]),
  ];
}

function decimal(precision: number, scale: number, flinkType: string): FlinkColumn {
  const largest = `${'9'.repeat(precision - scale)}.${'9'.repeat(scale)}`;
  return column(`DECIMAL(${precision}, ${scale})`, flinkType, [largest, `-${largest}`, 0, '0.10']);
}

const quoted = (...all: readonly string[]): string[] => all.map((text) => `'${text}'`);
const texts = quoted('', 'a\\t"b"\\n\\\\\\0', 'ä€日本😀\u0085');
const bytes = ["x''", "x'00ff0a'", "x'8000'"];
const datetimes = quoted(
  '0001-01-01',
  '1969-12-31 23:59:59.123456',
  '9999-12-31 23:59:59.4',
  '0000-00-00',
);
const timestamps = quoted('1970-01-01 00:00:01', '2038-01-19 03:14:07.123456', '0000-00-00');
const times = quoted('-838:59:59', '838:59:59', '-00:00:00.123456', '12:34:56.000001');
const micros = "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', ?)";
const printedTime = "IF(YEAR(?) = 0, NULL, DATE_FORMAT(?, '%Y-%m-%d %T.%f'))";
const spatial = "HEX(ST_AsWKB(?, 'axis-order=long-lat')), ' ', IF(ST_SRID(?), ST_SRID(?), 'null')";
const shapes: Readonly<Record<string, string>> = {
  GEOMETRY: 'POINT(1 2)',
  LINESTRING: 'LINESTRING(0 0, 1 2)',
  POLYGON: 'POLYGON((0 0, 1 0, 1 1, 0 0))',
  MULTIPOINT: 'MULTIPOINT(0 0, 1 2)',
  MULTILINESTRING: 'MULTILINESTRING((0 0, 1 2))',
  MULTIPOLYGON: 'MULTIPOLYGON(((0 0, 1 0, 1 1, 0 0)))',
  GEOMETRYCOLLECTION: 'GEOMETRYCOLLECTION EMPTY',
};

export const flinkColumns: readonly FlinkColumn[] = [
  ...integers('TINYINT', 8n, 'SMALLINT', 'SMALLINT'),
  ...integers('SMALLINT', 16n, 'SMALLINT', 'INT'),
  ...integers('MEDIUMINT', 24n, 'INT', 'INT'),
  ...integers('INT', 32n, 'INT', 'BIGINT'),
  ...integers('BIGINT', 64n, 'BIGINT', 'DECIMAL(20, 0)'),
  column('BOOLEAN', 'SMALLINT', [0, 1]),
  column('INT(6) ZEROFILL', 'BIGINT', [0, 42], '? + 0'),
  decimal(8, 2, 'DECIMAL(8, 2)'),
  decimal(38, 18, 'DECIMAL(38, 18)'),
  decimal(65, 30, 'STRING'),
  column('FLOAT', 'FLOAT', [0.1, -3.4028234e38, 1.2e-38, 16_777_216], 'CAST(? AS DOUBLE)'),
  column('DOUBLE', 'DOUBLE', [0.1, -Number.MAX_VALUE, 5e-324, 1e20]),
  column('BIT(1)', 'BOOLEAN', [0, 1], "ELT(? + 1, 'false', 'true')"),
  column('BIT(10)', 'BYTES', [0, 513, 1023], 'HEX(REVERSE(?))'),
  column('BIT(64)', 'BYTES', [1, 2n ** 64n - 2n], 'HEX(REVERSE(?))'),
  column('YEAR', 'INT', [0, 1901, 2155], '? + 0'),
  {
    ...column('DATE', 'INT', [...datetimes, "'2027-00-00'"], "DATEDIFF(?, '1970-01-01')"),
    computed: { flink: "TIMESTAMPADD(DAY, ?, DATE '1970-01-01')", expected: '? + INTERVAL 0 DAY' },
  },
  ...[0, 1, 3].map((digits) => ({
    ...column(`DATETIME(${digits})`, 'BIGINT', datetimes, `${micros} DIV 1000`),
    computed: { flink: 'CAST(TO_TIMESTAMP_LTZ(?, 3) AS TIMESTAMP(3))', expected: printedTime },
  })),
  ...[4, 6].map((digits) => column(`DATETIME(${digits})`, 'BIGINT', datetimes, micros)),
  ...[0, 3, 6].flatMap((digits) => [
    column(`TIMESTAMP(${digits})`, `TIMESTAMP_LTZ(${digits})`, timestamps, printedTime),
    column(`TIME(${digits})`, 'BIGINT', times, micros.replace('?', "TIMESTAMP('1970-01-01', ?)")),
  ]),
  ...['CHAR(20)', 'VARCHAR(300)', 'TINYTEXT', 'TEXT', 'MEDIUMTEXT', 'LONGTEXT'].map((type) =>
    column(type, 'STRING', texts),
  ),
  ...['latin1', 'sjis', 'utf16'].map((set) => column(`TEXT CHARSET ${set}`, 'STRING', texts)),
  ...['BINARY(4)', 'VARBINARY(9)', 'TINYBLOB', 'BLOB', 'MEDIUMBLOB', 'LONGBLOB'].map((type) =>
    column(type, 'BYTES', bytes, 'HEX(?)'),
  ),
  column("ENUM('red', 'grün')", 'STRING', [0, 1, 2]),
  column("SET('red', 'grün')", 'STRING', [0, 2, 3]),
  column('JSON', 'STRING', quoted('null', '{"a": [1.5, 18446744073709551615, "ä"]}')),
  column(
    'POINT',
    'ROW<x DOUBLE, y DOUBLE, wkb BYTES, srid INT>',
    ['POINT(1.5, -2.25)', 'ST_SRID(POINT(13.4, 52.5), 4326)'],
    `CONCAT(ST_X(ST_SRID(?, 0)), ' ', ST_Y(ST_SRID(?, 0)), ' ', ${spatial})`,
  ),
  ...Object.entries(shapes).map(([type, shape]) => {
    const values = [0, 4326].map((srid) => `ST_GeomFromText('${shape}', ${srid})`);
    return column(type, 'ROW<wkb BYTES, srid INT>', values, `CONCAT(${spatial})`);
  }),
  column(
    'VECTOR(3)',
    'ARRAY<FLOAT>',
    ["TO_VECTOR('[0.1, -2.5, 3]')"],
    'CAST(FROM_VECTOR(?) AS JSON)',
  ),
];
