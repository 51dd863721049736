import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { concatBytes, latin1, utf8 } from '../../../base/bytes.ts';
import { DumpReader } from '../../../cli/import/core/dump-reader.ts';
import { textOfBytes } from '../../../cli/import/core/parsed-sql.ts';
import '../../support/property-seed.ts';

function read(chunks: readonly Uint8Array[]): readonly string[] {
  const reader = new DumpReader('a.sql');
  const parts = [...chunks.flatMap((chunk) => [...reader.push(chunk)]), ...reader.end()];
  return parts.flatMap((part) => (part.kind === 'statement' ? [textOfBytes(part.sql.bytes)] : []));
}

const statements = (text: string): readonly string[] => read([utf8(text)]);

test('a delimiter within quotes or comments ends no statement', () => {
  expect(
    statements(
      `INSERT INTO t VALUES ('a;\\';''b'),("c;\\"");SELECT \`a;\`\`;b\` /* ; */ -- ;\n+ 1 # ;\n;`,
    ),
  ).toEqual([
    `INSERT INTO t VALUES ('a;\\';''b'),("c;\\"")`,
    'SELECT `a;``;b` /* ; */ -- ;\n+ 1 # ;\n',
  ]);
});

test('DELIMITER changes what ends a statement, as for the mysql client', () => {
  const text =
    'DELIMITER ;;\nCREATE TRIGGER a BEFORE INSERT ON t FOR EACH ROW BEGIN SET @a = 1; END ;;\ndelimiter ;\nUSE b;';
  expect(statements(text)).toEqual([
    'CREATE TRIGGER a BEFORE INSERT ON t FOR EACH ROW BEGIN SET @a = 1; END ',
    'USE b',
  ]);
});

test('the delimiter of mysqlbinlog is found behind comments that the server carries out', () => {
  const text = "DELIMITER /*!*/;\n/*!80014 SET @@session.a=1*//*!*/;\nBINLOG '\nab==\n'/*!*/;\n";
  expect(statements(text)).toEqual(['/*!80014 SET @@session.a=1*/', "BINLOG '\nab==\n'"]);
});

test('comment lines are told, and what only MariaDB carries out is left out', () => {
  const reader = new DumpReader('a.sql');
  const text =
    '/*M!999999\\- enable the sandbox mode */ \n-- CHANGE MASTER TO MASTER_LOG_POS=4;\nUSE a;\n';
  const parts = [...reader.push(utf8(text)), ...reader.end()];
  expect(parts).toMatchObject([
    { kind: 'comment', text: '-- CHANGE MASTER TO MASTER_LOG_POS=4;' },
    { kind: 'statement', sql: { bytes: utf8('USE a') }, location: 'a.sql line 3' },
    { kind: 'end', ending: 'complete' },
  ]);
});

test('what is cut into chunks anywhere is read as the whole', async () => {
  const piece = fc.constantFrom(
    ...[
      "'a;b\\\\'",
      "'\\';'",
      '"x"',
      '`;`',
      ';',
      '\n',
      ' ',
      '/* ; */',
      '/*!50001 USE a */',
      '-- x;\n',
    ],
    ...['#;\n', '*', '/', '-', 'word', '/*!*/;', '\nDELIMITER ;;\n', '\nDELIMITER ;\n', ';;'],
    ...['\nuse a\n', '\nDELIMITER //\n', '//', '\nmysqldump: x;\n'],
  );
  await fc.assert(
    fc.property(
      fc.array(piece, { maxLength: 60 }),
      fc.array(fc.integer({ min: 1, max: 40 })),
      (pieces, cuts) => {
        const whole = utf8(pieces.join(''));
        const chunks: Uint8Array[] = [];
        let from = 0;
        for (const length of cuts) {
          chunks.push(whole.subarray(from, from + length));
          from += length;
        }
        chunks.push(whole.subarray(from));
        expect(concatBytes(chunks)).toEqual(whole);
        expect(read(chunks)).toEqual(read([whole]));
      },
    ),
    { numRuns: 2000 },
  );
});

test.each([
  ['/*!999999\\- enable the sandbox mode */ \nUSE a;', ['USE a']],
  ['/*!100100 USE b */;\n/*!260700 USE a */;', ['/*!260700 USE a */']],
  ['mysqldump: [Warning] Using a password can be insecure.\nUSE a;', ['USE a']],
  ['mysql: [Warning] Using a password can be insecure.\nUSE a;', ['USE a']],
  ["Enter password: -- it's a dump\nUSE a;\n\uFEFFUSE b;", ['USE a', 'USE b']],
  ['use a\nSELECT 1;\nexit\nSELECT 2;', ['use a', 'SELECT 1']],
  ['DELIMITER "$$"\nDO 1; DO 2$$', ['DO 1', ' DO 2']],
  [
    'DELIMITER //\nDROP PROCEDURE p; CREATE PROCEDURE p() BEGIN DO 1; END//',
    ['DROP PROCEDURE p', ' CREATE PROCEDURE p() BEGIN DO 1; END'],
  ],
  [
    "SET sql_mode = 'NO_BACKSLASH_ESCAPES';DO 'a\\';SET sql_mode = '';DO 'a\\';';",
    ["SET sql_mode = 'NO_BACKSLASH_ESCAPES'", "DO 'a\\'", "SET sql_mode = ''", "DO 'a\\';'"],
  ],
])('%j is split into %j', (text, expected) => {
  expect(statements(text)).toEqual(expected);
});

test('the second byte of a Shift-JIS character is not a backslash', () => {
  const text = "SET NAMES sjis;DO '\x95\\';DO 1;";
  expect(read([latin1(text)])).toEqual(['SET NAMES sjis', "DO '\x95\\'", 'DO 1']);
});
