import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { RowDataPacket } from 'mysql2/promise';
import { expect, test, vi } from 'vitest';
import { ByteWriter, concatBytes, utf8 } from '../../../../base/bytes.ts';
import { SystemClock } from '../../../../base/clock.ts';
import { silentLogger } from '../../../../base/logger.ts';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { Capability } from '../../../../mysql-bridge/formats/protocol/constants.ts';
import { encodePacket } from '../../../../mysql-bridge/formats/protocol/packet-writer.ts';
import {
  SourceServer,
  type SourceServerOptions,
} from '../../../../mysql-bridge/replication/source/source-server.ts';
import { DumpClient } from '../../../../mysql-bridge/server/client/dump-client.ts';
import { MySqlConnection } from '../../../../mysql-bridge/server/client/mysql-connection.ts';
import { createConnection } from '../../../../mysql-bridge/server/connection/driver.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { testServerIdentity } from '../../../support/mysql-server.ts';
import { waitFor } from '../../../support/wait-for.ts';
import { gtidOf } from '../ledger/log-arbitrary.ts';
import { eventPayload, formatDescription, ledgerOf, sourceServerId } from './dump-fixtures.ts';

const account = { user: 'follower', password: 'secret' };
const systemClock = new SystemClock();

interface Running extends AsyncDisposable {
  readonly raft: ArrayRaft;
  readonly server: SourceServer;
  readonly port: number;
}

async function startServer(options: Partial<SourceServerOptions> = {}): Promise<Running> {
  const raft = new ArrayRaft();
  const ledger = await ledgerOf(raft);
  const server = new SourceServer({
    listen: { host: '127.0.0.1', port: 0 },
    accounts: [account],
    internalUser: 'binraft',
    raft,
    ledger,
    formatDescription: () => formatDescription,
    serverUuid: 'bbbbbbbb-0000-0000-0000-000000000001',
    serverId: sourceServerId,
    version: '9.7.4',
    clock: systemClock,
    logger: silentLogger,
    ...options,
  });
  const port = await server.open();
  return {
    raft,
    server,
    port,
    async [Symbol.asyncDispose]() {
      await server.close();
      await ledger.close();
    },
  };
}

/** Collects the bytes of a socket until the other side closes it. */
function received(socket: Socket): {
  readonly bytes: () => Buffer;
  readonly closed: Promise<void>;
} {
  const chunks: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => chunks.push(chunk));
  socket.on('error', () => undefined);
  return {
    bytes: () => Buffer.concat(chunks),
    closed: new Promise((resolve) => socket.once('close', () => resolve())),
  };
}

function endpointOf({ port }: Running): { kind: 'tcp'; host: string; port: number } {
  return { kind: 'tcp', host: '127.0.0.1', port };
}

async function openDump(running: Running, replicaUuid: string): Promise<DumpClient> {
  return await DumpClient.open({
    endpoint: endpointOf(running),
    account,
    serverId: 7,
    replicaUuid,
    heartbeatPeriodMs: 1000,
    isSemisync: false,
    loginTimeoutMs: 60_000,
    clock: systemClock,
  });
}

test('several replicas get everything, and the older of two with one UUID ends with an error', async () => {
  await using running = await startServer();
  const uuids = ['replica-1', 'replica-2', 'replica-1'];
  const ends: { readonly at: number; readonly error: unknown }[] = [];
  const pieces = new Map<number, number>();
  const clients: DumpClient[] = [];
  for (const [at, uuid] of uuids.entries()) {
    const client = await openDump(running, uuid);
    clients.push(client);
    client.start(new GtidSet().encode(), {
      onPieces: (got) => pieces.set(at, (pieces.get(at) ?? 0) + got.length),
      onEnd: (error) => ends.push({ at, error }),
    });
    await waitFor(() => expect(pieces.get(at)).toBeGreaterThan(0));
  }

  await waitFor(() => expect(ends).toMatchObject([{ at: 0, error: { serverErrorNumber: 1236 } }]));
  const before = new Map(pieces);
  running.raft.append(1, eventPayload(gtidOf(1)));
  running.raft.commit();

  await waitFor(() => {
    for (const at of [1, 2]) expect(pieces.get(at)).toBeGreaterThan(before.get(at) ?? 0);
  });
  expect(running.server.dumps.map(({ replicaUuid }) => replicaUuid).sort()).toEqual([
    'replica-1',
    'replica-2',
  ]);
  for (const client of clients) await client.close();
  await waitFor(() => expect(running.server.dumps).toEqual([]));
});

test('the status names the end of the log, as numbers and text, once everything there is complete', async () => {
  await using running = await startServer();
  const { port, raft } = running;
  raft.append(1, eventPayload(gtidOf(1)));
  raft.append(1, eventPayload(gtidOf(2), { fragment: 0, fragments: 2 }));
  raft.commit();
  const client = await createConnection({ host: '127.0.0.1', port, ...account });

  await waitFor(async () => {
    const [[end]] = await client.query<RowDataPacket[]>('SHOW BINARY LOG STATUS');
    // The incomplete transaction comes after that position.
    expect(end).toMatchObject({
      File: 'binraft.000000000002',
      Position: 4,
      Binlog_Do_DB: '',
      Executed_Gtid_Set: GtidSet.of(gtidOf(1)).toString(),
    });
  });
  client.destroy();
});

test('a dump is refused with a retryable error while the format description is unknown', async () => {
  await using running = await startServer({ formatDescription: () => null });
  await using client = await openDump(running, 'replica-1');

  const end = await new Promise<Error | null>((resolve) => {
    client.start(new GtidSet().encode(), { onPieces() {}, onEnd: resolve });
  });

  // Any number but 1236 makes a replica try again.
  expect(end).toMatchObject({ serverErrorNumber: 1053 });
});

test('a connection beyond the maximum gets an error, and a closed one frees its slot (S6)', async () => {
  await using running = await startServer({ limits: { sessionsMax: 2 } });
  const login = { host: '127.0.0.1', port: running.port, ...account };
  const open = [await createConnection(login), await createConnection(login)];

  const refused = received(connect(running.port, '127.0.0.1'));
  await refused.closed;

  expect(refused.bytes().readUInt16LE(5)).toBe(1040);
  open[0]?.destroy();
  await waitFor(async () => {
    await using connection = await MySqlConnection.open({
      endpoint: endpointOf(running),
      account,
      loginTimeoutMs: 60_000,
      clock: systemClock,
    });
    expect((await connection.query('SELECT @@server_id')).kind).toBe('rows');
  });
  open[1]?.destroy();
});

test('a login that takes too long is disconnected (N12)', async () => {
  const clock = new FakeClock();
  await using running = await startServer({ clock, limits: { loginTimeoutMs: 3000 } });
  const socket = connect(running.port, '127.0.0.1');
  const { bytes, closed } = received(socket);
  await new Promise((resolve) => socket.once('data', resolve));

  clock.advance(3000);

  await closed;
  const greetingBytes = 4 + bytes().readUIntLE(0, 3);
  expect(bytes(), 'nothing follows the greeting').toHaveLength(greetingBytes);
});

test('a session that is idle for too long is disconnected (N12)', async () => {
  const clock = new FakeClock();
  await using running = await startServer({ clock, limits: { idleTimeoutMs: 3000 } });
  await using connection = await MySqlConnection.open({
    endpoint: endpointOf(running),
    account,
    loginTimeoutMs: 60_000,
    clock: systemClock,
  });
  clock.advance(2000);
  await connection.query('SELECT 1');
  clock.advance(2000);
  // The first query has restarted the idle timer.
  await connection.query('SELECT 1');

  clock.advance(3000);

  await expect(connection.query('SELECT 1')).rejects.toMatchObject({
    code: 'MYSQL_CONNECTION_LOST',
  });
});

test('a packet that claims too much before the log-in is refused at its header (HAZARDS H31)', async () => {
  await using running = await startServer();
  const socket = connect(running.port, '127.0.0.1');
  const got = received(socket);
  await new Promise((resolve) => socket.once('data', resolve));

  socket.write(encodePacket(new Uint8Array(70 * 1024), 1));
  await got.closed;

  const greetingBytes = 4 + (got.bytes()[0] ?? 0);
  expect(got.bytes().readUInt16LE(greetingBytes + 5)).toBe(1153);
});

test('a closed server has no session left', async () => {
  const running = await startServer();
  const client = await openDump(running, 'replica-1');
  const ended = new Promise((resolve) => {
    client.start(new GtidSet().encode(), { onPieces() {}, onEnd: resolve });
  });

  await running[Symbol.asyncDispose]();

  expect(await ended).toBeInstanceOf(Error);
  await client.close();
});

/** One PEM text has both the certificate and the key. */
const shown = { certificate: testServerIdentity.pem, key: testServerIdentity.pem };

test('with a certificate, clients get in with TLS and without, and only with their password', async () => {
  await using running = await startServer();
  const login = { host: '127.0.0.1', port: running.port, ...account };
  const secure = { ...login, ssl: { rejectUnauthorized: false } };
  await expect(createConnection(secure)).rejects.toThrow(/secure connection/);

  running.server.setCertificate(shown);

  for (const options of [login, secure]) {
    const client = await createConnection(options);
    const [rows] = await client.query('SELECT @@server_id AS id');
    expect(rows).toEqual([{ id: sourceServerId }]);
    await client.end();
    await expect(createConnection({ ...options, password: 'wrong' })).rejects.toMatchObject({
      errno: 1045,
    });
  }
});

test('a client that asks for TLS and then sends something else, or nothing, is disconnected', async () => {
  const clock = new FakeClock();
  await using running = await startServer({ clock, limits: { loginTimeoutMs: 1000 } });
  running.server.setCertificate(shown);
  const request = new ByteWriter().u32(Capability.protocol41 | Capability.ssl).zeros(28);
  const packet = encodePacket(request.finish(), 1);
  const ask = async (text: string): Promise<ReturnType<typeof received>> => {
    const socket = connect({ host: '127.0.0.1', port: running.port });
    await once(socket, 'data');
    socket.write(concatBytes([packet, utf8(text)]));
    return received(socket);
  };
  const silent = await ask('');
  await (await ask('no TLS at all')).closed;

  clock.advance(1000);

  await silent.closed;
  expect(silent.bytes()).toHaveLength(0);
});

test("other hosts cannot take the sessions that are reserved for the node's own server", async () => {
  await using running = await startServer({ limits: { sessionsMax: 3 } });
  const greet = async (localAddress: string): Promise<string> => {
    const socket = connect({ host: '127.0.0.1', port: running.port, localAddress });
    return String(
      await once(
        socket.on('error', () => undefined),
        'data',
      ),
    );
  };
  const stream = connect({ host: '127.0.0.1', port: running.port, localAddress: '127.0.0.2' });
  (await createConnection({ stream, ...account })).on('error', () => undefined);
  expect(await greet('127.0.0.2')).toContain('Too many connections');
  expect(await greet('127.0.0.1')).toContain('9.7.4');
});

test('a statement that finds no primary is not executed, and says so', async () => {
  const endpoint = { kind: 'unix', path: '/nowhere/socket' } as const;
  await using running = await startServer({
    accounts: [{ ...account, isRelayed: true }],
    primary: {
      endpoint,
      loginTimeoutMs: 60_000,
      readIndex: () => Promise.reject(new Error('no leader')),
    },
  });
  for (const sql of ['DELETE FROM t', 'SHOW BINARY LOG STATUS']) {
    const client = await createConnection({ host: '127.0.0.1', port: running.port, ...account });
    client.on('error', () => undefined);
    await expect(client.query(sql)).rejects.toMatchObject({
      sqlState: '08S01',
      message: expect.stringContaining('Not executed'),
    });
  }
});

test("the logins of consumers are recorded, but not those of the node's own server", async () => {
  const consumer = { user: 'binlog', password: 'other', isConsumer: true };
  const record = vi.fn();
  await using running = await startServer({ accounts: [account, consumer], audit: { record } });
  const logIn = ({ user, password }: typeof account) =>
    createConnection({ host: '127.0.0.1', port: running.port, user, password });
  for (const one of [account, consumer]) (await logIn(one)).destroy();
  await vi.waitFor(() => expect(record).toHaveBeenCalledTimes(2), { timeout: 60_000 });
  await expect(logIn({ ...account, password: 'wrong' })).rejects.toThrow();
  const client = expect.stringMatching(/^127\.0\.0\.1:\d+$/);
  const login = { audit: 'login', port: 'binlog', client };
  expect(record.mock.calls).toEqual([
    [{ ...login, account: 'binlog' }, { outcome: 'ok' }],
    [{ ...login, account: 'binlog', audit: 'logout' }, { outcome: 'ok' }],
    [
      { ...login, account: 'follower' },
      { outcome: 'failed', error: '1045' },
    ],
  ]);
});
