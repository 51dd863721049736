import { expect, test } from 'vitest';
import { assert } from '../../../base/assert.ts';
import { concatBytes, fromLatin1, utf8 } from '../../../base/bytes.ts';
import type { DefinitionQuestion } from '../../../mysql-bridge/formats/protocol/definition-question.ts';
import { usualDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { ProxyClientError } from '../../../proxy/core/client-error.ts';
import { DefinitionCollector } from '../../../proxy/core/guard/definition-collector.ts';
import { SessionUnderTest } from './session-under-test.ts';
import { greetingConnectionId, modern, query, Response } from './wire.ts';

const refusal: ProxyClientError = { code: 'PROXY_NOT_REPLICATED', detail: 'it is refused' };
const program = 'CREATE TRIGGER g AFTER DELETE ON t FOR EACH ROW CALL q()';
const streamed = `DO '${'x'.repeat(40_000)}'; ${program}`;

/** A session whose client has sent this command in small pieces. */
function sending(sql: string, isLocal = true): SessionUnderTest {
  const options = { isLocal: () => isLocal, queuedBytesMax: 1024 * 1024 };
  const session = SessionUnderTest.loggedIn(modern, options);
  const bytes = query(sql);
  for (let at = 0; at < bytes.length; at += 1000) session.client(bytes.subarray(at, at + 1000));
  return session;
}

function questionsOf(session: SessionUnderTest): readonly DefinitionQuestion[] {
  return session.controlEffects.flatMap((one) =>
    one.kind === 'review' && 'statements' in one.question ? [one.question] : [],
  );
}

function answer(session: SessionUnderTest, verdict: ProxyClientError | null, nth = 0): void {
  const question = questionsOf(session)[nth];
  assert(question !== undefined, 'the session has asked');
  session.step({ kind: 'reviewed', question, refusal: verdict });
}

test.for<readonly [string, readonly string[]]>([
  ["CREATE /* a */ VIEW `V``1` AS SELECT 'a;b'", ["CREATE VIEW `V``1` AS SELECT ''"]],
  [
    'USE Shop; DROP TRIGGER g; DO 1; /*!50003 CREATE*/ /*!50003 FUNCTION f() RETURNS INT RETURN 1 */',
    ['USE Shop', 'DROP TRIGGER g', 'CREATE FUNCTION f ( ) RETURNS INT RETURN 1'],
  ],
  [
    'CREATE PROCEDURE p() BEGIN IF 1 THEN DROP TABLE t; END IF; END; RENAME TABLE a TO b',
    ['CREATE PROCEDURE p ( ) BEGIN IF 1 THEN DROP TABLE t ; END IF ; END', 'RENAME TABLE a TO b'],
  ],
  ['SET sql_mode = ANSI; ALTER TABLE "a""b" FORCE', ['ALTER TABLE `a"b` FORCE']],
  ["PREPARE s FROM 'CREATE INDEX i ON t (a)'", ['CREATE INDEX i ON t ( a )']],
  [streamed, ['CREATE TRIGGER g AFTER DELETE ON t FOR EACH ROW CALL q ( )']],
])('the node is asked about the definitions of command %#', ([sql, statements]) => {
  expect(questionsOf(sending(sql))).toEqual([
    {
      connectionId: greetingConnectionId,
      characterSet: 'utf8mb4',
      schema: '',
      statements: statements.map((text) => `${text} `),
    },
  ]);
});

test('a definition is read to its end, wherever the held part of its command ends', () => {
  const body = `SET @a = ${'1 + '.repeat(5000)}1; CALL q();`;
  for (const padding of [16_960, 16_975, 17_000]) {
    const sql = `DO '${'x'.repeat(padding)}'; CREATE OR REPLACE VIEW v AS SELECT f(); CREATE TRIGGER g
      BEFORE INSERT ON t FOR EACH ROW BEGIN ${body} END`;
    expect(questionsOf(sending(sql))[0]?.statements).toEqual([
      'CREATE OR REPLACE VIEW v AS SELECT f ( ) ',
      expect.stringMatching(/^CREATE TRIGGER .* CALL q \( \) ; END $/),
    ]);
  }
});

test.for([
  'DROP TABLE t',
  'CREATE TEMPORARY TABLE t (a INT)',
  'CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO BEGIN DO 0; CREATE TABLE t (a INT); END',
  "CREATE USER u; INSERT INTO t VALUES ('; CREATE TABLE t (a INT)')",
])('%s passes without a review', (sql) => {
  expect(sending(sql).toServer).toEqual(query(sql));
});

test.for<readonly [string, readonly string[]]>([
  [
    "REPLACE INTO s.select VALUES (1, 'a'); REPLACE INTO s.select (a) SELECT 2",
    ['REPLACE INTO s . select'],
  ],
  ['DELETE a FROM a JOIN (TABLE b) c WHERE a.n = 7', ['DELETE a FROM a JOIN ( TABLE b ) c']],
  ['WITH c AS (SELECT 1) DELETE FROM a USING c, a WHERE 1', ['DELETE FROM a USING c , a']],
  ['WITH c AS (SELECT 1) SELECT * FROM c; DELETE FROM a WHERE n = 1', []],
  ['DELETE QUICK IGNORE a FROM a JOIN b', []],
])('only before MySQL 9.6, the tables of a write are collected from %s', ([sql, heads]) => {
  const collected = (serverVersion: number): readonly string[] =>
    DefinitionCollector.of(utf8(sql), { ...usualDialect, serverVersion });

  expect(collected(80_411)).toEqual(heads.map((head) => `${head} `));
  expect(collected(90_600)).toEqual([]);
});

test('a node that forwards the session leaves the review to the node of the server', () => {
  expect(sending(program, false).toServer).toEqual(query(program));
});

test.for([program, streamed])('command %# is complete only after its review', (sql) => {
  const session = sending(sql);
  session.client(query('DO 1'));
  expect(session.toServer.length).toBeLessThan(query(sql).length);
  answer(session, null);
  expect(session.toServer).toEqual(query(sql));
  session.server(new Response(modern).ok().bytes);
  expect(session.toServer).toEqual(concatBytes([query(sql), query('DO 1')]));
});

test('a refused program of 500 KiB never reaches the server, and its session goes on', () => {
  const session = sending(`${program} /* ${'x'.repeat(500_000)} */`);
  session.client(query('DO 1'));
  answer(session, refusal);
  expect(fromLatin1(session.toClient)).toContain('PROXY_NOT_REPLICATED: it is refused');
  expect(session.toServer).toEqual(query('DO 1'));
});

test('a session ends if the server has the beginning of a refused command', () => {
  const session = sending(streamed);
  answer(session, refusal);
  expect(session.error?.code).toBe('PROXY_NOT_REPLICATED');
  expect(session.toServer.length).toBeLessThan(query(streamed).length);
});

test('a verdict from before a move does not send the command', () => {
  const session = sending(program);
  session.step({ kind: 'left' });
  answer(session, null);
  session.step({ kind: 'arrived', statementIds: [], backwardPrograms: [], hadWarnings: true });
  answer(session, null);
  expect(session.toServer).toHaveLength(0);
  answer(session, null, 1);
  expect(session.toServer).toEqual(query(program));
});
