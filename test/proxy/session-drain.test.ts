import { expect, test } from 'vitest';
import { CommandCode } from '../../mysql-bridge/formats/protocol/constants.ts';
import type { DrainStage } from '../../proxy/core/drain-rule.ts';
import type { ProxyView } from '../../proxy/proxy-api.ts';
import { nodeId } from '../../raft/core/types.ts';
import { command, modern, query, Response } from './core/wire.ts';
import { errorText } from './fake-server.ts';
import { type Pair, TableUnderTest } from './table-under-test.ts';

// Tests the responses on a follower's read-write port while the node is drained.

const insert = query('INSERT INTO t VALUES (1)');
const inTransaction = 1;
const follower: ProxyView = {
  readWrite: { kind: 'remote', nodeId: nodeId('n2'), host: 'n2', port: 1 },
  readOnly: null,
};

function draining(stage: DrainStage, prepare?: (session: Pair) => void): Pair & TableUnderTest {
  const worker = new TableUnderTest(follower);
  const session = worker.login({ driver: 'pymysql' });
  prepare?.(session);
  session.client.take();
  session.server.take();
  worker.table.receive({ kind: 'drain', stage });
  return Object.assign(worker, session);
}

function begin({ client, server }: Pair): void {
  client.say(query('BEGIN'));
  server.say(new Response(modern).ok(inTransaction).bytes);
}

function outcomeOf({ client, server }: Pair, sent: Uint8Array): string {
  client.say(sent);
  if (server.take().length > 0) return 'passed on';
  const answer = client.take();
  if (!client.isEnded) return 'no answer';
  return answer.length === 0
    ? 'closed'
    : `${answer[3]} ${/PROXY_\w+/.exec(errorText(answer.subarray(4)))}`;
}

test.each<[DrainStage, string, Uint8Array, string]>([
  ['none', 'a ping', command(CommandCode.ping), 'passed on'],
  ['idle', 'a ping', command(CommandCode.ping), 'closed'],
  ['idle', 'SELECT 1', query('SELECT 1'), 'closed'],
  ['idle', 'a write', insert, 'passed on'],
  ['commands', 'a write', insert, '1 PROXY_NOT_EXECUTED'],
  ['commands', "a pool's ROLLBACK", query('ROLLBACK'), 'passed on'],
  ['transactions', "a pool's ROLLBACK", query('ROLLBACK'), '1 PROXY_NOT_EXECUTED'],
])('in the stage %s, what becomes of %s outside a transaction', (stage, _what, sent, outcome) => {
  expect(outcomeOf(draining(stage), sent)).toBe(outcome);
});

test.each<[DrainStage, string]>([
  ['commands', 'passed on'],
  ['transactions', '1 PROXY_TRANSACTION_ROLLED_BACK'],
])('in the stage %s, what becomes of a statement in a transaction', (stage, outcome) => {
  expect(outcomeOf(draining(stage, begin), insert)).toBe(outcome);
});

test('an idle session ends after two seconds, and an open transaction only at the deadline', () => {
  const [idle, open] = [draining('idle'), draining('commands', begin)];

  idle.pass(1900);
  expect(idle.server.destroyed).toBe(false);
  idle.pass(100);
  open.pass(60_000);
  expect([idle.server.destroyed, open.server.destroyed]).toEqual([true, false]);
  open.table.receive({ kind: 'drain', stage: 'transactions' });
  open.pass(100);

  expect(open.server.destroyed).toBe(true);
});

test('no stage interrupts a statement that runs', () => {
  const busy = draining('transactions', ({ client }) => client.say(insert));
  const ok = new Response(modern).ok().bytes;

  busy.pass(60_000);
  busy.server.say(ok);

  expect(busy.client.take()).toEqual(ok);
});
