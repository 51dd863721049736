import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { utf8 } from '../../../../base/bytes.ts';
import {
  SqlLexer,
  type SqlToken,
  tokensOf,
  usualDialect,
} from '../../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { unquoted } from '../../../../mysql-bridge/formats/sql/string-escapes.ts';

function textsOf(sql: string): string {
  return tokensOf(sql, { ...usualDialect, serverVersion: 90_704 })
    .map(({ text }) => text)
    .join(' ');
}

test.each([
  ['SELECT a_1,b$ FROM t', 'select a_1 , b$ from t'],
  ['SET @@global.x := 1', 'set @ @ global . x : = 1'],
  ["DROP USER 'It''s'@`lo``c`", "drop user It's @ lo`c"],
  [String.raw`SET x = 'a\'b' , "c""d"`, String.raw`set x = a\'b , c"d`],
  ['a /* x; y */ b -- c\n d # e\n f', 'a b d f'],
  ['5--1 - 2', '5 - - 1 - 2'],
  ['a-- \nb', 'a b'],
  ['/*!80000 DROP */ TABLE /*! t */ /*!50001 u*/', 'drop table t u'],
  ['/*!100100 DROP */ /*!080000 TABLE */ /*M!100616 x */ t', 'table t'],
  ['SELECT /*+ SET_VAR(x = 1) */ 2 */ 3 * 4', 'select 2 * / 3 * 4'],
  ['/*!99999 /* */ SELECT */ DROP /*!99999 a/**/ b **/ TABLE', 'drop table'],
  ['a /* /* */ b', 'a b'],
  ["DO /*!500001+' */ ' */; b", 'do 1 +  */  ; b'],
  ["a --\x7f'\nb", 'a b'],
  ['x / y', 'x / y'],
  ['a;b', 'a ; b'],
  ["AS $$ // don't; $ $$; b", "as  // don't; $  ; b"],
  ['AS $js$ $$ $j$js$ $js$ b', 'as  $$ $j$js$  b'],
  ["AS $a$ $$a$ ' $a$; XA START 0x79; -- '", "as  $$a$ '  ; xa start 0x79 ;"],
  ["AS /*!50000$a$'$a$*/; b", "as ' ; b"],
  ["1--- '\n2; b", '1 - 2 ; b'],
  ['/*!50000 a /*!99999 b */ c */* d', 'a c * d'],
  ['1.5THEN 1.THEN 1e1THEN 1e-1THEN .5THEN', '1 . 5 then 1. then 1e1 then 1e - 1 then . 5 then'],
  ['1x t.5x 1e.5x @1.5x 0x1Fg', '1x t . 5x 1e . 5x @ 1 . 5x 0x1fg'],
  ['a\0', 'a'],
  ['$a, a$$, t.$a$, @$a$; $', '$a , a$$ , t . $a$ , @ $a$ ; $'],
])('%s', (sql, expected) => {
  expect(textsOf(sql)).toBe(expected);
});

test.each([
  [80_033, '0 a 0 b'],
  [90_704, ''],
  [260_700, 'a'],
  [261_000, 'a b'],
])('version %i decides which comments with six digits are code', (serverVersion, expected) => {
  const tokens = tokensOf('/*!260700 a */ /*!261000 b */', { ...usualDialect, serverVersion });
  expect(tokens.map(({ text }) => text).join(' ')).toBe(expected);
});

test('in a logged text, each versioned comment that is left is code', () => {
  expect(tokensOf('/*!260700 DROP */ /* 270100 x */')).toEqual([{ kind: 'word', text: 'drop' }]);
});

test('MySQL 8.0 has no dollar quotes', () => {
  const tokens = tokensOf('$a$; b', { ...usualDialect, serverVersion: 80_040 });
  expect(tokens.map(({ text }) => text)).toEqual(['$a$', ';', 'b']);
});

test('while tokens are skipped, a semicolon in dollar quotes ends no statement', () => {
  const ends: number[] = [];
  const lexer = new SqlLexer((_, start) => ends.push(start));
  lexer.isSkipping = true;
  for (const character of 'a$$; $$;$$; b') lexer.push(utf8(character));
  expect(ends).toEqual([3, 10]);
});

test('a quoted token is unescaped to its value', () => {
  const [text] = tokensOf(String.raw`'DROP\nUSER ''a'' \'b\''`);
  expect(text === undefined ? '' : unquoted(text, usualDialect)).toBe("DROP\nUSER 'a' 'b'");
});

test('under NO_BACKSLASH_ESCAPES a backslash is an ordinary character', () => {
  const tokens: string[] = [];
  const lexer = new SqlLexer(({ text }) => tokens.push(text));
  lexer.dialect = { ...usualDialect, hasEscapes: false };
  lexer.push(utf8(String.raw`'C:\' ; x`));
  lexer.end();
  expect(tokens).toEqual(['C:\\', ';', 'x']);
});

test('tokens are the same wherever the bytes are cut', async () => {
  const pieces = [
    '/*',
    '*/',
    '/*!',
    '80000',
    "'",
    '"',
    '`',
    '\\',
    '--',
    ' ',
    '\n',
    '#',
    ';',
    'a',
    '1',
    '.',
    'e',
    '-',
    '$',
    '$$',
    '*',
    '/',
  ];
  const texts = fc.array(fc.constantFrom(...pieces), { maxLength: 30 }).map((all) => all.join(''));
  await fc.assert(
    fc.property(texts, fc.array(fc.nat(4)), (text, sizes) => {
      const bytes = utf8(text);
      const tokens: SqlToken[] = [];
      const lexer = new SqlLexer((token) => tokens.push(token));
      let offset = 0;
      for (const size of [...sizes, bytes.length]) {
        lexer.push(bytes.subarray(offset, offset + size));
        offset = Math.min(bytes.length, offset + size);
      }
      lexer.end();
      expect(tokens).toEqual(tokensOf(text));
    }),
  );
});

test('each token is reported with its offsets, wherever the text is cut', () => {
  const text = "SET /* a */ `B`=/*!5 1--2*/'it''s' x";
  const bytes = Uint8Array.from(text, (character) => character.charCodeAt(0));
  for (let cut = 0; cut <= text.length; cut += 1) {
    const written: string[] = [];
    const lexer = new SqlLexer((_, start, end) => written.push(text.slice(start, end)));
    lexer.push(bytes.subarray(0, cut));
    lexer.push(bytes.subarray(cut));
    lexer.end();
    expect(written).toEqual(['SET', '`B`', '=', '5', '1', '-', '-', '2', "'it''s'", 'x']);
  }
});
