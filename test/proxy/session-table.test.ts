import { expect, test } from 'vitest';
import { CommandCode } from '../../mysql-bridge/formats/protocol/constants.ts';
import { encodeClientError } from '../../proxy/mysql-errors.ts';
import type { ProxyView } from '../../proxy/proxy-api.ts';
import { nodeId } from '../../raft/core/types.ts';
import { command, modern, query, Response } from './core/wire.ts';
import { errorText } from './fake-server.ts';
import { type Pair, TableUnderTest } from './table-under-test.ts';

// Goal: clients get the right errors when the leader changes. Method: the sessions of one worker,
// with sockets and time that the test controls.

const insert = query('INSERT INTO t VALUES (1)');
const here: ProxyView = { readWrite: { kind: 'local', port: 1 }, readOnly: null };

function at(id: string): ProxyView {
  const target = { kind: 'remote', nodeId: nodeId(id), host: id, port: 1 } as const;
  return { readWrite: target, readOnly: null };
}

function reported({ client }: Pair): string {
  return errorText(client.take().subarray(4));
}

test('a former leader reports the outcome of a command that was forwarded to it', () => {
  const worker = new TableUnderTest(at('n2'));
  const [busy, idle] = [worker.login(), worker.login()];
  busy.client.say(insert);
  worker.table.receive({ kind: 'view', view: at('n3') });
  expect(idle.client.isEnded).toBe(true);
  expect(busy.client.isEnded).toBe(false);

  busy.server.say(encodeClientError({ code: 'PROXY_NOT_EXECUTED', sequence: 1 }));
  expect(reported(busy)).toMatch(/PROXY_NOT_EXECUTED/);
  expect(busy.client.isEnded).toBe(true);
});

test('a session leaves a former leader after its last response, and a pipelined command is not executed', () => {
  const worker = new TableUnderTest(at('n2'));
  const session = worker.login();
  session.client.say(insert);
  session.client.say(insert);
  session.server.take();
  worker.table.receive({ kind: 'view', view: here });
  const ok = new Response(modern).ok().bytes;
  session.server.say(ok);
  const answers = session.client.take();
  expect(answers.subarray(0, ok.length)).toEqual(ok);
  expect(errorText(answers.subarray(ok.length + 4))).toMatch(/PROXY_NOT_EXECUTED/);
  expect(session.server.take()).toHaveLength(0);
});

test('the outcome stays unknown if the former leader does not answer', () => {
  const worker = new TableUnderTest(at('n2'));
  const session = worker.login();
  session.client.say(insert);
  worker.table.receive({ kind: 'view', view: here });
  worker.pass(200);
  expect(session.client.isEnded).toBe(false);
  worker.pass(200);
  expect(reported(session)).toMatch(/PROXY_OUTCOME_UNKNOWN/);
  expect(session.client.isEnded).toBe(true);
});

/** Sends the main thread's polls for an idle period, one millisecond apart. */
function poll(worker: TableUnderTest, times: number): void {
  for (let time = 0; time < times; time += 1) {
    worker.pass(1);
    worker.table.receive({ kind: 'poll-idle' });
  }
}

test('while new sessions are held, running requests finish, and pools get no session that is about to move', () => {
  const worker = new TableUnderTest(here);
  const [request, pooled] = [worker.login(), worker.login()];
  worker.gate.setHold('newcomers');
  const newcomer = worker.connect();
  request.client.say(insert);
  pooled.client.say(command(CommandCode.ping));
  expect(request.server.take()).toEqual(insert);
  expect(pooled.server.take()).toHaveLength(0);

  poll(worker, 30);
  expect(worker.posted).not.toContainEqual({ kind: 'idle' });
  request.server.say(new Response(modern).ok().bytes);
  worker.confirm();
  poll(worker, 30);
  expect(worker.posted.filter(({ kind }) => kind === 'idle')).toHaveLength(1);

  worker.table.receive({ kind: 'hold-ended', isHandedOver: true });
  expect(pooled.client.take()).toHaveLength(0);
  expect(pooled.client.isEnded).toBe(true);
  expect(newcomer.isEnded).toBe(false);
});

test('a session of a driver that notices its end is ended between two commands, others are not', () => {
  const worker = new TableUnderTest(here);
  const watchful = worker.login({ driver: 'Node-MySQL-2' });
  const [unknown, idle] = [worker.login(), worker.login({ driver: 'Node-MySQL-2' })];
  poll(worker, 3);
  watchful.client.say(insert);
  poll(worker, 3);
  expect(watchful.client.isEnded).toBe(false);
  watchful.server.say(new Response(modern).ok().bytes);
  worker.confirm();
  poll(worker, 3);
  expect(watchful.client.isEnded).toBe(true);
  // The idle session stays until the switchover can no longer be aborted.
  expect(idle.client.isEnded).toBe(false);
  worker.table.receive({ kind: 'hold' });
  expect(worker.posted).toContainEqual({ kind: 'quiet' });
  expect(idle.client.isEnded).toBe(true);
  expect(unknown.client.isEnded).toBe(false);
});

test('no session is ended when the last statement finishes after a transfer was given up', () => {
  const worker = new TableUnderTest(here);
  const [slow, idle] = [worker.login(), worker.login({ driver: 'Node-MySQL-2' })];
  slow.client.say(insert);
  worker.table.receive({ kind: 'hold' });
  worker.table.receive({ kind: 'report-blocking' });

  slow.server.say(new Response(modern).ok().bytes);
  worker.confirm();

  expect(slow.client.take()).not.toHaveLength(0);
  expect(idle.client.isEnded).toBe(false);
  expect(worker.posted).not.toContainEqual({ kind: 'quiet' });
});

test('a command that comes when leadership has just ended is answered: it was not executed', () => {
  const worker = new TableUnderTest(here);
  const [writing, pooled] = [worker.login(), worker.login()];
  worker.gate.close('gate');
  writing.client.say(insert);
  pooled.client.say(command(CommandCode.ping));

  expect(reported(writing)).toMatch(/PROXY_NOT_EXECUTED/);
  expect(pooled.client.take()).toHaveLength(0);
  for (const { client, server } of [writing, pooled]) {
    expect(client.isEnded).toBe(true);
    expect(server.take()).toHaveLength(0);
  }
});

test('simultaneous polls count as one, because the sockets were not read in between', () => {
  const worker = new TableUnderTest(here);
  const session = worker.login({ driver: 'Node-MySQL-2' });
  worker.pass(1);
  for (let time = 0; time < 50; time += 1) worker.table.receive({ kind: 'poll-idle' });
  expect(session.client.isEnded).toBe(false);
  expect(worker.posted).not.toContainEqual({ kind: 'idle' });
});

test('a driver that does not notice a closed session gets "not executed" for its next command', () => {
  const worker = new TableUnderTest(here);
  const driver = 'pymysql';
  const asking = worker.login({ driver });
  const quiet = [
    { ...worker.login({ driver }), says: command(CommandCode.ping) },
    { ...worker.login({ driver }), says: query('SELECT 1') },
    { ...worker.login({ driver }), says: command(CommandCode.quit) },
    { ...worker.login({ driver }), says: new Uint8Array(0) },
  ];
  worker.gate.close('gate');
  worker.table.receive({ kind: 'gate-changed' });
  for (const { client, server } of [asking, ...quiet]) {
    expect(server.destroyed).toBe(true);
    expect(client.isEnded).toBe(false);
  }

  asking.client.say(insert);
  expect(reported(asking)).toMatch(/PROXY_NOT_EXECUTED/);
  for (const { client, says } of quiet) client.say(says);
  worker.pass(2_000);
  for (const { client, server } of [asking, ...quiet]) {
    expect(client.take()).toHaveLength(0);
    expect(client.isEnded).toBe(true);
    expect(server.take()).toHaveLength(0);
  }
});
