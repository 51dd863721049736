import { expect, test } from 'vitest';
import { ByteWriter, concatBytes } from '../../../base/bytes.ts';
import {
  Capability,
  CommandCode,
  ServerStatus,
} from '../../../mysql-bridge/formats/protocol/constants.ts';
import { plainOk, writeOk } from '../../../mysql-bridge/formats/protocol/ok-packet.ts';
import { SessionUnderTest } from './session-under-test.ts';
import { command, modern, query, Response } from './wire.ts';

// Goal: an answer leaves unconfirmed only from inside a transaction that is still open.

const { autocommit, inTransaction, moreResultsExist } = ServerStatus;
const open = autocommit | inTransaction;
const ok = (status: number): Uint8Array => new Response(modern).ok(status).bytes;
const row = (status: number): Response => new Response(modern).columns(1).rows(['1']).end(status);

/** A session of an account whose transactions are confirmed once; nothing is confirmed yet. */
function sessionIn(status: number): SessionUnderTest {
  const session = SessionUnderTest.loggedIn(modern, {
    confirming: (user) => (user === 'app' ? 'once' : 'each'),
  });
  session.client(query('SET x = 1'));
  session.server(ok(status));
  session.gate.mayLeave = false;
  session.forget();
  return session;
}

function isHeld(session: SessionUnderTest, asked: Uint8Array, answered: Uint8Array): boolean {
  session.forget();
  session.client(asked);
  session.server(answered);
  const left = session.toClient.length > 0;
  expect(session.kinds.includes('held')).toBe(!left);
  return !left;
}

test.each([
  ['SELECT 1', open, row(open).bytes],
  ['insert into t values (1)', open, ok(open)],
  ['/* of a page */ (SELECT 1) UNION (SELECT 2)', open, row(open).bytes],
  ['WITH a AS (SELECT 1) SELECT * FROM a', open, row(open).bytes],
  ['BEGIN', autocommit, ok(open)],
  ['START TRANSACTION READ ONLY', autocommit, ok(open)],
  ['SELECT 1', 0, row(inTransaction).bytes],
])('inside a transaction the answer to "%s" leaves at once', (sql, before, answered) => {
  const session = sessionIn(before);
  expect(isHeld(session, query(sql), answered)).toBe(false);
  const [started] = session.controlEffects;
  expect(started).toMatchObject({ kind: 'turn-started', isStep: true });
});

const twice = concatBytes([
  row(open | moreResultsExist).bytes,
  new Response(modern, 5).ok(open).bytes,
]);

test.each([
  ['the end of it', 'COMMIT', open, ok(autocommit)],
  ['an end that begins the next one', 'COMMIT AND CHAIN', open, ok(open)],
  ['a beginning that ends the one before', 'BEGIN', open, ok(open)],
  ['a schema change', 'CREATE TABLE t (a INT)', open, ok(autocommit)],
  ['a procedure, which may end it and begin another', 'CALL p()', open, ok(open)],
  ['several statements', 'SELECT 1; COMMIT AND CHAIN', open, twice],
  ['an error, which may have ended it', 'SELECT 1', open, new Response(modern).err(1213).bytes],
  ['a statement of its own', 'SELECT 1', autocommit, row(autocommit).bytes],
  ['a comment that the server carries out', '/*!80000 COMMIT AND CHAIN */', open, ok(open)],
  ['half an answer', 'SELECT 1', open, row(open).bytes.subarray(0, 20)],
])('%s waits until leadership is confirmed', (_what, sql, before, answered) => {
  expect(isHeld(sessionIn(before), query(sql), answered)).toBe(true);
});

test('a prepared statement is classified by its text, and forgotten with the session state', () => {
  const session = sessionIn(open);
  const prepared = (id: number): Uint8Array =>
    new Response(modern).raw(new Uint8Array([0, id, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0])).bytes;
  const execution = (id: number): Uint8Array =>
    command(CommandCode.stmtExecute, new Uint8Array([id, 0, 0, 0, 0, 1, 0, 0, 0]));
  const prepare = (sql: string): Uint8Array => command(CommandCode.stmtPrepare, sql);
  expect(isHeld(session, prepare('UPDATE t SET a = 1'), prepared(7))).toBe(false);
  expect(isHeld(session, execution(7), ok(open))).toBe(false);
  expect(isHeld(session, execution(8), ok(open))).toBe(true);
  session.confirm();
  session.client(command(CommandCode.resetConnection));
  session.server(ok(open));
  session.gate.mayLeave = false;
  expect(isHeld(session, execution(7), ok(open))).toBe(true);
});

test('other accounts wait for each answer', () => {
  const session = SessionUnderTest.loggedIn(modern, { confirming: () => 'each' });
  session.client(query('BEGIN'));
  session.server(ok(open));
  session.gate.mayLeave = false;
  expect(isHeld(session, query('SELECT 1'), row(open).bytes)).toBe(true);
});

const on = query('SET @binraft_confirm_once = 1');

test.each([
  ['switches it on', false, [on], false],
  ['switches it off', true, [query(' set @BINRAFT_confirm_once=0')], true],
  ['does so after a comment', true, [query('/* orm */ SET @binraft_confirm_once = 0')], true],
  ['sets something else later', false, [on, query('SET NAMES utf8mb4')], false],
  ['computes the value', false, [on, query('SET @a = 1, @binraft_confirm_once = 1 - @a')], true],
  ['only quotes it', false, [query(`SET @a = 'SET @binraft_confirm_once = 1'`)], true],
  ['is reset by its pool', false, [on, command(CommandCode.resetConnection)], true],
])('a session that %s', (_, isOfAccount, commands, waits) => {
  const session = SessionUnderTest.loggedIn(modern, {
    confirming: () => (isOfAccount ? 'once' : 'each'),
  });
  for (const asked of commands) {
    session.client(asked);
    session.server(ok(open));
  }
  session.gate.mayLeave = false;
  expect(isHeld(session, query('SELECT 1'), row(open).bytes)).toBe(waits);
});

const levelSet = (name: string): Uint8Array => variableSet('transaction_isolation', name);
const trackedList = 'session_track_system_variables';

/** The server's report after a variable of the session is set. */
function variableSet(name: string, value: string): Uint8Array {
  const change = new ByteWriter().lengthEncodedText(name).lengthEncodedText(value).finish();
  const sessionChanges = new ByteWriter().u8(0).lengthEncodedBytes(change).finish();
  return new Response(modern).raw(writeOk({ ...plainOk, sessionChanges }, tracked)).bytes;
}

const tracked = modern | Capability.sessionTrack;
const read = 'SELECT a FROM t';
const write = 'UPDATE t SET a = 1';
const level = (name: string): string => `SET SESSION TRANSACTION ISOLATION LEVEL ${name}`;
type Exchange = string | readonly [sql: string, answer: Uint8Array];
const outside = (sql: string): Exchange => [sql, ok(autocommit)];
const commit = outside('COMMIT');

test.each<[string, readonly Exchange[], string]>([
  ['reads and writes', ['BEGIN', read, read, write, read, commit], '-W---W'],
  ['only writes', ['BEGIN', write, write, 'SAVEPOINT a', 'ROLLBACK TO a', commit], '-W---W'],
  ['takes its snapshot late', ['BEGIN', write, 'SELECT 1', read, read, 'SELECT 1'], '-WWW--'],
  ['rolls back', ['BEGIN', read, outside('ROLLBACK'), 'BEGIN', read, read], '-WW-W-'],
  ['follows the ROLLBACK of a pool', [outside('ROLLBACK'), 'BEGIN', read, read], 'W-W-'],
  ['takes locks', ['BEGIN', read, `${read} FOR UPDATE`, "SELECT GET_LOCK('a', 0)", read], '-WWW-'],
  ['is ended by the next BEGIN', ['BEGIN', read, 'BEGIN', read, read], '-WWW-'],
  ['is chained', ['BEGIN', read, 'COMMIT AND CHAIN', read, read], '-WWWW'],
  ['calls a procedure', ['BEGIN', read, 'CALL p()', read, commit, 'BEGIN', read, read], '-WWWW-W-'],
  [
    'meets an error',
    ['BEGIN', read, [write, new Response(modern).err(1205).bytes], read, read],
    '-WWW-',
  ],
  [
    'has a level of its own',
    [outside('SET TRANSACTION ISOLATION LEVEL SERIALIZABLE'), 'BEGIN', read, read, write, commit],
    'W-WWWW',
  ],
  [
    'follows one with a level of its own',
    [outside('SET TRANSACTION ISOLATION LEVEL SERIALIZABLE'), 'BEGIN', commit, 'BEGIN', read, read],
    'W-W-W-',
  ],
  [
    'runs under READ COMMITTED, however that was set',
    [['EXECUTE s', levelSet('READ-COMMITTED')], 'BEGIN', commit, 'BEGIN', read, read],
    'W-W-WW',
  ],
  [
    'runs under a level that the server did not report',
    [outside(level('READ COMMITTED')), 'BEGIN', commit, 'BEGIN', read, read],
    'W-W-WW',
  ],
  [
    'runs in a session whose level the server no longer reports',
    [outside(`SET ${trackedList} = ''`), outside('CALL p()'), 'BEGIN', commit, 'BEGIN', read, read],
    'WW-W-WW',
  ],
  [
    'runs in a session that tracks other variables than the level',
    [['EXECUTE s', variableSet(trackedList, trackedList)], 'BEGIN', commit, 'BEGIN', read, read],
    'W-W-WW',
  ],
  [
    'runs in a session that tracks all variables',
    [[`SET ${trackedList} = '*'`, variableSet(trackedList, '*')], 'BEGIN', read, read],
    'W-W-',
  ],
  [
    'runs under REPEATABLE READ again',
    [[level('REPEATABLE READ'), levelSet('REPEATABLE-READ')], 'BEGIN', commit, 'BEGIN', read, read],
    'W-W-W-',
  ],
])('by default, these answers wait (W) in a transaction that %s', (_, statements, expected) => {
  const session = SessionUnderTest.loggedIn(tracked, { confirming: () => 'snapshot' });
  const waits = statements.map((said) => {
    const [sql, answer] = typeof said === 'string' ? [said, ok(open)] : said;
    session.gate.mayLeave = false;
    const hasWaited = isHeld(session, query(sql), answer);
    session.confirm();
    return hasWaited ? 'W' : '-';
  });
  expect(waits.join('')).toBe(expected);
});

test('without autocommit, the statement that opens a transaction waits', () => {
  const session = SessionUnderTest.loggedIn(modern, { confirming: () => 'snapshot' });
  session.client(query('SET autocommit = 0'));
  session.server(ok(0));
  session.gate.mayLeave = false;
  expect(isHeld(session, query(read), row(inTransaction).bytes)).toBe(true);
  session.confirm();
  session.gate.mayLeave = false;
  expect(isHeld(session, query(read), row(inTransaction).bytes)).toBe(false);
});
