import * as fc from 'fast-check';

// Texts at the edges of MySQL's lexer, with one character for each byte. Many are syntax errors in
// some or all dialects, and the server decides which.

/** What can stand inside quotes or a comment. */
const inside = fc
  .array(
    fc.constantFrom(
      ...[
        "'",
        '"',
        '`',
        '\\',
        "''",
        '""',
        '``',
        "\\'",
        '\\\\',
        ';',
        '; DO 7;',
        ' ',
        'a',
        '\0',
        '\n',
      ],
      ...['/*', '*/', '*', '/', '/*!', '-- ', '#', '$', '$$', '$a', 'a$', '$a$', '$ab$', '@', '.'],
      ...['\x81', '\xb0', '\xa0', '\xe0', '\xff', '\xb0\\', '\xb0`', '\\\xb0', '\xc3\xa9', '\x810'],
    ),
    { maxLength: 3 },
  )
  .map((parts) => parts.join(''));

/** Each `§` becomes such a content. */
function filled(...forms: readonly string[]): fc.Arbitrary<string> {
  return fc
    .tuple(fc.constantFrom(...forms), fc.array(inside, { minLength: 3, maxLength: 3 }))
    .map(([form, contents]) => form.replaceAll('§', () => contents.shift() ?? ''));
}

const versions = ['', '50000', '80400', '90700', '99999', '080000', '090700', '260700', '999999'];

const comment = filled(
  ...['/*§*/', '/*§§*/', '/*+§*/', '/*+ QB_NAME(`§`) */', '#§\n', '-- §\n', '--§\n', '--\t§\n'],
  ...['--\x01§\n', '--\x7f§\n', '--\x81§\n', '--\xa0§\n', '--\xff§\n', '/*M!§*/', '\xa0', '\xff'],
  ...['/*!99999§/*§*/§*/', '/*!50000/*§*/*/', '/*!50000 /*!99999§*/ */', '\v', '\f', '\r'],
  ...versions.flatMap((version) => [`/*!${version} §*/`, `/*!${version}*/`]),
);
const gap = fc.oneof(
  { weight: 5, arbitrary: fc.constantFrom(' ', ' ', '') },
  { weight: 2, arbitrary: comment },
);

const literal = filled(
  ...["'§'", '"§"', "_binary'§§'", '_binary"§"', "N'§'", "'§' '§'", "x'41'", "b'1'", '0x41', '0b1'],
  ...['1', '1.', '.5', '1.5', '1e1', '1.e1', '1.5e-1', '.5E+1', '1e+1', '-1', '--1', '---1'],
  ...['@a', '@a.b', '@1.e', '@$a$', '@a.$a$', '@a\xb0', '@a\x81@', "@'§'", '@`§`', '@"§"'],
  ...['@@version', '@@session.sql_mode', '(SELECT t.$a$ FROM (SELECT 1 `$a$`) t)'],
  ...['(SELECT t.1e1x FROM (SELECT 1 `1e1x`) t)', '(SELECT 1e.5x FROM (SELECT 1 5x) 1e)'],
);
const operand = fc.oneof(
  { weight: 5, arbitrary: literal },
  fc
    .tuple(fc.constantFrom(...versions), gap, literal, gap, fc.constantFrom('', '*1', '+1'))
    .map(([version, ...rest]) => `/*!${version}${rest.slice(0, 3).join('')}*/${rest[3]}`),
);
const alias = filled(
  ...['', '', '', '`a§`', '`\\\xb0`§`', '"a§"', "'a§'", 'x', 'e', '1x', 'a$$', '$a', '$a$'],
  ...['a\xb0`', '\xb0\\', '\x81@', 'a[$a$', 'AS x', 'IS NULL', 'XOR 1'],
);
const operator = fc.constantFrom('=', '<=>', '*', '/', '-', '--', '-/**/-', 'XOR ', 'IS NULL OR ');

const joined = (...parts: readonly (string | fc.Arbitrary<string>)[]): fc.Arbitrary<string> =>
  fc
    .tuple(...parts.map((part) => (typeof part === 'string' ? fc.constant(part) : part)))
    .map((texts) => texts.join(''));

/** Ordinary queries, which begin with SELECT and return one row. */
export const generatedQuery: fc.Arbitrary<string> = fc.oneof(
  joined(gap, 'SELECT ', gap, operand, gap, alias),
  joined('SELECT', gap, ' ', operand, gap, operator, gap, operand, gap),
);

/** Only the body of a program can stand in dollar quotes. */
export const generatedProgram: fc.Arbitrary<string> = joined(
  'CREATE PROCEDURE IF NOT EXISTS app.p() LANGUAGE JAVASCRIPT AS',
  fc.oneof(fc.constant(' '), gap),
  filled(
    ...['$$x§§$$', '$a$x§§$a$', '$ab$x§§$ab$', '$a$x§$a$§$a$', '$\xb0\\$x§$\xb0\\$'],
    ...['/*!50000$a$x§$a$*/', "'x§'"],
  ),
  gap,
);

export const generatedEnd: fc.Arbitrary<string> = fc.oneof(
  { weight: 6, arbitrary: fc.constant('') },
  filled('\0', ' --', ' #§', " -- '", ' /*!50000;SELECT 2*/*§*/3'),
);
