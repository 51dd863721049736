import * as fc from 'fast-check';

// Generates account statements, with names in every spelling. Many of them fail.

export interface AccountStatement {
  readonly sqlMode: string;
  readonly characterSet: string;
  readonly sql: string;
}

export const users: readonly string[] = [
  'anna',
  'Anna',
  '1st',
  'v-token-7',
  "o'neil",
  'say "`hi`"',
  'back\\slash',
  'tab\tbed',
  'a_b%',
  'at@sign',
  'jürgen',
  '表',
  '/*!80000 x',
  '',
];

/** The account that runs the statements. */
export const author = 'author';

const hosts = ['', "@'%'", '@`%`', '@"%"', "@'DB.Example.COM'", '@db.example.com'];
const sqlModes = ['', '', 'NO_BACKSLASH_ESCAPES', 'ANSI_QUOTES'];

/** `#` stands for an account. */
const forms: readonly string[] = [
  'CREATE USER IF NOT EXISTS #, #, #',
  "CREATE USER # IDENTIFIED BY 'it''s ü' DEFAULT ROLE #",
  'CREATE ROLE IF NOT EXISTS #, #',
  "ALTER USER # IDENTIFIED BY 'new' RETAIN CURRENT PASSWORD",
  "ALTER USER # REQUIRE SUBJECT '/CN=O''Neil' PASSWORD HISTORY 2",
  'ALTER USER IF EXISTS #, # COMMENT \'a "note"\'',
  'ALTER USER # DEFAULT ROLE ALL',
  "ALTER USER USER() IDENTIFIED BY 'own'",
  'ALTER USER USER ( ) DISCARD OLD PASSWORD',
  "SET PASSWORD = 'own' RETAIN CURRENT PASSWORD",
  'SET PASSWORD FOR # TO RANDOM',
  'SET DEFAULT ROLE ALL TO #, #',
  'DROP USER IF EXISTS #',
  'DROP ROLE IF EXISTS #',
  "/* it's */ drop user #",
  'RENAME USER # TO #',
  'GRANT # TO #, #',
  'GRANT # TO #, # WITH ADMIN OPTION',
  'REVOKE # FROM #',
  'GRANT PROXY ON # TO #',
  'REVOKE PROXY ON # FROM #',
  'GRANT SELECT, BACKUP_ADMIN ON *.* TO #, #',
  'REVOKE SELECT ON shop.* FROM #',
  'GRANT INSERT ON shop.* TO #',
  'GRANT UPDATE (id), DELETE ON shop.t TO #',
  'GRANT EXECUTE ON PROCEDURE shop.Pay TO #, #',
  'REVOKE ALL PRIVILEGES, GRANT OPTION FROM #',
  'CREATE DEFINER = # PROCEDURE shop.pay() DO 1',
  'CREATE PROCEDURE shop.pay() DO 1',
  'DROP PROCEDURE shop.`PAY`',
  'CREATE FUNCTION shop.`net price`() RETURNS INT NO SQL RETURN 1',
  'DROP FUNCTION shop.`net price`',
];

function spellings(user: string, sqlMode: string): readonly string[] {
  const quoted = (quote: string, inner: string): string =>
    quote + inner.replaceAll(quote, quote + quote) + quote;
  const hasEscapes = sqlMode !== 'NO_BACKSLASH_ESCAPES';
  const text = hasEscapes ? user.replaceAll('\\', '\\\\') : user;
  const escaped = text.replaceAll("'", "\\'").replaceAll('\t', '\\t').replace('a', '\\a');
  return [
    quoted("'", text),
    quoted("'", ` ${text}\n`),
    quoted('`', user),
    quoted('"', sqlMode === 'ANSI_QUOTES' ? user : text),
    ...(hasEscapes ? [`'${escaped}'`] : []),
    ...(/^[\wü表]+$/.test(user) ? [user, `/*!80000${user}*/`] : []),
  ];
}

function accountIn(sqlMode: string): fc.Arbitrary<string> {
  const user = fc
    .constantFrom(...users)
    .chain((one) => fc.constantFrom(...spellings(one, sqlMode)));
  const named = fc.tuple(user, fc.constantFrom(...hosts)).map((parts) => parts.join(''));
  return fc.oneof({ weight: 40, arbitrary: named }, fc.constant('CURRENT_USER'));
}

export const accountStatement: fc.Arbitrary<AccountStatement> = fc
  .constantFrom(...sqlModes)
  .chain((sqlMode) =>
    fc.record({
      sqlMode: fc.constant(sqlMode),
      characterSet: fc.constantFrom('utf8mb4', 'utf8mb4', 'utf8mb4', 'latin1', 'gbk'),
      sql: fc
        .tuple(fc.constantFrom(...forms), fc.array(accountIn(sqlMode), { minLength: 3 }))
        .map(([form, accounts]) => {
          const left = [...accounts];
          return form.replaceAll('#', () => left.pop() ?? '');
        }),
    }),
  );
