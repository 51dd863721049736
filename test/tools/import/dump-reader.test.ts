import fc from 'fast-check';
import { expect, test } from 'vitest';
import { concatBytes, utf8 } from '../../../base/bytes.ts';
import { DumpReader, textOfBytes } from '../../../tools/import/core/dump-reader.ts';
import '../../support/property-seed.ts';

function read(chunks: readonly Uint8Array[]): readonly string[] {
  const reader = new DumpReader();
  const parts = [...chunks.flatMap((chunk) => [...reader.push(chunk)]), ...reader.end()];
  return parts.flatMap((part) => (part.kind === 'statement' ? [textOfBytes(part.bytes)] : []));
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
  const reader = new DumpReader();
  const text =
    '/*M!999999\\- enable the sandbox mode */ \n-- CHANGE MASTER TO MASTER_LOG_POS=4;\nUSE a;\n';
  const parts = [...reader.push(utf8(text)), ...reader.end()];
  expect(parts).toEqual([
    { kind: 'comment', text: '-- CHANGE MASTER TO MASTER_LOG_POS=4;' },
    { kind: 'statement', bytes: utf8('USE a') },
  ]);
});

test('what is cut into chunks anywhere is read as the whole', () => {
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
  );
  fc.assert(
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
