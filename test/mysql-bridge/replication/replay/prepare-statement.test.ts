import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ByteWriter, fromLatin1, latin1, utf8 } from '../../../../base/bytes.ts';
import { buildEvent, isChecksumRight } from '../../../../mysql-bridge/formats/binlog/checksum.ts';
import { EventType } from '../../../../mysql-bridge/formats/binlog/event-types.ts';
import { StatusCode } from '../../../../mysql-bridge/formats/binlog/query-status.ts';
import { writeQueryEvent } from '../../../../mysql-bridge/formats/binlog/statement-events.ts';
import {
  type LoggedSql,
  readLoggedSql,
  SqlMode,
} from '../../../../mysql-bridge/replication/replay/statements/logged-sql.ts';
import {
  prepareStatement,
  type StatementReplay,
} from '../../../../mysql-bridge/replication/replay/statements/prepare-statement.ts';

// The texts have the form in which MySQL logs them, and one character for each byte: "ü" is that
// letter in latin1, and "Ã¼" is the same letter in UTF-8.

const collations = { latin1: 8, sjis: 13, utf8mb4: 255 } as const;
const sameVersion: StatementReplay = {
  sourceVersion: 90704,
  applierVersion: 90704,
  tableMap: null,
};
const header = { timestamp: 1, serverId: 1, logPos: 0, flags: 0 };
const definer = 'DEFINER=`a`@`%`';
const kanji = fromLatin1(utf8('表'));

interface Settings extends Partial<StatementReplay> {
  readonly collation?: number;
  readonly sqlMode?: bigint;
  readonly flags?: number;
}

test('an applier may rebuild a table that its source has changed instantly', () => {
  const text = 'ALTER TABLE t ALGORITHM=#, ADD c INT AS (algorithm = instant)';
  expect(prepared(text.replace('#', 'INSTANT')).text).toBe(text.replace('#', 'DEFAULT'));
});

describe('in a latin1 session', () => {
  test.each([
    "CREATE USER 'Ã¼'@'%' IDENTIFIED WITH 'caching_sha2_password' COMMENT 'ü'",
    "ALTER USER 'Ã¼'@'%' COMMENT 'DEFAULT ROLE'",
    "GRANT SELECT ON `Ã¼`.* TO 'a'@'%'",
    "CREATE TABLE `Ã¼` (\n  `i` int\n) START TRANSACTION COMMENT='a'",
    'CREATE TABLE `Ã¼` (\n  `my_row_id` bigint unsigned NOT NULL AUTO_INCREMENT /*!80023 INVISIBLE */,\n  `i` int\n)',
  ])("MySQL's own text is declared as UTF-8: %j", (text) => {
    expect(prepared(text)).toMatchObject({ text, clientCollation: 255, connectionCollation: 255 });
  });

  test.each([
    "GRANT 'on' TO 'Ã¼'@'%'",
    "ALTER USER 'Ã¼'@'%' DEFAULT ROLE ALL",
    "REVOKE SELECT ON `Ã¼`.* FROM 'a'@'%'",
    "CREATE TABLE `Ã¼` (\n  `i` int\n) ENGINE=InnoDB COMMENT='START TRANSACTION'",
    'CREATE TABLE `Ã¼` (\n  `i` int\n) TABLESPACE transaction',
    'ALTER DEFINER=`Ã¼`@`%` EVENT e ENABLE',
    `CREATE ${definer} PROCEDURE \`p\`()\nSELECT 'Ã¼'`,
  ])("the client's text is left alone: %j", (text) => {
    const event = eventOf(text, {});
    expect(prepareStatement(event, sameVersion)).toBe(event);
  });

  test.each([
    "CREATE DEFINER=`#`@`%` FUNCTION `#`(a ENUM('Ã¼)')) RETURNS enum('#')\n    COMMENT '#'\nRETURN 'Ã¼'",
    `ALTER ALGORITHM=MERGE ${definer} SQL SECURITY DEFINER VIEW d.\`#\` (a, \`#\`) AS SELECT 1, 'Ã¼'`,
    'CREATE DEFINER="#"@"%" TRIGGER `Ã¼` AFTER INSERT ON t FOR EACH ROW DO 1',
  ])('only the printed parts of a stored object are converted: %j', (text) => {
    expect(prepared(text.replaceAll('#', 'Ã¼'))).toMatchObject({
      text: text.replaceAll('#', 'ü'),
      clientCollation: collations.latin1,
    });
  });

  test('a definer that latin1 cannot spell becomes the invoker', () => {
    expect(prepared(`CREATE DEFINER=\`${kanji}\`@\`%\` PROCEDURE p()\nDO 1`).text).toBe(
      'CREATE DEFINER=CURRENT_USER PROCEDURE p()\nDO 1',
    );
  });

  test('the bounds of a partition are converted back', () => {
    const table = (bound: string): string =>
      `CREATE TABLE t (\n  v char(1)\n) START TRANSACTION\n/*!50500 PARTITION BY LIST  COLUMNS(v)\n(PARTITION p VALUES IN ('${bound}') COMMENT = 'Ã¼') */`;
    expect(prepared(table(fromLatin1(utf8('Ã¼')))).text).toBe(table('Ã¼'));
  });
});

test("under NO_BACKSLASH_ESCAPES, a routine's comment loses its escapes, and Shift-JIS keeps its bytes", () => {
  const routine = (comment: string): string =>
    `CREATE ${definer} PROCEDURE p()\n    COMMENT '${comment}'\nDO '\\n'`;
  const settings = { collation: collations.sjis, sqlMode: SqlMode.noBackslashEscapes };
  expect(prepared(routine(`${kanji}n\\\\\\n`), settings).text).toBe(routine('\x95\\n\\\n'));
});

test.each([
  ["ISSUER 'O'Neil'", "ISSUER 'O''Neil'"],
  ["SUBJECT 'a\\' ISSUER 'the Smiths' CA'", "SUBJECT 'a\\\\' ISSUER 'the Smiths'' CA'"],
  ["CIPHER ''' ACCOUNT LOCK COMMENT 'it\\'s'", "CIPHER '''' ACCOUNT LOCK COMMENT 'it\\'s'"],
  ["SSL COMMENT ' ISSUER \\'a\\''", "SSL COMMENT ' ISSUER \\'a\\''"],
])('REQUIRE %s is quoted', (logged, quoted) => {
  const head = "ALTER USER 'require'@'%' REQUIRE ";
  expect(prepared(head + logged).text).toBe(head + quoted);
});

test('only an account that is named twice gets an empty password', () => {
  const [a, b] = ['a', 'b'].map((user) => `'${user}'@'%' IDENTIFIED WITH 'p'`);
  expect(prepared(`ALTER USER ${a},${a},${b}`).text).toBe(`ALTER USER ${a} AS '',${a} AS '',${b}`);
});

test("members come from the table map, unless it is another table's", () => {
  const text = "CREATE TABLE `t` (\n  `e` enum('a','?') COMMENT '?'\n) START TRANSACTION";
  expect(prepared(text, { tableMap: enumMap('d', 't') }).text).toBe(
    text.replace("'?'", "x'f09f918d'"),
  );
  expect(prepared(text, { tableMap: enumMap('d', 'other') }).text).toBe(text);
  expect(prepared(text, { tableMap: enumMap('other', 't') }).text).toBe(text);
});

test("the copy of a temporary table gets the collation that a column inherits, but a client's table does not", () => {
  const text =
    'CREATE TABLE t (\n  a text CHARACTER SET ascii COLLATE ascii_bin,\n  b text COLLATE latin1_bin\n) ENGINE=InnoDB';
  expect(prepared(text, { flags: 4 }).text).toBe(text.replace(')', ') COLLATE=latin1_bin'));
  expect(prepared(text).text).toBe(text);
});

test.each([
  [
    80033,
    80402,
    'GRANT PROCESS, SET_USER_ID ON *.* TO a',
    'GRANT PROCESS, SET_ANY_DEFINER, ALLOW_NONEXISTENT_DEFINER ON *.* TO a',
  ],
  [80402, 80033, 'revoke `Set_Any_Definer` on *.* from a', 'revoke SET_USER_ID on *.* from a'],
  [80402, 80033, 'GRANT FLUSH_PRIVILEGES ON *.* TO a WITH GRANT OPTION', 'GRANT USAGE ON *.* TO a'],
  [80033, 80402, 'GRANT SELECT (set_user_id) ON t TO a', 'GRANT SELECT (set_user_id) ON t TO a'],
  [80033, 80402, 'GRANT set_user_id TO a', 'GRANT set_user_id TO a'],
  [80033, 80402, 'FLUSH HOSTS', 'FLUSH ERROR LOGS'],
  [80033, 80402, 'DROP TABLE Manual, d.manual, library', 'DROP TABLE `Manual`, d.manual, library'],
  [80402, 90704, 'DROP TABLE library, library.t', 'DROP TABLE `library`, library.t'],
  [
    80033,
    90704,
    "CREATE USER a IDENTIFIED WITH 'mysql_native_password' AS '*B6'",
    `CREATE USER a IDENTIFIED WITH 'caching_sha2_password' AS '$A$005$${'*'.repeat(63)}'`,
  ],
])('from MySQL %i to %i: %s', (sourceVersion, applierVersion, logged, text) => {
  expect(prepared(logged, { sourceVersion, applierVersion }).text.trim()).toBe(text);
});

test('a damaged event or table map causes no exception', async () => {
  const event = eventOf("CREATE TABLE t (\n  e enum('Ã¼','?')\n) START TRANSACTION", { flags: 4 });
  const damaged = (bytes: Uint8Array): fc.Arbitrary<Uint8Array> =>
    fc.tuple(fc.nat(bytes.length - 1), fc.nat(255)).map(([at, value]) => bytes.with(at, value));
  await fc.assert(
    fc.property(damaged(event), damaged(enumMap('d', 't')), (given, tableMap) => {
      const result = prepareStatement(given, { ...sameVersion, tableMap });
      expect(result === given || isChecksumRight(result)).toBe(true);
    }),
  );
});

function prepared(text: string, settings: Settings = {}): LoggedSql {
  const event = prepareStatement(eventOf(text, settings), { ...sameVersion, ...settings });
  expect(isChecksumRight(event)).toBe(true);
  return readLoggedSql(event);
}

function eventOf(
  text: string,
  { collation = collations.latin1, sqlMode = 0n, flags = 0 }: Settings,
): Uint8Array {
  const status = new ByteWriter().u8(StatusCode.sqlMode).u64(sqlMode);
  status.u8(StatusCode.charsets).u16(collation).u16(collation).u16(collations.utf8mb4);
  const body = new ByteWriter();
  writeQueryEvent(body, {
    kind: 'query',
    threadId: 1,
    executionSeconds: 0,
    errorCode: 0,
    statusVariables: status.finish(),
    schema: utf8('d'),
    statement: latin1(text),
  });
  return buildEvent({ ...header, flags, type: EventType.query }, body.finish());
}

/** The map of a table with one column, an ENUM('a', '👍'). */
function enumMap(schema: string, name: string): Uint8Array {
  const members = new ByteWriter()
    .u8(2)
    .lengthEncodedBytes(utf8('a'))
    .lengthEncodedBytes(utf8('👍'));
  const body = new ByteWriter().zeros(8);
  body.lengthEncodedBytes(utf8(schema)).u8(0).lengthEncodedBytes(utf8(name)).u8(0);
  body.bytes(Uint8Array.of(1, 254, 2, 247, 1, 0, 6)).lengthEncodedBytes(members.finish());
  return buildEvent({ ...header, type: EventType.tableMap }, body.finish());
}
