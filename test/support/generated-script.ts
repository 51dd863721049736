import * as fc from 'fast-check';

// Scripts as people write them: related tables in several layouts, with rows that depend on the
// order of statements and on the state of the session.

const text = fc
  .array(
    fc.constantFrom(...['a', 'ü', '🐬', '表', ';', "'", '"', '\\', '\n', '-- ', '/*', '$$', '#']),
    {
      maxLength: 6,
    },
  )
  .map((parts) => parts.join(''));
const quoted = fc
  .tuple(text, fc.constantFrom("''", "\\'"))
  .map(([value, quote]) => `'${value.replaceAll('\\', '\\\\').replaceAll("'", () => quote)}'`);
const hex = fc
  .uint8Array({ maxLength: 6 })
  .map((bytes) => `x'${Buffer.from(bytes).toString('hex')}'`);

const columnTypes: readonly (readonly [type: string, value: fc.Arbitrary<string>])[] = [
  ['BIGINT', fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(String)],
  ['DECIMAL(9, 2) DEFAULT -1.5', fc.constantFrom('DEFAULT', '12.34', '1 / 3')],
  ['DOUBLE', fc.constantFrom('1e-300', '0.1 + 0.2e0', '-2.5')],
  ["VARCHAR(40) COMMENT 'ENGINE=MyISAM; DEFINER=x'", quoted],
  ['TEXT', quoted],
  ['BLOB', hex],
  ["ENUM('a;', 'ü')", fc.constantFrom("'a;'", "'ü'")],
  ['TIMESTAMP(3) NULL', fc.constantFrom("'2020-02-03 04:05:06.789'", 'FROM_UNIXTIME(1e9)')],
  ['JSON', quoted.map((value) => `JSON_OBJECT('k', ${value})`)],
];

const table = fc
  .shuffledSubarray([...columnTypes], { minLength: 1, maxLength: 4 })
  .chain((columns) =>
    fc.record({
      types: fc.constant(columns.map(([type]) => type)),
      key: fc.constantFrom('PRIMARY KEY (id)', 'CONSTRAINT pk PRIMARY KEY (id)', 'UNIQUE (id)'),
      rows: fc.array(fc.tuple(...columns.map(([, value]) => fc.option(value, { nil: 'NULL' }))), {
        minLength: 1,
        maxLength: 3,
      }),
    }),
  );

const layout = fc.record({
  names: fc.shuffledSubarray(['users', 'voilà', '`order; items`', '`商品`', 'Ärger'], {
    minLength: 3,
  }),
  gap: fc.constantFrom(' ', '\n  ', '\n\t', ' /* ; */ ', " -- it's;\n", ' # ;\n'),
  lineEnd: fc.constantFrom('\n', '\r\n'),
  delimiter: fc.constantFrom('$$', '//', ';;'),
  frame: fc.constantFrom(
    ['', ''],
    ['START TRANSACTION;', 'COMMIT;'],
    ['SET autocommit = 0;', 'COMMIT;'],
  ),
  timeZone: fc.constantFrom('', "SET time_zone = '+05:30';"),
  logEngine: fc.constantFrom('', 'ENGINE=InnoDB', 'engine = MyISAM'),
});

/** The text of a script that creates its tables in the current schema. */
export const generatedScript: fc.Arbitrary<string> = fc
  .tuple(fc.array(table, { minLength: 2, maxLength: 3 }), layout)
  .map(([tables, { names, gap, lineEnd, delimiter, frame, timeZone, logEngine }]) => {
    const definitions = tables.map(({ types, key }, at) => {
      const columns = types.map((type, index) => `c${index} ${type}`);
      const parent = at === 0 ? [] : [`FOREIGN KEY (parent) REFERENCES ${names[at - 1]} (id)`];
      const elements = ['id INT NOT NULL AUTO_INCREMENT', 'parent INT', ...columns, key, ...parent];
      return `CREATE TABLE ${names[at]}${gap}(${elements.join(`,${gap}`)});`;
    });
    const rows = tables.flatMap(({ rows: tuples, types }, at) => [
      ...tuples.map((values) => {
        const columns = types.map((_, index) => `c${index}`).join(', ');
        return `insert into ${names[at]} (parent, ${columns})${gap}values (@parent, ${values.join(', ')});`;
      }),
      'SET @parent = LAST_INSERT_ID();',
    ]);
    return [
      timeZone,
      ...definitions,
      `CREATE TABLE log (n INT, total INT) ${logEngine};`,
      `DELIMITER ${delimiter}`,
      `CREATE PROCEDURE note(n INT) BEGIN SET @total = IFNULL(@total, 0) + n;${gap}INSERT INTO log VALUES (n, @total); END${delimiter}`,
      'DELIMITER ;',
      frame[0],
      ...rows,
      `UPDATE ${names[0]} SET parent = id WHERE id > 1;`,
      frame[1],
      `SET @changed = (SELECT COUNT(parent) FROM ${names[0]}); CALL note(@changed); CALL note(@parent);`,
      `CREATE VIEW totals AS SELECT COUNT(*) AS n FROM ${names[1]};`,
      'COMMIT;',
    ]
      .join('\n')
      .replaceAll('\n', lineEnd);
  });
