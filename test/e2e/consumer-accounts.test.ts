import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { defaultPendingLimits } from '../../base/pending-logins.ts';
import {
  authorityCertificate,
  newAuthority,
  newKeys,
  peerCertificate,
  pemOf,
  withoutEnd,
} from '../../base/x509.ts';
import { Invitation } from '../../cli/init/invitation.ts';
import { type LocalPorts, localPorts } from '../../cli/setup/local-cluster.ts';
import type { FollowRequest } from '../../node/changes/grpc/contract.ts';
import { readNodeConfig } from '../../node/config/config.ts';
import { derivePassword } from '../../node/identity/secrets.ts';
import { portsOf } from '../../node/ports.ts';
import { GrpcClient } from '../node/changes/grpc-client.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually, until } from '../support/eventually.ts';
import { lowPorts } from '../support/low-port.ts';
import { killAndAwait, whilePaused } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed, runCommand } from '../support/run-command.ts';
import { SilentConnections } from '../support/silent-connections.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { waitFor } from '../support/wait-for.ts';
import {
  accountAt,
  grpcAnswerAt,
  type RunningStream,
  startDump,
  startStream,
  type TestLogin,
} from './consumer-support.ts';

// Tests who may log in at the binlog, gRPC and admin ports, and when access ends.

const basePort = basePortOf('consumer-accounts');
const host = '127.0.0.1';
const password = 'pass:wörd';
const clientAuthority = newAuthority('clients');
const directory = mkdtempSync(join(tmpdir(), 'binraft-consumers-'));
let cluster: BinraftCluster;

beforeAll(async () => {
  const authorityFile = join(directory, 'clients.pem');
  writeFileSync(authorityFile, authorityCertificate(clientAuthority));
  const settings = `{ clientAuthorityFile: ${authorityFile}, proxy: { workers: 1, sessionsMax: 40 } }`;
  cluster = await BinraftCluster.start({ basePort, isPatient: true, settings });
  await run('CREATE DATABASE shop', 'CREATE DATABASE pay');
  for (const table of ['shop.orders', 'shop.cards', 'pay.wages'])
    await run(`CREATE TABLE ${table} (id INT PRIMARY KEY, n INT)`, `INSERT ${table} SET id = 1`);
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});

test('MySQL decides about a login, by the real address and TLS of the consumer', async () => {
  const { binlog, grpc } = await follower();
  await createConsumer("near@'127.0.0.2'");
  await createConsumer('jürgen');
  await createConsumer('secure', 'REQUIRE SSL');
  await createConsumer('known', "REQUIRE SUBJECT '/O=shop/CN=search'");
  await createConsumer('expired', 'PASSWORD EXPIRE');
  await createConsumer('locked', 'ACCOUNT LOCK');
  await createConsumer("root@'127.0.0.3'");
  await run(
    `CREATE USER older IDENTIFIED WITH sha256_password BY '${password}'`,
    'CREATE ROLE replication_role',
    'GRANT REPLICATION SLAVE ON *.* TO older, replication_role',
    `CREATE USER active IDENTIFIED BY '${password}' DEFAULT ROLE replication_role`,
    `CREATE USER inactive IDENTIFIED BY '${password}'`,
    'GRANT replication_role TO inactive',
  );
  const admitted: readonly [Omit<TestLogin, 'password'>, string][] = [
    [{ user: 'near', from: '127.0.0.2' }, 'near@127.0.0.2'],
    [{ user: 'jürgen' }, 'jürgen@%'],
    [{ user: 'secure', tls: {} }, 'secure@%'],
    [{ user: 'known', tls: certificateOf('search') }, 'known@%'],
    [{ user: 'older' }, 'older@%'],
    [{ user: 'active' }, 'active@%'],
  ];
  for (const [login, account] of admitted) {
    expect(await accountAt(binlog, { password, ...login })).toBe(account);
    expect(await grpcAnswerAt(grpc, { password, ...login })).toBe('OK');
  }
  const own = { password: derivePassword(secretOf('cluster.secret'), 'mysqld'), from: host };
  const refused: readonly [Partial<TestLogin>, string][] = [
    [{ user: 'near' }, 'is wrong'],
    [{ user: "'near'" }, 'is wrong'],
    [{ user: 'nobody' }, 'is wrong'],
    [{ password: 'other' }, 'is wrong'],
    [{ password: '' }, 'is wrong'],
    [{ password: 'x'.repeat(300), tls: {} }, 'is wrong'],
    [{ user: 'known', tls: {} }, 'is wrong'],
    [{ user: 'known', tls: certificateOf('other') }, 'is wrong'],
    [{ user: 'known', tls: certificateOf('search', newAuthority('clients')) }, 'is wrong'],
    [{ user: 'root', from: '127.0.0.3' }, 'is wrong'],
    [{ user: 'binraft', ...own }, 'is wrong'],
    [{ user: "'binraft'", ...own }, 'is wrong'],
    [{ user: 'expired' }, 'has expired'],
    [{ user: 'locked' }, 'is locked'],
    [{ user: 'inactive' }, 'REPLICATION SLAVE'],
  ];
  for (const [at, [fields, reason]] of refused.entries()) {
    // Each has its own address, because wrong passwords make an address wait.
    const login = { user: 'active', password, from: `127.0.1.${at + 1}`, ...fields };
    expect(await accountAt(binlog, login).catch(messageOf), `case ${at}`).toContain(reason);
    expect(await grpcAnswerAt(grpc, login), `case ${at}`).toContain(reason);
  }
  await expect(accountAt(binlog, { user: 'secure', password })).rejects.toThrow('Access denied');
});

test('gRPC gives the rows, the copy and the DDL only of tables that the account may read', async () => {
  const { binlog, grpc } = await follower();
  await run(
    `CREATE USER narrow IDENTIFIED BY '${password}', wide IDENTIFIED BY '${password}'`,
    'GRANT REPLICATION CLIENT ON *.* TO narrow, wide',
    'GRANT SELECT ON shop.orders TO narrow',
    'GRANT SELECT ON `p%`.* TO narrow',
    'GRANT SELECT (id), INSERT ON shop.cards TO narrow',
    'CREATE ROLE readers, inherited',
    'GRANT SELECT ON *.* TO inherited',
    'REVOKE SELECT ON shop.* FROM inherited',
    'GRANT inherited TO readers',
    'GRANT readers TO wide, narrow',
    'SET DEFAULT ROLE readers TO wide',
    'GRANT SELECT ON shop.cards TO wide',
  );
  using narrow = new GrpcClient(cluster.directory, grpc, { user: 'narrow', password });
  using wide = new GrpcClient(cluster.directory, grpc, { user: 'wide', password });
  expect(await tablesOf(narrow, { copy: true })).toEqual(['orders']);
  expect(await tablesOf(narrow, { copy: true, tables: ['shop'] })).toEqual(['orders']);
  expect(await tablesOf(wide, { copy: true })).toEqual(['wages', 'cards']);
  for (const name of ['shop.cards', 'shop.missing', 'pay'])
    await expect(tablesOf(narrow, { tables: [name] })).rejects.toThrow(`may not read ${name}`);
  await expect(startDump(binlog, { user: 'narrow', password })).rejects.toThrow('Access denied');

  const after = (await narrow.follow({}).next()).value.cursor;
  await run(
    'UPDATE shop.cards, pay.wages SET cards.n = 1, wages.n = 1',
    'UPDATE shop.orders SET n = 1',
    'ALTER TABLE shop.cards ADD COLUMN orders INT',
    'CREATE VIEW shop.report AS SELECT id FROM shop.orders',
    'CREATE TRIGGER shop.audit BEFORE INSERT ON shop.orders FOR EACH ROW SET @seen = 1',
    'RENAME TABLE shop.orders TO shop.archive',
    'UPDATE shop.archive SET n = 2',
    'DROP TABLE shop.archive',
    'CREATE TABLE shop.orders (id INT PRIMARY KEY)',
  );
  const batches = await Array.fromAsync(narrow.follow({ after, endWhenCaughtUp: true }));
  expect(batches.flatMap(({ events }) => events)).toMatchObject([
    { op: 'u', after: { n: 1 }, source: { table: 'orders' } },
    { ddl: expect.stringMatching(/^RENAME TABLE/) },
    { ddl: expect.stringMatching(/^CREATE TABLE shop.orders/) },
  ]);

  const all = await startStream(wide.follow({ name: 'search' }));
  const wages = await startStream(wide.follow({ tables: ['pay.wages'] }));
  await expect(tablesOf(narrow, { name: 'search' })).rejects.toThrow('CHANGES_NAME_TAKEN');
  await run('REVOKE SELECT ON shop.cards FROM wide');
  expect(await all.ended).toMatch(/CHANGES_ACCESS_DENIED: .* lost SELECT/);
  await run('REVOKE readers FROM wide');
  expect(await wages.ended).toContain('has lost a role');
});

test('gRPC gives nothing from before a grant, or from after a revoke, at any node', async () => {
  const { id, grpc } = await follower();
  const grant = 'GRANT SELECT ON pay.staff TO late';
  await run(
    'CREATE TABLE pay.staff (id INT PRIMARY KEY, secret INT)',
    `CREATE USER late IDENTIFIED BY '${password}'`,
    'GRANT REPLICATION CLIENT ON *.* TO late',
  );
  using client = new GrpcClient(cluster.directory, grpc, { user: 'late', password });
  const cursorNow = async (): Promise<string> =>
    (await client.follow({ endWhenCaughtUp: true }).next()).value.cursor;
  const tables = ['pay.staff'];
  const early = await cursorNow();
  await run('INSERT pay.staff VALUES (1, 42)', 'ALTER TABLE pay.staff DROP secret', grant);
  const after = await cursorNow();
  await run('INSERT pay.staff VALUES (2)', grant);
  await cluster.settled();
  await cluster.transfer(id);

  await expect(tablesOf(client, { tables, after: early })).rejects.toThrow('ACCESS_DENIED');
  expect(await tablesOf(client, { after: early })).toEqual(['staff']);
  expect(await tablesOf(client, { tables, after })).toEqual(['staff']);

  for (const later of [[grant], []]) {
    const stream = client.follow({ tables });
    await stream.next();
    await run('REVOKE SELECT ON pay.staff FROM late', 'UPDATE pay.staff SET id = id + 2', ...later);
    const reading = Array.fromAsync(stream, ({ events }) => expect(events).toEqual([]));
    await expect(reading).rejects.toThrow('CHANGES_ACCESS_DENIED');
  }
});

test.each([
  ['ALTER USER leaving ACCOUNT LOCK', 'was locked'],
  ['DROP USER leaving', 'was dropped'],
  ['REVOKE REPLICATION SLAVE ON *.* FROM leaving', 'needs the privilege'],
  ["ALTER USER leaving IDENTIFIED BY 'other'", 'has changed'],
])('%s ends its streams, also on a node whose MySQL has not applied it', async (sql, reason) => {
  const { id, binlog, grpc } = await follower();
  await run('DROP USER IF EXISTS leaving');
  await using stale = await connectRoot(cluster.node(id));
  await stale.query('FLUSH TABLES WITH READ LOCK');
  await createConsumer('leaving');
  const login = { user: 'leaving', password };
  using client = new GrpcClient(cluster.directory, grpc, login);
  const streams = await streamsOf(client, binlog, login);
  await run(sql);
  for (const { ended } of streams) expect(await ended).toContain(reason);
  await expect(startDump(binlog, login)).rejects.toThrow('Access denied');
});

test('a stock replica with its own account follows through a switchover, is listed, and can be ended', async () => {
  const { id, binlog, grpc } = await follower();
  const admin = ['--admin', String((await cluster.leader()).ports.admin)];
  await createConsumer('standby');
  await using replica = await StockMySql.start();
  const stock = await replica.connect();
  using client = new GrpcClient(cluster.directory, grpc, { user: 'standby', password });
  await stock.query('SET GLOBAL gtid_purged = ?', [
    (await client.follow({ endWhenCaughtUp: true }).next()).value.cursor,
  ]);
  await stock.query(`CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${host}', SOURCE_PORT = ${binlog},
    SOURCE_USER = 'standby', SOURCE_PASSWORD = '${password}', SOURCE_AUTO_POSITION = 1,
    SOURCE_CONNECT_RETRY = 1, SOURCE_SSL = 1`);
  await stock.query('SET sql_log_bin = 0');
  await stock.query('CREATE USER standby IDENTIFIED BY ?', [password]);
  await stock.query('START REPLICA');
  const stream = await startStream(client.follow({ name: 'cache' }));
  await run("ALTER USER standby IDENTIFIED BY 'next' RETAIN CURRENT PASSWORD");
  await cluster.settled();
  await cluster.transfer(id);
  await run('CREATE DATABASE later');
  await waitFor(async () => {
    const [rows] = await stock.query<RowDataPacket[]>("SHOW DATABASES LIKE 'later'");
    const [[state]] = await stock.query<RowDataPacket[]>('SHOW REPLICA STATUS');
    expect(rows, `${state?.['Last_IO_Error']} ${state?.['Last_SQL_Error']}`).toHaveLength(1);
  });

  const list = await mustSucceed(['sessions', ...admin]);
  expect(list).toMatch(/binlog +standby +127.0.0.1:\d+ +yes .* replica \d+/);
  const [, listed = ''] = /grpc +standby .* (n\d:\d+) +consumer cache/.exec(list) ?? [];
  await mustSucceed(['sessions', '--end', listed, ...admin]);
  expect(await stream.ended).toContain('an administrator has ended this session');
  const again = await runCommand(['sessions', '--end', listed, ...admin]);
  expect(again).toMatchObject({ status: 1, output: expect.stringContaining('has no consumer') });
});

test('a new password for binlog ends its streams', async () => {
  const { binlog, grpc } = await follower();
  const login = { user: 'binlog', password: secretOf('binlog.password') };
  using client = new GrpcClient(cluster.directory, grpc);
  const streams = await streamsOf(client, binlog, login);
  writeFileSync(join(cluster.directory, 'binlog.password'), 'rotated\n');
  for (const { ended } of streams) expect(await ended).toContain('has a new password');
  await expect(startDump(binlog, login)).rejects.toThrow('Access denied');
  expect(await grpcAnswerAt(grpc, login)).toContain('is wrong');
  // The old password can end a moment before the new one counts at this node.
  const rotated = { ...login, password: 'rotated', from: '127.0.2.1' };
  await waitFor(async () => expect(await grpcAnswerAt(grpc, rotated)).toBe('OK'));
});

test('every port limits connections that do not log in, serves others meanwhile, and closes them in time', async () => {
  const { node, ports } = await cluster.leader();
  const other = await follower();
  const [invitationPort = 0] = await lowPorts(1);
  await using _invitation = await openInvitation(invitationPort);
  const app = { user: 'app', password: cluster.appPassword };
  const administrator = { user: 'administrator', password: secretOf('administrator.password') };
  const probes: Readonly<Record<string, (port: number) => Promise<unknown>>> = {
    'read-write': (port) => accountAt(port, app),
    'read-only': (port) => accountAt(port, app),
    binlog: (port) => accountAt(port, administrator),
    gRPC: async (port) => expect(await grpcAnswerAt(port, administrator)).toBe('OK'),
    admin: async (port) => expect((await askAdmin(port, '/sessions')).statusCode).toBe(200),
    'forwarded read-write sessions': () => accountAt(other.readWrite, app),
  };
  const uses = portsOf(readNodeConfig(join(cluster.node(node).directory, 'node.yaml')));
  const watch = await askAdmin(ports.admin, '/watch', host);
  const { connectionsMax } = defaultPendingLimits;
  using stack = new DisposableStack();
  const crowds = new Map<string, SilentConnections>();
  for (const { port, purpose } of [...uses, { port: invitationPort, purpose: 'invitation' }]) {
    const crowd = stack.use(new SilentConnections());
    crowds.set(purpose, crowd);
    await crowd.open(port, connectionsMax + 50);
    await (probes[purpose] ?? shakeHands)(port);
    await until(() => crowd.count <= connectionsMax, `the port "${purpose}" has a limit`);
  }
  for (const [purpose, crowd] of crowds)
    await until(() => crowd.count === 0, `the port "${purpose}" has a deadline`);
  expect(watch.destroyed, 'a stream that needs no login stays').toBe(false);
  watch.destroy();
});

test('a locked administrator loses all three ports, also over a restart, until root unlocks it', async () => {
  const { id, admin, binlog, grpc } = await follower();
  const login = { user: 'administrator', password: secretOf('administrator.password') };
  using client = new GrpcClient(cluster.directory, grpc, login);
  const streams = await streamsOf(client, binlog, login);
  const watch = await startStream((await askAdmin(admin, '/watch'))[Symbol.asyncIterator]());
  const status = async (): Promise<unknown> => (await askAdmin(admin, '/sessions')).statusCode;
  const { pid, mysql } = await cluster.nodeStatus(id);
  await whilePaused(mysql.pid ?? Number.NaN, async () => {
    expect(await status(), 'the admin port needs no MySQL').toBe(200);
    await run('ALTER USER administrator ACCOUNT LOCK');
    for (const { ended } of streams) expect(await ended).toContain('was locked');
    expect(await watch.ended).toBe('aborted');
  });
  expect(await status()).toBe(401);
  await expect(startDump(binlog, login)).rejects.toThrow('is locked');
  expect(await grpcAnswerAt(grpc, login)).toContain('is locked');
  await mustSucceed(['sessions', '--admin', String(admin)]);

  const mark = join(cluster.node(id).directory, 'administrator-locked');
  await until(() => existsSync(mark), 'the lock is on disk');
  await killAndAwait(pid);
  expect(await eventually(status, 'the node is back')).toBe(401);

  await run('ALTER USER administrator ACCOUNT UNLOCK');
  await waitFor(async () => expect(await status()).toBe(200));
  await run('DROP USER administrator');
  await waitFor(async () => expect(await status()).toBe(401));
  await cluster.settled();
  await run(`ALTER USER 'binraft-accounts' ATTRIBUTE '{"accounts": {"administrator": null}}'`);
  await mustSucceed(['transfer', '--admin', String(admin)]);
  await waitFor(async () => expect(await status(), 'a new primary creates it again').toBe(200));
});

/** As `root` on the primary's socket, which is the way back in that the manual gives. */
async function run(...statements: readonly string[]): Promise<void> {
  await using root = await connectRoot(cluster.node((await cluster.leader()).node));
  for (const sql of statements) await root.query(sql);
}

async function createConsumer(name: string, clauses = ''): Promise<void> {
  await run(
    `CREATE USER ${name} IDENTIFIED BY '${password}' ${clauses}`,
    `GRANT REPLICATION SLAVE ON *.* TO ${name}`,
  );
}

async function follower(): Promise<LocalPorts & { readonly id: string }> {
  const number = (await cluster.leader()).node === 'n1' ? 2 : 1;
  return { ...localPorts(basePort, number), id: `n${number}` };
}

function secretOf(file: string): string {
  return readFileSync(join(cluster.directory, file), 'utf8').trim();
}

function certificateOf(common: string, authority = clientAuthority): { cert: string; key: string } {
  const { publicKey, privateKey } = newKeys();
  const owner = { subject: { organization: 'shop', common }, publicKey, validity: withoutEnd };
  return { cert: peerCertificate(owner, authority), key: pemOf(privateKey) };
}

async function tablesOf(client: GrpcClient, request: Partial<FollowRequest>): Promise<unknown[]> {
  const batches = await Array.fromAsync(client.follow({ ...request, endWhenCaughtUp: true }));
  return batches.flatMap(({ events }) => events.map(({ source }) => source.table));
}

function streamsOf(
  client: GrpcClient,
  binlogPort: number,
  login: TestLogin,
): Promise<readonly RunningStream[]> {
  return Promise.all([
    startDump(binlogPort, login),
    startStream(client.follow({})),
    startStream(client.watch()),
  ]);
}

/** Under a name that is not the node's own, even a read needs the password. */
async function askAdmin(port: number, path: string, name = 'db.example'): Promise<IncomingMessage> {
  const headers = { host: name, authorization: cluster.administrator };
  const [response] = await once(get({ host, port, path, headers, agent: false }), 'response');
  return response.on('error', () => undefined);
}

/** A port for nodes serves a new caller if it shows its certificate. */
async function shakeHands(port: number): Promise<void> {
  const socket = connectTls({ host, port, servername: 'localhost', rejectUnauthorized: false });
  await once(
    socket.on('error', () => undefined),
    'secureConnect',
  );
  socket.destroy();
}

function openInvitation(port: number): Promise<Invitation> {
  const nobodyJoins = (): never => expect.unreachable();
  const events = { welcome: nobodyJoins, onSecretsSent: nobodyJoins, onJoined: nobodyJoins };
  return Invitation.open(
    { host, port },
    { ...events, guests: [], files: new Map(), onRefused: () => undefined },
  );
}
