import { once } from 'node:events';
import { connect } from 'node:net';
import type { Connection, ConnectionOptions } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { socketOf } from '../../cli/client/driver-socket.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { makeNodeCredentials } from '../../node/identity/node-credentials.ts';
import { clusterAuthority, tlsIdentity } from '../../node/identity/tls-identity.ts';
import { defaultProxyLimits } from '../../proxy/options.ts';
import { nodeId } from '../../raft/core/types.ts';
import { RawStream } from '../proxy/raw-stream.ts';
import { type TestMySql, testServerIdentity } from '../support/mysql-server.ts';
import { waitFor } from '../support/wait-for.ts';
import { LinkRelay } from './link-relay.ts';
import { accountBy, scalarOf, startAppServer, startProxy } from './proxy-support.ts';

// Sessions at a follower, one after another, on links that have carried other sessions. Each port
// has room for two sessions.

const stack = new AsyncDisposableStack();
const ssl = { rejectUnauthorized: false };
let server: TestMySql;
let root: Connection;
let relay: LinkRelay;

beforeAll(async () => {
  server = stack.use(await startAppServer(1));
  root = await server.connect();
  await root.query(`CREATE TABLE app.t (id INT PRIMARY KEY);
    CREATE USER near@'127.0.0.1' IDENTIFIED BY 'secret';
    CREATE USER secure IDENTIFIED BY 'secret' REQUIRE SSL;
    CREATE USER counted IDENTIFIED BY 'secret' FAILED_LOGIN_ATTEMPTS 1 PASSWORD_LOCK_TIME 1`);
  const authority = await clusterAuthority('secret', '12345678');
  relay = stack.use(
    await LinkRelay.start(server, {
      workers: 1,
      tls: tlsIdentity({ node: 'n1', tls: null, members: [] }, authority),
      serverTrust: testServerIdentity.trust,
      limits: { ...defaultProxyLimits, sessionsMax: 2 },
    }),
  );
});

afterAll(() => stack.disposeAsync());

function accountOf(from: string, options: ConnectionOptions, port = portOf('readWrite')) {
  const stream = connect({ host: '127.0.0.1', port, localAddress: from });
  return accountBy(() => createConnection({ stream, password: 'secret', ...options }));
}

function portOf(name: 'readWrite' | 'readOnly'): number {
  return relay.following.proxy.ports[name];
}

async function untilNoSessions(): Promise<void> {
  const none = { readWriteSessions: 0, readOnlySessions: 0 };
  await waitFor(() =>
    expect([relay.leading.proxy.counts(), relay.following.proxy.counts()]).toMatchObject([
      none,
      none,
    ]),
  );
}

/**
 * Repeats `act` until it has needed no new link. A session that begins while a goodbye is still
 * under way gets one.
 */
async function onUsedLinks(act: () => Promise<unknown>): Promise<void> {
  for (let tries = 0; tries < 5; tries += 1) {
    await untilNoSessions();
    const before = relay.links.length;
    await act();
    if (relay.links.length === before) return;
  }
  expect.unreachable('the sessions got new links each time');
}

async function rawClient(): Promise<RawStream> {
  const client = new RawStream(connect(portOf('readWrite'), '127.0.0.1'));
  await client.packet();
  return client;
}

const work = "SET @old = 1; BEGIN; INSERT INTO app.t VALUES (1); DO GET_LOCK('old', 60)";

const endings: [string, (session: Connection) => Promise<unknown>][] = [
  ['quits', (session) => session.end()],
  ['hangs up', (session) => Promise.resolve(session.destroy())],
  ['resets its connection', (session) => Promise.resolve(socketOf(session).resetAndDestroy())],
  ['is killed', (session) => root.query(`KILL ${session.threadId}`)],
  [
    'leaves before an answer',
    async (session) => {
      session.query("SELECT SLEEP(0.2), 'late'").catch(messageOf);
      await root.query('DO 0');
      session.destroy();
    },
  ],
  [
    'leaves in the middle of a result',
    async (session) => {
      session.query("SELECT REPEAT('x', 20000000)").catch(messageOf);
      await once(socketOf(session), 'data');
      socketOf(session).destroy();
    },
  ],
  [
    'leaves in the middle of a command',
    (session) => Promise.resolve(socketOf(session).end(Buffer.from('\xff\0\0\0\x03DO', 'latin1'))),
  ],
  ['sends garbage', (session) => Promise.resolve(socketOf(session).end(Buffer.alloc(300_000, 7)))],
  [
    'fails to change its user',
    async (session) => {
      await expect(session.changeUser({ user: 'other', password: 'wrong' })).rejects.toThrow();
      session.destroy();
    },
  ],
];

async function expectCleanSession(): Promise<void> {
  await untilNoSessions();
  const next = await relay.connect();
  const sql = "SELECT CONCAT_WS(' ', CURRENT_USER(), @old, GET_LOCK('old', 60), CONNECTION_ID())";
  expect(await scalarOf(next, sql)).toBe(`app@% 1 ${next.threadId}`);
  expect(await scalarOf(next, 'SELECT COUNT(*) FROM app.t')).toBe(0);
  await next.end();
}

test.each(endings)('nothing reaches the next session of a client that %s', async (_how, end) => {
  await onUsedLinks(async () => {
    const session = await relay.connect();
    await session.query(work);
    await end(session);
    await expectCleanSession();
  });
});

test.each<[string, () => Promise<unknown>]>([
  ['is refused', () => expect(relay.following.connect({ password: 'wrong' })).rejects.toThrow()],
  ['leaves after the greeting', async () => (await rawClient()).socket.destroy()],
  ['sends no login', async () => (await rawClient()).socket.end('GET / HTTP/1.1\r\n\r\n')],
])('nothing reaches the next session of a login that %s', async (_how, logIn) => {
  await onUsedLinks(async () => {
    await logIn();
    await expectCleanSession();
  });
});

test.each(['readWrite', 'readOnly'] as const)(
  'at the port %s, no client has the address or the TLS of the one before',
  async (name) => {
    const logins: [string, ConnectionOptions, string][] = [
      ['127.0.0.1', { user: 'near' }, 'near@127.0.0.1'],
      ['127.0.0.9', { user: 'near' }, "Access denied for user 'near'@'127.0.0.9'"],
      ['127.0.0.9', { user: 'secure', ssl }, 'secure@%'],
      ['127.0.0.9', { user: 'secure' }, 'Access denied'],
    ];
    await onUsedLinks(async () => {
      for (const [from, options, expected] of logins) {
        await untilNoSessions();
        expect(await accountOf(from, options, portOf(name))).toContain(expected);
      }
    });
  },
);

test.each([
  ['towards the leader', 0],
  ['towards the follower', 1],
])('a link that is silent %s costs no login, and counts as no failed one', async (_way, from) => {
  await onUsedLinks(expectCleanSession);
  await untilNoSessions();
  for (const link of relay.links) link[from]?.unpipe();

  expect(await accountOf('127.0.0.1', { user: 'counted' })).toBe('counted@%');
});

test('idle links take no room at a port, and a full port refuses a session on one', async () => {
  await untilNoSessions();
  const pair = await Promise.all([relay.connect(), relay.connect()]);
  await Promise.all(pair.map((session) => session.end()));
  await untilNoSessions();
  const identity = { secret: 'secret', clusterId: '12345678', node: 'n3' };
  await using other = await startProxy({ nodeCredentials: await makeNodeCredentials(identity) });
  const port = relay.leading.proxy.ports.forwardReadWrite;
  const readWrite = { kind: 'remote', nodeId: nodeId('n1'), host: '127.0.0.1', port } as const;
  other.proxy.setView({ readWrite, readOnly: null });

  const full = await Promise.all([other.connect(), other.connect()]);
  await expect(relay.connect()).rejects.toThrow('Too many connections');
  await Promise.all(full.map((session) => session.end()));
  await expectCleanSession();
});
