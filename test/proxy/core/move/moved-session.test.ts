import { expect, test } from 'vitest';
import { ByteWriter, concatBytes, latin1 } from '../../../../base/bytes.ts';
import { Capability, CommandCode } from '../../../../mysql-bridge/formats/protocol/constants.ts';
import { anyProgram } from '../../../../mysql-bridge/formats/protocol/holdings.ts';
import { SessionUnderTest } from '../session-under-test.ts';
import { command, modern, query, Response } from '../wire.ts';

// Goal: the client of a session that has moved notices nothing, or gets an error; never a wrong
// statement or a wrong answer.

const ok = new Response(modern).ok().bytes;
const idBytes = (id: number): Uint8Array => new ByteWriter().u32(id).finish();
const prepare = (sql: string): Uint8Array => command(CommandCode.stmtPrepare, sql);

/** The answer for a statement with one parameter. */
function prepared(id: number): Uint8Array {
  const head = concatBytes([Uint8Array.of(0), idBytes(id), Uint8Array.of(0, 0, 1, 0, 0, 0, 0)]);
  return new Response(modern).raw(head).definitions(1).bytes;
}

/** A COM_STMT_EXECUTE with the value 9 as a TINYINT. */
function execution(id: number, { hasTypes }: { readonly hasTypes: boolean }): Uint8Array {
  const parameters = Uint8Array.of(0, 1, 0, 0, 0, 0, ...(hasTypes ? [1, 1, 0] : [0]), 9);
  return command(CommandCode.stmtExecute, concatBytes([idBytes(id), parameters]));
}

function exchange(session: SessionUnderTest, asked: Uint8Array, answer: Uint8Array = ok): void {
  session.forget();
  session.client(asked);
  session.server(answer);
}

function move(session: SessionUnderTest, statementIds: readonly number[] = []): void {
  session.forget();
  session.step({ kind: 'left' });
  session.step({ kind: 'arrived', statementIds, backwardPrograms: [], hadWarnings: true });
}

function withStatement(): SessionUnderTest {
  const session = SessionUnderTest.loggedIn();
  exchange(session, prepare('DO ?'), prepared(7));
  exchange(session, execution(7, { hasTypes: true }));
  return session;
}

test('a prepared statement keeps its id, and the new server gets its parameter types once', () => {
  const session = withStatement();
  expect(session.machine.record.prepares).toEqual([prepare('DO ?')]);
  move(session, [1]);
  exchange(session, execution(7, { hasTypes: false }));
  expect(session.toServer).toEqual(execution(1, { hasTypes: true }));
  exchange(session, execution(7, { hasTypes: false }));
  expect(session.toServer).toEqual(execution(1, { hasTypes: false }));
});

test('statements prepared after a move get ids that the client has never had', () => {
  const session = withStatement();
  move(session, [1]);
  exchange(session, prepare('DO ? + 1'), prepared(7));
  expect(session.toClient).toEqual(prepared(14));
  exchange(session, execution(14, { hasTypes: true }));
  expect(session.toServer).toEqual(execution(7, { hasTypes: true }));
  // The server has a statement 1, and the client has none.
  exchange(session, execution(1, { hasTypes: true }));
  expect(session.toServer).toEqual(execution(0, { hasTypes: true }));
});

test('a statement that the new server lacks is prepared at its next execution', () => {
  const session = withStatement();
  move(session, [0]);
  exchange(session, execution(7, { hasTypes: false }), prepared(3));
  session.server(ok);
  expect(session.toServer).toEqual(
    concatBytes([prepare('DO ?'), execution(3, { hasTypes: true })]),
  );
  expect(session.toClient).toEqual(ok);
});

test('a statement that the new server lacks is not prepared under another SQL mode', () => {
  const session = withStatement();
  move(session, [0]);
  exchange(session, query("SET sql_mode = 'ANSI'"));
  session.client(execution(7, { hasTypes: false }));
  expect(session.error?.code).toBe('PROXY_NOT_EXECUTED');
});

test('a command that the former primary had only held goes to the new one, whole', () => {
  const session = SessionUnderTest.loggedIn();
  const asked = query(`DO '${'x'.repeat(3000)}'`);
  session.client(asked.subarray(0, 2000));
  expect(session.machine.isAtMovablePoint).toBe(true);
  move(session);
  session.client(asked.subarray(2000));
  expect(session.toServer).toEqual(asked);
});

test.each([
  ['SELECT FOUND_ROWS()', undefined],
  ['SELECT ROW_COUNT /* a */ ()', 'PROXY_NOT_EXECUTED'],
  ['SELECT row_count, warnings FROM t', undefined],
  ['show warnings', 'PROXY_NOT_EXECUTED'],
  ['SELECT 1', undefined],
  ['DELETE FROM t; SELECT ROW_COUNT()', undefined],
  ["INSERT t VALUES (';', ROW_COUNT()); DO 1", 'PROXY_NOT_EXECUTED'],
])('"%s" as the first statement after a move gets %s', (sql, code) => {
  const session = SessionUnderTest.loggedIn();
  move(session);
  exchange(session, command(CommandCode.ping));
  session.client(query(sql));
  expect(session.error?.code).toBe(code);
});

test.each([
  ['a`b', query('CALL `a``b`()')],
  ['zählt', command(CommandCode.query, latin1('CALL zählt()'))],
  [anyProgram, query('SELECT 1')],
])('a first statement that may run the program "%s" is not executed', (name, asked) => {
  const session = SessionUnderTest.loggedIn();
  session.step({ kind: 'arrived', statementIds: [], backwardPrograms: [name], hadWarnings: true });
  session.client(asked);
  expect(session.error?.code).toBe('PROXY_NOT_EXECUTED');
});

test('ROW_COUNT() is found in a large first statement, wherever its bytes are divided', () => {
  const asked = query(`DO '${'x'.repeat(2_000_000)}', ROW_COUNT(), 1`);
  const session = SessionUnderTest.loggedIn();
  move(session);
  session.client(asked.subarray(0, -10));
  session.client(asked.subarray(-10));
  expect(session.error?.code).toBe('PROXY_NOT_EXECUTED');
});

test.each([
  ['SHOW WARNINGS', [false, false], undefined],
  ['SHOW WARNINGS', [true, false], 'PROXY_NOT_EXECUTED'],
  ['SELECT ROW_COUNT()', [false], 'PROXY_NOT_EXECUTED'],
])('"%s" after moves that have lost warnings (%j) gets %s', (sql, losses, code) => {
  const session = SessionUnderTest.loggedIn();
  for (const hadWarnings of losses)
    session.step({ kind: 'arrived', statementIds: [], backwardPrograms: [], hadWarnings });
  session.client(query(sql));
  expect(session.error?.code).toBe(code);
});

test.each([
  ["SELECT 'prepare'", false],
  ['SHOW TABLES', false],
  ['PREPARE s FROM @sql', true],
  ['/*!50000PREPARE s FROM @sql */', true],
  ['CALL p()', true],
  ['HANDLER t OPEN', true],
])('after "%s", counts of allocations can keep a session from moving: %s', (sql, expected) => {
  const session = SessionUnderTest.loggedIn();
  exchange(session, query(sql));
  expect(session.machine.record.mayHaveNamedObjects).toBe(expected);
});

test.each([
  [
    'half of its parameters',
    [command(CommandCode.stmtSendLongData, concatBytes([idBytes(7), Uint8Array.of(0, 0, 1)]))],
  ],
  ['character set', [query('/*!40101 SET NAMES utf8mb4 COLLATE utf8mb4_bin */')]],
])('a session cannot move because of %s', (reason, commands) => {
  const session = SessionUnderTest.loggedIn(modern | Capability.sessionTrack);
  exchange(session, prepare('DO ?'), prepared(7));
  expect(session.machine.moveObstacle).toBeNull();
  for (const asked of commands) {
    session.client(asked);
    if (session.machine.phase === 'turn') session.server(ok);
  }
  expect(session.machine.moveObstacle).toContain(reason);
});

test.each([
  ['UPDATE jobs SET owner = CONNECTION_ID() WHERE owner IS NULL LIMIT 1', true],
  ['SET @me = connection_id ()', true],
  ['CALL claim(Connection_Id())', true],
  ['SELECT CONNECTION_ID()', false],
  ['DO GET_LOCK(CONNECTION_ID(), 0)', false],
  ['UPDATE links SET connection_id = 7', false],
])('after "%s", the id that a move changes keeps the session from moving: %s', (sql, isKept) => {
  const session = SessionUnderTest.loggedIn(modern | Capability.sessionTrack);
  exchange(session, query(sql));
  expect(session.machine.moveObstacle).toBe(isKept ? 'it has stored its CONNECTION_ID()' : null);
});
