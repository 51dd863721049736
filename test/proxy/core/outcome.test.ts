import { expect, test } from 'vitest';
import { ServerStatus } from '../../../mysql-bridge/formats/protocol/constants.ts';
import { plainOk, writeOk } from '../../../mysql-bridge/formats/protocol/ok-packet.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';
import { PartedClient } from '../../../proxy/core/parted-client.ts';
import { SessionUnderTest } from './session-under-test.ts';
import { modern, query, Response } from './wire.ts';

const open = ServerStatus.autocommit | ServerStatus.inTransaction;

function lostIn(sql: string, { inTransaction = false } = {}): SessionUnderTest {
  const session = SessionUnderTest.loggedIn(modern, { inquirer: () => 'this-node' });
  if (inTransaction) {
    session.client(query('BEGIN'));
    session.server(new Response(modern).ok(open).bytes);
  }
  session.client(query(sql));
  session.forget();
  session.step({ kind: 'server-lost' });
  expect(session.kinds.at(-1)).toBe('inquire');
  expect(session.error).toBeUndefined();
  return session;
}

test.each([
  ['SELECT 1', false, 'absent', 'PROXY_NOT_EXECUTED'],
  ['CALL p()', false, 'absent', 'PROXY_NOT_EXECUTED'],
  ['COMMIT', true, 'absent', 'PROXY_TRANSACTION_ROLLED_BACK'],
  ['INSERT INTO t VALUES (1);', false, 'committed', 'PROXY_COMMITTED'],
  ['INSERT INTO t VALUES (1); DELETE FROM t', false, 'committed', 'PROXY_OUTCOME_UNKNOWN'],
  ['COMMIT; DELETE FROM t', true, 'committed', 'PROXY_OUTCOME_UNKNOWN'],
  ['CALL p()', false, 'committed', 'PROXY_OUTCOME_UNKNOWN'],
  ['SELECT f()', false, 'committed', 'PROXY_OUTCOME_UNKNOWN'],
  ['DROP TABLE t', true, 'committed', 'PROXY_OUTCOME_UNKNOWN'],
  ['COMMIT', true, 'unknown', 'PROXY_OUTCOME_UNKNOWN'],
] as const)(
  '%s (in a transaction: %s), which is %s, gets %s',
  (sql, inTransaction, verdict, code) => {
    const session = lostIn(sql, { inTransaction });
    session.step({ kind: 'verdict', verdict });
    expect(session.error).toEqual({ code, sequence: 1 });
    expect(session.kinds.at(-1)).toBe('close');
  },
);

test('a COMMIT that is in the log gets OK, and its session ends as an idle one does', () => {
  const session = lostIn('COMMIT', { inTransaction: true });
  session.step({ kind: 'verdict', verdict: 'committed' });
  expect(session.toClient).toEqual(encodePacket(writeOk(plainOk, modern), 1));
  expect(session.kinds.at(-1)).toBe('part');
});

test('a node that stops during the search says "unknown", and sends nothing to a server', () => {
  const session = lostIn('COMMIT', { inTransaction: true });
  session.client(query('DELETE FROM t'));
  session.step({ kind: 'end', cause: 'closing' });
  expect(session.error).toEqual({ code: 'PROXY_OUTCOME_UNKNOWN', sequence: 1 });
  expect(session.toServer).toHaveLength(0);
});

test("the primary's node leaves the answer to the node that forwarded the session", () => {
  const options = { isForwarded: true, inquirer: () => 'other-node' as const };
  const session = SessionUnderTest.loggedIn(modern, options);
  session.client(query('DELETE FROM t'));
  session.step({ kind: 'end', cause: 'moved' });
  expect(session.error).toBeUndefined();
  expect(session.kinds.at(-1)).toBe('close');
});

test.each(['ROLLBACK', 'set autocommit=1'])(
  "a pool's %s after a successful COMMIT gets no error, whether it is lost or comes later",
  (sql) => {
    const session = lostIn(sql);
    session.step({ kind: 'verdict', verdict: 'absent' });
    expect(session.error).toBeUndefined();
    expect(session.kinds.at(-1)).toBe('part');
    const parted = new PartedClient();
    expect(parted.take(query(sql))).toEqual({ kind: 'ok', sequence: 1 });
    expect(parted.take(query(`${sql}; DELETE FROM t`))?.kind).toBe('not-executed');
  },
);
