import { once } from 'node:events';
import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import { socketOf } from '../../cli/client/driver-socket.ts';
import { defaultProxyLimits } from '../../proxy/options.ts';
import { eventually } from '../support/eventually.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import { waitFor } from '../support/wait-for.ts';
import { LinkRelay } from './link-relay.ts';
import { scalarOf, startAppServer } from './proxy-support.ts';

// Forwarded sessions pass a relay, which can stop one connection. The kernel still acknowledges
// what is sent, so TCP would never notice.

const linkSilenceMs = 2000 + scaledDeadline(1000);
const outlastSilence = `DO SLEEP(${linkSilenceMs / 1000 + 2})`;
const stack = new AsyncDisposableStack();
let server: TestMySql;
let root: Connection;
let relay: LinkRelay;

beforeAll(async () => {
  server = stack.use(await startAppServer(1));
  root = await server.connect();
  await root.query(
    'CREATE TABLE app.t (id INT PRIMARY KEY, n INT); INSERT INTO app.t VALUES (1, 0)',
  );
  await root.query('CREATE TABLE app.other (id INT PRIMARY KEY)');
  relay = stack.use(
    await LinkRelay.start(server, { limits: { ...defaultProxyLimits, linkSilenceMs } }),
  );
});

afterAll(() => stack.disposeAsync());

async function lockRow(): Promise<Connection> {
  const session = await relay.connect();
  await session.query('BEGIN; UPDATE app.t SET n = n + 1');
  return session;
}

function silenceLink(): void {
  for (const socket of relay.latest) socket.unpipe();
}

async function untilState(state: string): Promise<void> {
  const sql = `SELECT id FROM information_schema.processlist WHERE user = 'app' AND state = '${state}'`;
  await eventually(async () => (await scalarOf(root, sql)) ?? null, `a session is in ${state}`);
}

/** Waits for the lock, but not for as long as MySQL's `net_write_timeout`. */
async function unlockedValue(): Promise<unknown> {
  return await scalarOf(await server.connect(), 'SELECT n FROM app.t FOR UPDATE');
}

test('an idle transaction on a silent link is rolled back, and other sessions stay', async () => {
  const other = await relay.connect();
  const ended = once(await lockRow(), 'error');
  silenceLink();

  expect(await unlockedValue()).toBe(0);
  expect(messageOf((await ended)[0])).toContain('PROXY_TRANSACTION_ROLLED_BACK');
  expect(await scalarOf(other, 'SELECT 1')).toBe(1);
});

test('a COMMIT that is sent into a silent link has an unknown outcome', async () => {
  const session = await lockRow();
  silenceLink();

  await expect(session.query('COMMIT')).rejects.toThrow('PROXY_OUTCOME_UNKNOWN');
  expect(await unlockedValue()).toBe(0);
});

test.each<[string, (session: Connection) => unknown]>([
  ['falls silent', silenceLink],
  ['closes without a goodbye', () => relay.latest.map((socket) => socket.destroy())],
  [
    'falls silent while the client sends ahead',
    (session) => {
      socketOf(session).write(Buffer.alloc(8_000_000, 0xff));
      silenceLink();
    },
  ],
])('a statement that holds locks is killed when its link %s', async (_how, strike) => {
  const session = await lockRow();
  const blocker = await server.connect();
  await blocker.query('BEGIN; INSERT INTO app.other VALUES (1)');
  await session.query('SET innodb_lock_wait_timeout = 3600');
  const answer = session.query('INSERT INTO app.other VALUES (1)').catch(messageOf);
  await untilState('update');
  strike(session);

  expect(await unlockedValue()).toBe(0);
  expect(await answer).toContain('PROXY_OUTCOME_UNKNOWN');
  await blocker.query('ROLLBACK');
});

test('the locks of a slow reader on a silent link are released', async () => {
  const session = await lockRow();
  socketOf(session).pause();
  session.query("SELECT REPEAT('x', 50000000)").catch(messageOf);
  await untilState('Sending to client');
  silenceLink();

  expect(await unlockedValue()).toBe(0);
});

test('a statement whose client leaves goes on, as at a plain server', async () => {
  const [session, blocker] = [await relay.connect(), await server.connect()];
  await blocker.query('BEGIN; INSERT INTO app.other VALUES (2)');
  session.query('INSERT INTO app.other VALUES (2)').catch(messageOf);
  await untilState('update');
  const { threadId } = session;
  session.destroy();
  await waitFor(async () => {
    const { sessions } = await relay.leading.proxy.listSessions();
    expect(sessions.map(({ connectionId }) => connectionId)).not.toContain(threadId);
  });
  await blocker.query('ROLLBACK');

  const inserted = async (): Promise<unknown> =>
    (await scalarOf(root, 'SELECT id FROM app.other')) ?? null;
  expect(await eventually(inserted, 'the row is inserted')).toBe(2);
});

test('a long statement, a slow reader, an idle session and a short cut are not failures', async () => {
  const [slow, idle, long] = [await relay.connect(), await lockRow(), await relay.connect()];
  const text = 'x'.repeat(40_000_000);
  socketOf(slow).pause();
  const echo = scalarOf(slow, `SELECT '${text}' AS text`);
  await untilState('Sending to client');
  for (const socket of relay.latest) socket.cork();
  const slept = long.query(outlastSilence);
  await root.query(`DO SLEEP(${linkSilenceMs / 3000})`);
  for (const socket of relay.latest) socket.uncork();
  await slept;
  socketOf(slow).resume();

  expect((await echo) === text).toBe(true);
  expect(await scalarOf(idle, 'SELECT n FROM app.t')).toBe(1);
  await idle.query('ROLLBACK');
});
