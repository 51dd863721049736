import { expect, test } from 'vitest';
import { latin1 } from '../../../../base/bytes.ts';
import { dialectOf } from '../../../../proxy/core/guard/setting-rules.ts';
import { StatementGuard } from '../../../../proxy/core/guard/statement-guard.ts';

function newGuard(serverVersion = 90_704): StatementGuard {
  const guard = new StatementGuard({ access: 'read-write', reservedUsers: [] });
  guard.learn({ serverVersion });
  return guard;
}

/** Streams the text in pieces of `step` bytes, after an empty first one. */
function codeOf(sql: string, { guard = newGuard(), step = 0 } = {}): string | null {
  const { hasEscapes } = guard.reading;
  let refusal = guard.begin(latin1(step > 0 ? '' : sql), { isWhole: step === 0, hasEscapes });
  for (let at = 0; step > 0 && at < sql.length && refusal === null; at += step)
    refusal = guard.goOn(latin1(sql.slice(at, at + step)), { isLast: at + step >= sql.length });
  return refusal?.code ?? null;
}

const noEscapes = "DO 'a\\'; XA START 0x79; -- '";
const inGbk = "DO _binary'\xb0\\'; XA START 0x79; -- '";

test.each([
  "CREATE LIBRARY d.l LANGUAGE JAVASCRIPT AS $a$ $$a$ ' $a$; XA START 0x79; -- '",
  "DO 1--- '\n2; XA START 0x79; -- '",
  "DO 1 /*!50000; DO 2*/*'*/3; XA START 0x79; -- '",
  'SET NAMES latin1; XA\xa0START 0x79',
  'CREATE PROCEDURE p() IF 1.5THEN XA START 0x79; END IF',
  'CREATE PROCEDURE p() IF 1. THEN XA START 0x79; END IF',
  "PREPARE s FROM '-- a\\nXA START 0x79'",
])('%j is refused', (sql) => {
  for (const step of [0, 1, 7]) expect(codeOf(sql, { step })).toBe('PROXY_XA_REFUSED');
});

test.each([
  `SET sql_mode = @m; ${noEscapes}`,
  `SET sql_mode = 1048576; ${noEscapes}`,
  `SET sql_mode = DEFAULT; ${noEscapes}`,
  `SET sql_mode = 'NO_BACKSLASH_\\ESCAPES'; ${noEscapes}`,
  `EXECUTE s; ${noEscapes}`,
  `EXECUTE s; ${inGbk}`,
  'SET sql_mode = 4; SELECT 1 "a\\"; XA START 0x79; -- "',
  `SET character_set_client = 28; ${inGbk}`,
  `SET NAMES DEFAULT; ${inGbk}`,
  'SET NAMES latin2 COLLATE latin2_czech_cs; SELECT 0 --\xa0 FROM t; XA START 0x79',
  'SET character_set_client = 2; XA\x88START 0x79',
  `SET sql_mode = @m; DO 'a\\'; SET character_set_client = @c; XA\xa0START 0x79; -- '`,
  "SET sql_mode = @m; DO 'a\\'; ALTER TABLE t ADD id SERIAL; -- '",
])('%j is refused, because of another reading', (sql) => {
  for (const step of [0, 1, 7]) expect(codeOf(sql, { step })).toBe('PROXY_STATEMENT_REFUSED');
});

test.each([
  noEscapes,
  `SET sql_mode = 'STRICT_ALL_TABLES'; ${noEscapes}`,
  `SET character_set_client = gbk, NAMES utf8mb4; ${inGbk}`,
  `CALL p(); ${noEscapes}`,
  "SET sql_mode = @m; DO 'a\\'; DROP TABLE t; -- '",
  "SET sql_mode = @m; UPDATE t SET a = 'it\\'s late; shutdown now'",
  "SET sql_mode = @m; INSERT t VALUES ('O\\'Neil', 'O\\'Hara; RESTART'); CREATE TABLE u (a INT KEY)",
  "SET character_set_client = @c; INSERT t VALUES ('\xe8\xa1\xa8\\'s; a; RESTART;'); DROP TABLE u",
  "EXECUTE s; CREATE PROCEDURE p() BEGIN IF 'a\\'' THEN DO 'b\\''; END IF; DROP TABLE t; END",
])('%j passes', (sql) => {
  for (const step of [0, 1, 7]) expect(codeOf(sql, { step })).toBe(null);
});

test('a SET that a failed command has not reached changes nothing', () => {
  const guard = newGuard();
  codeOf('DO nothing; SET NAMES gbk', { guard });
  guard.answered(true);
  expect(codeOf("DO '\xb0\\''; XA START 0x79; -- '", { guard })).toBe('PROXY_XA_REFUSED');
});

test('a doubt outlasts its command only while the server does not report the setting', () => {
  const guard = newGuard();
  const afterSet = (sql: string): string | null => {
    codeOf(sql, { guard });
    guard.answered(false);
    return codeOf(inGbk, { guard });
  };
  expect(afterSet('EXECUTE s')).toBe(null);
  expect(afterSet("SET session_track_system_variables = ''; EXECUTE s")).not.toBe(null);
  guard.learn({ ...dialectOf('character_set_client', 'utf8mb4'), ...dialectOf('sql_mode', '') });
  expect(afterSet('DO 1')).toBe(null);
});

test('the readings of a command with many doubts do not multiply', () => {
  expect(codeOf("EXECUTE s; DO '\xc3\xa9\\\\';".repeat(100))).toBe(null);
  expect(codeOf(`${'EXECUTE s;'.repeat(1000)}${inGbk}`)).toBe('PROXY_STATEMENT_REFUSED');
});

test('the version of the server decides whether a versioned comment is checked', () => {
  const sql = '/*!260700 XA START 0x79 */';
  expect(codeOf(sql)).toBe(null);
  expect(codeOf(sql, { guard: newGuard(261_000) })).toBe('PROXY_XA_REFUSED');
});

test('a definition must not end inside a versioned comment, unlike a part of a program', () => {
  expect(codeOf('/*!50000 CREATE TABLE t (a INT KEY); */')).toBe('PROXY_NOT_REPLICATED');
  expect(codeOf('/*!50000 CREATE PROCEDURE p() BEGIN DROP TABLE t; END */;')).toBe(null);
  expect(codeOf('/*!40101 SET NAMES utf8mb4; */')).toBe(null);
});

test('a dollar quote whose tag is too long to keep is refused', () => {
  const tag = `$${'a'.repeat(70_000)}$`;
  expect(codeOf(`CREATE LIBRARY l AS ${tag}'${tag}; RESTART -- '`)).toBe('PROXY_STATEMENT_REFUSED');
});
