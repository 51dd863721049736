import { setImmediate as settle } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { concatBytes, fromUtf8 } from '../../base/bytes.ts';
import { CommandCode, ServerStatus } from '../../mysql-bridge/formats/protocol/constants.ts';
import { AccountShare } from '../../proxy/account-share.ts';
import type { AdmissionEvent, AdmissionRequest } from '../../proxy/admission-messages.ts';
import type { AccountSettings } from '../../proxy/core/admission/account-settings.ts';
import { answer, command, greeting, modern, query, Response } from './core/wire.ts';
import { type Pair, TableUnderTest } from './table-under-test.ts';

// Goal: commands wait, pass or are refused correctly before they reach the server. Method: the
// sessions of one worker, with time, the server and the main thread played by the test. The clock
// begins at 1000.

const local = { kind: 'local', port: 3306 } as const;
const read = 'SELECT * FROM t';
const inTransaction = ServerStatus.autocommit | ServerStatus.inTransaction;

class Worker extends TableUnderTest {
  readonly share = AccountShare.allocate(2);

  constructor(settings: AccountSettings | null) {
    super({ readWrite: local, readOnly: local });
    this.gate.open('read-only');
    const accounts =
      settings === null ? [] : [{ user: 'app', settings, buffer: this.share.buffer }];
    this.receive({ kind: 'accounts', accounts });
  }

  get requests(): readonly AdmissionRequest[] {
    return this.posted.flatMap((message) =>
      message.kind === 'admission' ? [message.request] : [],
    );
  }

  /** The ids of the connections whose statement the main thread was asked to kill. */
  get kills(): readonly unknown[] {
    return this.posted.flatMap((message) => (message.kind === 'request' ? [message.argument] : []));
  }

  async killed(): Promise<void> {
    this.table.receive({ kind: 'answer', id: 1, value: undefined });
    await settle();
  }

  receive(event: AdmissionEvent): void {
    this.table.receive({ kind: 'admission', event });
  }

  reader(): Pair {
    const client = this.connect('readOnly');
    const server = this.newestServer;
    server.say(greeting(modern));
    client.say(answer(modern));
    server.say(new Response(modern, 2).ok().bytes);
    client.take();
    server.take();
    return { client, server };
  }

  async answer({ client, server }: Pair, status?: number): Promise<void> {
    server.say(new Response(modern).ok(status).bytes);
    this.confirm();
    client.take();
    await settle();
  }
}

/** Whether the server has been sent anything since the last call. */
function wasSent({ server }: Pair): boolean {
  return server.take().length > 0;
}

function ask(session: Pair, sql: string): boolean {
  session.client.say(query(sql));
  return wasSent(session);
}

test('slots go to the commands that wait, in the order of their arrival', async () => {
  const worker = new Worker({ running: 1 });
  const [first, second, third] = [worker.login(), worker.login(), worker.login()];
  expect([ask(first, read), ask(third, read), ask(second, read)]).toEqual([true, false, false]);

  await worker.answer(first);

  expect([ask(first, read), wasSent(second), wasSent(third)]).toEqual([false, false, true]);
  expect([worker.share.running, worker.share.waiting]).toEqual([1, 2]);
});

test('a slot is offered to another worker whose command has waited longer', async () => {
  const worker = new Worker({ running: 1 });
  const [first, second] = [worker.login(), worker.login()];
  ask(first, read);
  worker.share.setOldestWaiter(1, 900);
  worker.share.countWaiting(1);
  ask(second, read);

  await worker.answer(first);

  expect(wasSent(second)).toBe(false);
  expect(worker.requests).toEqual([{ kind: 'offer-slot', user: 'app', worker: 1 }]);
});

test('a command that gets no slot in time is not executed, and its session stays', async () => {
  const worker = new Worker({ running: 1, waitMs: 300 });
  const [first, second] = [worker.login(), worker.login()];
  ask(first, read);
  ask(second, read);

  worker.pass(300);

  expect(fromUtf8(second.client.take())).toMatch(/#HY000PROXY_BUSY: .* not executed/);
  await worker.answer(first);
  expect([wasSent(second), ask(second, read)]).toEqual([false, true]);
  expect([worker.share.refused('busy'), worker.share.waiting]).toEqual([1, 0]);
});

test('a transaction keeps its slot, and nothing inside it waits', async () => {
  const worker = new Worker({ running: 1 });
  const [first, second] = [worker.login(), worker.login()];
  ask(first, 'BEGIN');
  await worker.answer(first, inTransaction);
  expect([ask(second, read), ask(first, read)]).toEqual([false, true]);
  await worker.answer(first, inTransaction);
  expect(wasSent(second)).toBe(false);

  ask(first, 'COMMIT');
  await worker.answer(first);

  expect(wasSent(second)).toBe(true);
});

test('pipelined commands queue like all others', async () => {
  const worker = new Worker({ running: 1 });
  const [first, second] = [worker.login(), worker.login()];
  first.client.say(concatBytes([query(read), query(read)]));
  expect([wasSent(first), ask(second, read)]).toEqual([true, false]);

  await worker.answer(first);
  expect([wasSent(first), wasSent(second)]).toEqual([false, true]);
  await worker.answer(second);

  expect(wasSent(first)).toBe(true);
});

test('a statement that the guard refuses gives its slot back', () => {
  const worker = new Worker({ running: 1 });

  expect(ask(worker.login(), "XA START 'x'")).toBe(false);

  expect(worker.share.running).toBe(0);
});

test.each([
  ['KILL QUERY 7', true],
  ['rollback', true],
  ['SET autocommit=1;', true],
  ['/* driver */ SELECT @@session.sql_mode AS a, @@time_zone', true],
  ['USE shop', true],
  ['SELECT 1', false],
  ['BEGIN', false],
  ['COMMIT AND CHAIN', false],
  ['SET @a = (SELECT 1)', false],
  ['SELECT @@port /*!50000 FROM t */', false],
  ['ROLLBACK; DELETE FROM t', false],
])('in an account that is switched off, %s passes: %s', (sql, passes) => {
  expect(ask(new Worker({ running: 0 }).login(), sql)).toBe(passes);
});

test('a command that waits when its session ends is reported as not executed', () => {
  const worker = new Worker({ running: 1 });
  const [first, second] = [worker.login(), worker.login()];
  ask(first, read);
  ask(second, 'INSERT INTO t VALUES (1)');

  worker.table.close();

  expect(fromUtf8(second.client.take())).toContain('PROXY_NOT_EXECUTED');
  expect([wasSent(second), worker.share.waiting]).toEqual([false, 0]);
});

test('the statement of a client that is gone is killed before its slot is free', async () => {
  const worker = new Worker({ running: 1 });
  const [first, second] = [worker.login(), worker.login()];
  ask(first, read);
  ask(second, read);

  first.client.emit('close');
  await settle();
  expect(worker.kills).toEqual([42]);
  expect(wasSent(second)).toBe(false);
  await worker.killed();

  expect(wasSent(second)).toBe(true);
});

test('the kill of a statement that timed out cannot strike the next one', async () => {
  const worker = new Worker({ statementTimeoutMs: 500 });
  const session = worker.login();
  ask(session, read);
  worker.pass(400);
  expect(worker.kills).toEqual([]);
  worker.pass(100);
  await worker.answer(session, inTransaction);

  expect(ask(session, 'COMMIT')).toBe(false);
  await worker.killed();

  expect(wasSent(session)).toBe(true);
  expect(worker.share.statements).toEqual({ inTime: 0, timedOut: 1 });
});

test('an open breaker refuses at once, and a probing one lets three commands through', () => {
  const worker = new Worker({ statementTimeoutMs: 500, breakerMs: 1000 });
  const sessions = Array.from({ length: 5 }, () => worker.login());
  worker.share.setBreaker('open');
  expect(sessions.map((session) => ask(session, read))).not.toContain(true);

  worker.share.setBreaker('probing');

  expect(sessions.map((session) => ask(session, read))).toEqual([true, true, true, false, false]);
  expect(worker.share.refused('breaker')).toBe(7);
});

test('with staleMs 0, a read waits until the replica is fresh as of its arrival', () => {
  const worker = new Worker({ staleMs: 0 });
  const [first, second] = [worker.reader(), worker.reader()];
  worker.gate.setFreshAsOf(999);
  expect(ask(first, read)).toBe(false);
  worker.pass(100);
  expect(ask(second, read)).toBe(false);

  worker.gate.setFreshAsOf(1050);
  worker.receive({ kind: 'fresher' });

  expect([wasSent(first), wasSent(second)]).toEqual([true, false]);
  expect(worker.requests).toEqual([{ kind: 'refresh' }, { kind: 'refresh' }]);
  worker.pass(1000);
  expect(fromUtf8(second.client.take())).toContain('#HY000PROXY_REPLICA_BEHIND');
  expect(ask(worker.login(), read)).toBe(true);
});

test('a session chooses its own staleness until it is reset', async () => {
  const worker = new Worker(null);
  const session = worker.reader();
  worker.gate.setFreshAsOf(500);
  const run = async (sql: string): Promise<boolean> => {
    const isSent = ask(session, sql);
    if (isSent) await worker.answer(session);
    return isSent;
  };

  expect([await run('SET @binraft_stale_ms = 500'), await run(read)]).toEqual([true, true]);
  expect(await run("SET NAMES utf8mb4, @Binraft_stale_ms := '499'")).toBe(true);
  expect(await run(read)).toBe(false);
  worker.pass(1000);
  expect(await run('SET @binraft_stale_ms = 1 + 1')).toBe(false);
  expect(fromUtf8(session.client.take())).toContain('PROXY_SETTING_REFUSED');
  session.client.say(command(CommandCode.resetConnection));
  await worker.answer(session);
  session.server.take();
  expect(await run(read)).toBe(true);
});

/** A reader with `staleMs: 0` inside a transaction, on a replica that has since fallen behind. */
async function behindInTransaction(): Promise<[Worker, Pair]> {
  const worker = new Worker({ staleMs: 0 });
  const session = worker.reader();
  worker.gate.setFreshAsOf(1000);
  ask(session, read);
  await worker.answer(session, inTransaction);
  worker.pass(100);
  return [worker, session];
}

test.each([
  ['BEGIN', false],
  ['COMMIT AND CHAIN', false],
  ['ROLLBACK', false],
  ['-- with completion_type\nCOMMIT', false],
  ['ROLLBACK WORK TO a', true],
  ['SET @a = 1', true],
  [read, true],
])('%j passes inside a transaction; the read after it does too: %s', async (sql, passes) => {
  const [worker, session] = await behindInTransaction();
  expect(ask(session, sql)).toBe(true);
  await worker.answer(session, inTransaction);
  expect(ask(session, read)).toBe(passes);
});

test.each(['COMMIT; BEGIN', 'CALL p()', 'START TRANSACTION WITH CONSISTENT SNAPSHOT'])(
  '%j may read in a new transaction, so it waits for the replica',
  async (sql) => {
    const [, session] = await behindInTransaction();
    expect(ask(session, sql)).toBe(false);
  },
);

test('a chain of transactions gives its slot back after each one', async () => {
  const worker = new Worker({ running: 1 });
  const [first, second] = [worker.login(), worker.login()];
  for (const sql of ['BEGIN', 'COMMIT AND CHAIN']) {
    ask(first, sql);
    await worker.answer(first, inTransaction);
  }
  expect([ask(second, read), ask(first, read)]).toEqual([true, false]);
});

test('a command that is pipelined after a login waits for the login, and then for admission', () => {
  const worker = new Worker({ running: 0 });
  const client = worker.connect('readOnly');
  const server = worker.newestServer;
  server.say(greeting(modern));
  client.say(concatBytes([answer(modern), query(read)]));
  server.say(new Response(modern, 2).ok().bytes);
  expect(fromUtf8(server.take())).not.toContain(read);
  expect(fromUtf8(client.take())).toContain('PROXY_BUSY');
});

test('a drill delays a command without a slot, and waitMs begins after the delay', () => {
  const worker = new Worker({ waitMs: 0, drill: { delayMs: 300, until: '2100-01-01T00:00Z' } });
  const session = worker.login();
  ask(session, read);

  worker.pass(200);
  expect([wasSent(session), worker.share.running]).toEqual([false, 0]);
  worker.pass(100);

  expect(wasSent(session)).toBe(true);
});

/** A session that has prepared statement 7 with one parameter, while another has the only slot. */
async function prepared(): Promise<{ worker: Worker; session: Pair; other: Pair }> {
  const worker = new Worker({ running: 1, waitMs: 0 });
  const [session, other] = [worker.login(), worker.login()];
  session.client.say(command(CommandCode.stmtPrepare, 'INSERT INTO t VALUES (?)'));
  const head = Uint8Array.of(0, 7, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0);
  session.server.say(new Response(modern).raw(head).definitions(1).bytes);
  worker.confirm();
  session.server.take();
  ask(other, read);
  await settle();
  return { worker, session, other };
}

/** `tail` follows the bitmap of NULLs: a flag, the types if it is 1, and the values. */
function execute(...tail: readonly number[]): Uint8Array {
  return command(CommandCode.stmtExecute, Uint8Array.of(7, 0, 0, 0, 0, 1, 0, 0, 0, 0, ...tail));
}

test('the types of parameters in a refused execution reach the server with the next one', async () => {
  const { worker, session, other } = await prepared();
  session.client.say(execute(1, 1, 0x80, 200));
  await worker.answer(other);

  session.client.say(execute(0, 201));
  expect(session.server.take()).toEqual(execute(1, 1, 0x80, 201));
  await worker.answer(session);
  session.client.say(execute(0, 202));

  expect(session.server.take()).toEqual(execute(0, 202));
});

test('long data of a refused execution is never executed', async () => {
  const { worker, session, other } = await prepared();
  const longData = command(CommandCode.stmtSendLongData, Uint8Array.of(7, 0, 0, 0, 0, 0, 65));
  session.client.say(concatBytes([longData, execute(1, 0xfc, 0)]));
  await worker.answer(other);

  session.client.say(concatBytes([longData, execute(1, 0xfc, 0)]));

  expect(session.server.take()).toEqual(concatBytes([longData, longData]));
  expect(fromUtf8(session.client.take())).toMatch(/PROXY_BUSY.*PROXY_NOT_EXECUTED.*prepare it/s);
  expect(worker.share.running).toBe(0);
});
