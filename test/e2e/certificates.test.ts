import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ConnectionOptions, connect, type PeerCertificate } from 'node:tls';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { parse, stringify } from 'yaml';
import { basicAuthorization } from '../../cli/client/administrator.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { dialOptions, makeNodeCredentials } from '../../node/identity/node-credentials.ts';
import { derivePassword } from '../../node/identity/secrets.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { moveClock, movedClockEnvironment } from '../support/moved-clock.ts';
import { testClusterSecret } from '../support/mysql-server.ts';
import { processesNaming } from '../support/processes.ts';
import { runCommand } from '../support/run-command.ts';

// Certificates and secrets are replaced on running nodes without disturbing clients. The tests
// shift the nodes' clock, while TLS validates certificates by the machine's clock.

const ids = ['n1', 'n2', 'n3'];
let nodes: LoneNodes;
let clockFile: string;

beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePortOf('certificates'));
  clockFile = join(nodes.directory, 'clock');
  moveClock(clockFile, -61);
  for (const id of ids) {
    editSettings(id);
    startBy(clockFile, id);
  }
  await using app = await nodes.connect('n1');
  await app.query('CREATE DATABASE certified');
  await app.query('CREATE TABLE certified.t (id INT PRIMARY KEY)');
  await app.query('CREATE TABLE certified.written (id SERIAL PRIMARY KEY, slept INT)');
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await nodes?.[Symbol.asyncDispose]();
});

function editSettings(id: string): void {
  const path = join(nodes.directoryOf(id), 'node.yaml');
  const config = parse(readFileSync(path, 'utf8'));
  config.accounts.administrator = {
    user: 'administrator',
    passwordFile: '../administrator.password',
  };
  writeFileSync(path, stringify(config));
}

/** One session at each node inserts until `stop`, which rejects if one of them met an error. */
async function startWriters(): Promise<{ stop(): Promise<void> }> {
  const clients = await Promise.all(ids.map((id) => verifiedClient(id)));
  let isWriting = true;
  const written = Promise.allSettled(
    clients.map(async (client) => {
      do await client.query('INSERT INTO certified.written VALUES (NULL, SLEEP(0.02))');
      while (isWriting);
      client.destroy();
    }),
  );
  return {
    async stop() {
      isWriting = false;
      expect(await written).toMatchObject(ids.map(() => ({ status: 'fulfilled' })));
    },
  };
}

function startBy(clock: string, id: string): void {
  for (const [name, value] of Object.entries(movedClockEnvironment(clock))) vi.stubEnv(name, value);
  nodes.start(id);
}

/** Waits until all nodes follow one leader. */
function settled(): Promise<readonly NodeStatus[]> {
  return eventually(async () => {
    const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
    const leader = statuses.find(({ proxy }) => proxy.isGateOpen);
    return statuses.every(({ raft }) => raft.leaderId === leader?.node) ? statuses : null;
  }, 'all nodes follow one leader');
}

function passwordFile(user: string): string {
  return join(nodes.directory, `${user}.password`);
}

function passwordOf(user: string): string {
  return readFileSync(passwordFile(user), 'utf8').trim();
}

function authorityOf(id: string): string {
  return readFileSync(join(nodes.directoryOf(id), 'ca.pem'), 'utf8');
}

/** Connects a client that verifies the node's certificate with the cluster's CA file. */
async function verifiedClient(id: string, ca = authorityOf(id)): Promise<Connection> {
  const client = await createConnection({
    host: '127.0.0.1',
    port: nodes.ports(id).readWrite,
    user: 'app',
    password: 'secret',
    ssl: { ca },
  });
  client.on('error', () => undefined);
  return client;
}

/** The expiry times of the certificates that a node presents to other nodes and to clients. */
async function expiriesOf(id: string): Promise<readonly number[]> {
  const { clusterId } = parse(readFileSync(join(nodes.directoryOf(id), 'node.yaml'), 'utf8'));
  const node = await makeNodeCredentials({ secret: testClusterSecret, clusterId, node: 'n9' });
  const { admin: port, raft } = nodes.ports(id);
  const shown = [
    await certificateAt({ port: raft, ...dialOptions(node, id) }),
    await certificateAt({ port, rejectUnauthorized: false }),
  ];
  return shown.map(({ valid_to }) => Date.parse(valid_to));
}

async function certificateAt(options: ConnectionOptions): Promise<PeerCertificate> {
  const { promise, resolve, reject } = Promise.withResolvers<PeerCertificate>();
  const socket = connect({ host: '127.0.0.1', ...options }, () =>
    resolve(socket.getPeerCertificate()),
  );
  socket.on('error', reject);
  try {
    return await promise;
  } finally {
    socket.destroy();
  }
}

/** This value changes with any restart or election. */
function processAndTermOf({ pid, raft }: NodeStatus): unknown {
  return [pid, raft.term, raft.leaderId];
}

test('certificates are renewed without a lost session, a restart or an election', async () => {
  const before = await settled();
  const clients = await Promise.all(ids.map((id) => verifiedClient(id)));
  for (const client of clients) await client.query('BEGIN');
  const old = await Promise.all(ids.map(expiriesOf));
  const writers = await startWriters();

  moveClock(clockFile, 2);

  for (const [at, id] of ids.entries()) {
    const [forNodes = 0, forClients = 0] = old[at] ?? [];
    await eventually(async () => {
      const [newForNodes = 0, newForClients = 0] = await expiriesOf(id);
      return newForNodes > forNodes && newForClients > forClients ? true : null;
    }, `${id} shows new certificates`);
  }
  await writers.stop();
  for (const [at, client] of clients.entries()) {
    await client.query('INSERT INTO certified.t VALUES (?)', [at]);
    await client.query('COMMIT');
    client.destroy();
  }
  for (const id of ids) {
    const client = await verifiedClient(id);
    const [rows] = await client.query<RowDataPacket[]>('SELECT id FROM certified.t');
    expect(rows).toHaveLength(ids.length);
    client.destroy();
  }
  expect((await settled()).map(processAndTermOf)).toEqual(before.map(processAndTermOf));
});

test('a node with expired certificates gets no link, and has new ones once its clock is right', async () => {
  const leader = (await settled())[0]?.raft.leaderId ?? '';
  const [follower = ''] = ids.filter((id) => id !== leader);
  await nodes.stop(follower);
  const wrongClock = join(nodes.directory, 'wrong-clock');
  moveClock(wrongClock, -200);
  startBy(wrongClock, follower);
  await eventually(async () => {
    const { refusals = [] } = await nodes.status(leader);
    return refusals.some(({ reason }) => reason.includes('CERT_HAS_EXPIRED')) ? true : null;
  }, 'the leader finds it expired');
  expect((await nodes.status(follower)).raft.leaderId).toBeNull();
  moveClock(wrongClock, 0);
  await settled();
});

test('the cluster secret is changed without a lost session, a restart or an election', async () => {
  const before = await settled();
  const secretFile = join(nodes.directory, 'cluster.secret');
  const oldAuthority = authorityOf('n1');
  const clients = await Promise.all(ids.map((id) => verifiedClient(id)));
  for (const client of clients) await client.query('BEGIN');
  const writers = await startWriters();

  copyFileSync(secretFile, `${secretFile}.old`);
  writeFileSync(secretFile, 'a new secret\n');
  await eventually(async () => {
    const { output } = await runCommand(['status', '--admin', nodes.adminAddress('n1')]);
    return output.replaceAll(/\s+/g, ' ').includes('the old one can be removed') ? true : null;
  }, 'all nodes have both secrets');
  for (const id of ids) {
    for (const ca of [oldAuthority, authorityOf(id)]) (await verifiedClient(id, ca)).destroy();
  }
  rmSync(`${secretFile}.old`);
  await eventually(async () => {
    const statuses = await settled();
    return statuses.every((status) => status.oldSecretCheck === undefined) ? true : null;
  }, 'the old secret is worth nothing');
  await writers.stop();

  for (const client of clients) {
    await client.query('INSERT INTO certified.t SELECT COALESCE(MAX(id), 0) + 1 FROM certified.t');
    await client.query('COMMIT');
    client.destroy();
  }
  expect((await settled()).map(processAndTermOf)).toEqual(before.map(processAndTermOf));
  await expect(verifiedClient('n1', oldAuthority)).rejects.toThrow(/certificate/);
  const binlog = { host: '127.0.0.1', port: nodes.ports('n1').binlog, user: 'binlog' };
  const login = { ...binlog, password: passwordOf('binlog') };
  (await createConnection({ ...login, ssl: { ca: authorityOf('n1') } })).destroy();
  // The node certificate and the internal account's password were derived from the old secret.
  await expect(expiriesOf('n1')).rejects.toThrow();
  await nodes.stop('n1');
  nodes.start('n1');
  await settled();
  (await verifiedClient('n1')).destroy();
});

async function getsIn(port: number, user: string, password: string): Promise<boolean> {
  try {
    (await createConnection({ host: '127.0.0.1', port, user, password })).destroy();
    return true;
  } catch (thrown) {
    expect(thrown).toMatchObject({ errno: 1045 });
    return false;
  }
}

test('passwords are changed without a lost session, a restart or an election', async () => {
  const before = await settled();
  const writers = await startWriters();
  const users = ['app', 'administrator', 'binlog'];
  const old = new Map(users.map((user) => [user, passwordOf(user)]));
  const { readWrite } = nodes.ports('n1');
  const login = { host: '127.0.0.1', port: readWrite, user: 'administrator' };
  const person = await createConnection({ ...login, password: passwordOf('administrator') });
  await person.query("ALTER USER app IDENTIFIED BY 'new app' RETAIN CURRENT PASSWORD");

  for (const user of users) writeFileSync(passwordFile(user), `new ${user}\n`);

  const doors = ids.flatMap((id) =>
    users.map((user) => ({
      user,
      port: nodes.ports(id)[user === 'binlog' ? 'binlog' : 'readWrite'],
    })),
  );
  for (const { port, user } of doors)
    await eventually(
      async () => (await getsIn(port, user, `new ${user}`)) || null,
      `${user} gets in`,
    );
  expect(await getsIn(readWrite, 'app', 'secret')).toBe(true);
  await person.query('ALTER USER app DISCARD OLD PASSWORD');
  person.destroy();
  for (const { port, user } of doors)
    expect(await getsIn(port, user, old.get(user) ?? '')).toBe(false);
  for (const id of ids) {
    const ask = async (password = ''): Promise<number> => {
      const headers = { authorization: basicAuthorization('administrator', password) };
      return (await fetch(`http://${nodes.adminAddress(id)}/sessions`, { headers })).status;
    };
    expect([await ask('new administrator'), await ask(old.get('administrator'))]).toEqual([
      200, 401,
    ]);
  }
  await writers.stop();
  expect((await settled()).map(processAndTermOf)).toEqual(before.map(processAndTermOf));
});

test.each([
  ['a slip \n', 'ends with a blank'],
  ['', 'is empty'],
])('a password file with %j changes nothing, and the status says why', async (text, why) => {
  writeFileSync(passwordFile('app'), text);
  for (const id of ids)
    await eventually(async () => {
      const { problems = [] } = await nodes.status(id);
      return problems.find((one) => one.code === 'password-file' && one.text.includes(why)) ?? null;
    }, `${id} names the file`);
  expect(await getsIn(nodes.ports('n1').readWrite, 'app', 'new app')).toBe(true);
});

test('no secret is in a log, a status or a list of processes', async () => {
  const statuses = await settled();
  const seen = [
    JSON.stringify(statuses),
    ...ids.map((id) => nodes.outputOf(id)),
    ...statuses.map(({ files }) => readFileSync(files?.mysqldLog ?? '', 'utf8')),
    ...processesNaming(nodes.directory).flatMap((pid) =>
      ['cmdline', 'environ'].map((name) => readFileSync(`/proc/${pid}/${name}`, 'utf8')),
    ),
  ].join('\n');
  const secrets = [
    ...['new app', 'new administrator', 'new binlog', 'a slip'],
    ...[testClusterSecret, 'a new secret'].flatMap((secret) => [
      ...[secret, derivePassword(secret, 'mysqld'), derivePassword(secret, 'admin')],
    ]),
  ];
  expect(seen).toContain('password-changed');
  expect(secrets.filter((secret) => seen.includes(secret))).toEqual([]);
});
