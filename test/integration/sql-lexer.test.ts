import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { latin1 } from '../../base/bytes.ts';
import { byteClassesOf } from '../../mysql-bridge/formats/sql/byte-classes.ts';
import { type SqlDialect, SqlLexer, tokensOf } from '../../mysql-bridge/formats/sql/sql-lexer.ts';
import { versionNumber } from '../../mysql-bridge/server/mysql-version.ts';
import { StatementGuard } from '../../proxy/core/guard/statement-guard.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import { ByteSession } from './byte-session.ts';
import { generatedEnd, generatedProgram, generatedQuery } from './lexer-texts.ts';
import { startAppServer } from './proxy-support.ts';

// The lexer is compared with a plain server. The guard and the audit log rest on their agreement.

let server: TestMySql;
let session: ByteSession;
let serverVersion: number;

beforeAll(async () => {
  server = await startAppServer(1);
  session = await ByteSession.open(server.server.port);
  serverVersion = versionNumber((await valuesOf('SELECT VERSION()')).join());
}, 240_000);
afterAll(async () => {
  session?.[Symbol.dispose]();
  await server?.[Symbol.asyncDispose]();
});

async function valuesOf(sql: string): Promise<readonly string[]> {
  const { error, results } = await session.query(sql);
  if (error !== null) throw new Error(error);
  return results.flat();
}

async function use(set: string, mode: string): Promise<SqlDialect> {
  await valuesOf(`SET NAMES ${set}, sql_mode = '${mode}'`);
  const flags = { hasEscapes: !mode.includes('ESCAPES'), hasAnsiQuotes: mode.includes('ANSI') };
  return { ...flags, characterSet: byteClassesOf(set), serverVersion };
}

interface Lexed {
  /** The offsets of the semicolons between statements. */
  readonly ends: readonly number[];
  /** Each statement without comments, and with a blank wherever the lexer has seen a border. */
  readonly spelled: readonly string[];
}

function lexed(text: string, dialect: SqlDialect, { isSkipping = false, step = 1000 }): Lexed {
  const ends: number[] = [];
  const spelled = [''];
  let previous = { text: '', end: 0 };
  const lexer = new SqlLexer((token, start, end) => {
    const written = text.slice(start, end);
    const isJoined = start === previous.end && isOneToken(previous.text, written);
    previous = { text: written, end };
    if (written !== ';') spelled[spelled.length - 1] += isJoined ? written : ` ${written}`;
    else if (token.kind === 'mark') {
      lexer.endStatement();
      ends.push(start);
      spelled.push('');
    }
  });
  lexer.dialect = dialect;
  lexer.isSkipping = isSkipping;
  for (let at = 0; at < text.length; at += step) lexer.push(latin1(text.slice(at, at + step)));
  lexer.end();
  return { ends, spelled };
}

/** The lexer reports some of MySQL's tokens in parts, such as `@a`, `1.5e-3`, `<=>` and `N'a'`. */
function isOneToken(left: string, right: string): boolean {
  if (/^[.@<=>]$/.test(left) || /^[.@]$/.test(right)) return true;
  if (/^[nxb]$/i.test(left)) return right.startsWith("'");
  const isExponent = /^[-+]$/.test(left) && /^\d/.test(right);
  const isPower = /^\d*e$/i.test(left) && /^[-+]$/.test(right);
  return isExponent || isPower || (/^\d+\.$/.test(left) && /^e/i.test(right));
}

const sets = [
  'utf8mb4',
  'latin1',
  'gbk',
  'sjis',
  'big5',
  'gb18030',
  'cp850',
  'latin7',
  'swe7',
  'euckr',
];
const modes = ['', 'ANSI_QUOTES', 'NO_BACKSLASH_ESCAPES', 'ANSI_QUOTES,NO_BACKSLASH_ESCAPES'];
const commands = fc
  .tuple(
    fc.array(fc.oneof({ weight: 4, arbitrary: generatedQuery }, generatedProgram), {
      minLength: 1,
      maxLength: 2,
    }),
    generatedEnd,
  )
  .map(([statements, end]) => `${statements.join(';')};SELECT 'last'${end}`);

test.each(sets)('in %s, the server finds the same statements and tokens', async (set) => {
  const counts = { whole: 0, statements: 0 };
  const samples = await fc.sample(commands, { numRuns: 2000 });
  for (const [at, text] of samples.entries()) {
    const mode = modes[at % modes.length] ?? '';
    const dialect = await use(set, mode);
    const title = `"${mode}": ${JSON.stringify(text)}`;
    const { ends, spelled } = lexed(text, dialect, {});
    expect(lexed(text, dialect, { step: 1 }), title).toEqual({ ends, spelled });
    expect(lexed(text, dialect, { isSkipping: true, step: 1 + (at % 7) }).ends, title).toEqual(
      ends,
    );

    // Each statement that the server has run gives the same result as the lexer's tokens alone.
    const { error, results } = await session.query(text);
    if (error === null) expect(spelled, title).toHaveLength(results.length);
    for (const [index, result] of results.entries()) {
      const again = await session.query(
        spelled[index]?.trim() === '' ? '/**/' : `${spelled[index]}`,
      );
      expect(again, `${title} as ${spelled[index]}`).toEqual({ results: [result], error: null });
    }
    counts.whole += Number(error === null);
    counts.statements += results.length;
  }
  expect(counts.whole).toBeGreaterThan(200);
  expect(counts.statements).toBeGreaterThan(600);
});

test('the guard refuses each command in which the server runs XA, however its reading changes', async () => {
  const settings = fc.constantFrom(
    ...['DO 0', 'SET NAMES gbk', "SET sql_mode = 'ANSI'", 'SET sql_mode = 4', 'SET NAMES DEFAULT'],
    ...["SET sql_mode = CONCAT('NO_BACKSLASH_ESCAPES')", 'SET sql_mode = DEFAULT'],
    ...[2, 8, 13, 28].map((id) => `SET character_set_client = ${id}`),
    "PREPARE s FROM 'SET NAMES big5, sql_mode = 1048576'; EXECUTE s",
  );
  const ends = fc.constantFrom('', "'", '"', '`', '*/', '$a$');
  const arbitrary = fc.tuple(settings, generatedQuery, settings, generatedQuery, ends);
  const counts = { run: 0, hidden: 0 };
  for (const [one, first, other, second, end] of await fc.sample(arbitrary, { numRuns: 6000 })) {
    const text = `${one};${first};${other};${second};XA RECOVER;SELECT 'last' -- ${end}`;
    const guard = new StatementGuard({ access: 'read-write', reservedUsers: [] });
    guard.learn(await use('utf8mb4', ''));
    const { results } = await session.query(text);
    if (results.at(-1)?.join() !== 'last' || results.at(-2)?.length !== 0) continue;
    const refusal = guard.begin(latin1(text), { isWhole: true, hasEscapes: true });
    expect(refusal, JSON.stringify(text)).not.toBe(null);
    counts.run += 1;
    counts.hidden += Number(refusal?.code !== 'PROXY_XA_REFUSED');
  }
  expect(counts.run).toBeGreaterThan(500);
  expect(counts.hidden).toBeGreaterThan(3);
});

test('in each collation, the same bytes are blanks, begin a comment or hide a backslash', async () => {
  const listed = await valuesOf(`SELECT CONCAT_WS(' ', id, character_set_name, collation_name)
    FROM information_schema.collations WHERE character_set_name NOT RLIKE '^(ucs2|utf)'`);
  // If the server returns 1 for one of these, it has read these tokens.
  const forms = [
    ['SELECT 1 IN§(1)', 'select 1 in ( 1 )'],
    ['SELECT 1 --§ ) (\n', 'select 1'],
    ['SELECT 0 --§ FROM (SELECT 1 §) t', 'select 0 - - § from ( select 1 § ) t'],
    ["SELECT _binary'§\\' IS NOT NULL", 'select _binary §\\ is not null'],
    ["SELECT _binary'§\\'' IS NOT NULL", "select _binary §\\' is not null"],
  ] as const;
  const cases = Array.from({ length: 128 }, (_, low) => String.fromCharCode(0x80 + low)).flatMap(
    (byte) => forms.map((form) => form.map((text) => text.replaceAll('§', byte))),
  );
  const differences: string[] = [];
  for (const [id, set, collation] of listed.map((row) => row.split(' '))) {
    await valuesOf(`SET NAMES '${set}' COLLATE '${collation}', sql_mode = ''`);
    const characterSet = byteClassesOf(Number(id));
    const dialect = { hasEscapes: true, hasAnsiQuotes: false, characterSet, serverVersion };
    for (const [sql = '', expected] of cases) {
      const isRead = (await session.query(sql)).results.join() === '1';
      const tokens = tokensOf(sql, dialect).map(({ text }) => text);
      if (isRead && tokens.join(' ') !== expected) differences.push(`${collation}: ${sql}`);
    }
  }
  expect(listed.length).toBeGreaterThan(70);
  expect(differences).toEqual([]);
});

test('a logged statement keeps only the versioned comments that its server has executed', async () => {
  await use('utf8mb4', '');
  await valuesOf(`CREATE TABLE app.a (id INT KEY) /*!99999 later /* ' */ */ /*!50000 COMMENT 'a' */;
    PREPARE s FROM 'CREATE TABLE app.b (id INT KEY) /*!99999 later */'; EXECUTE s;
    CREATE PROCEDURE app.c() CREATE TABLE app.c (id INT KEY) /*!99999 later */; CALL app.c()`);
  const logged = (await valuesOf('SHOW BINLOG EVENTS')).filter((text) => /TABLE app\./.test(text));
  const words = logged.flatMap((text) => tokensOf(text).map((token) => token.text));
  expect(logged).toHaveLength(4);
  expect(words).toContain('comment');
  expect(words).not.toContain('later');
});
