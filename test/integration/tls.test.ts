import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Connection } from 'mysql2';
import { beforeAll, expect, test } from 'vitest';
import { ByteWriter, concatBytes, utf8 } from '../../base/bytes.ts';
import { codeOf } from '../../base/errors.ts';
import { Capability } from '../../mysql-bridge/formats/protocol/constants.ts';
import { clusterAuthority, tlsIdentity, writeAuthority } from '../../node/identity/tls-identity.ts';
import type { TlsIdentity } from '../../proxy/options.ts';
import { defaultProxyLimits } from '../../proxy/options.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { MemoryWatch } from '../support/process-memory.ts';
import { waitFor } from '../support/wait-for.ts';
import { scalarOf, serve, startAppServer, startProxy, type TestProxy } from './proxy-support.ts';
import { until } from './source-support.ts';

// Clients with default options log in at a new server, whose password cache is empty.

const run = promisify(execFile);
let identity: TlsIdentity;
let authorityPath = '';

beforeAll(async () => {
  const directory = await mkdtemp(join(tmpdir(), 'binraft-tls-'));
  const authority = await clusterAuthority('secret', '12345678');
  authorityPath = await writeAuthority(directory, authority);
  identity = tlsIdentity({ node: 'n1', tls: null, members: [] }, authority);
  return () => rm(directory, { recursive: true });
});

interface Login {
  readonly port: number;
  readonly password: string;
  readonly options?: readonly string[];
}

/** Returns the client's output for `SELECT CURRENT_USER()`, or its error. */
type Client = (login: Login) => Promise<string>;

function commandLine(command: readonly string[]): Client {
  const [program = '', ...first] = command;
  return ({ port, password, options = [] }) =>
    output(program, [
      ...first,
      '--no-defaults',
      ...options,
      '--host=127.0.0.1',
      `--port=${port}`,
      '--user=app',
      `--password=${password}`,
      '--skip-column-names',
      '--execute=SELECT CURRENT_USER()',
    ]);
}

/** The system's Python, which has the distribution's packages. */
const pythonProgram = '/usr/bin/python3';

const python: Client = ({ port, password }) =>
  output(pythonProgram, [
    '-c',
    `import pymysql
connection = pymysql.connect(host='127.0.0.1', port=${port}, user='app', password='${password}')
cursor = connection.cursor()
cursor.execute('SELECT CURRENT_USER()')
print(cursor.fetchone()[0])`,
  ]);

/** Not every machine has every client. */
async function isInstalled(program: string, ...args: readonly string[]): Promise<boolean> {
  return await run(program, args).then(
    () => true,
    () => false,
  );
}

async function output(program: string, args: readonly string[]): Promise<string> {
  try {
    return (await run(program, args)).stdout.trim();
  } catch (thrown) {
    return String((thrown as { stderr?: string }).stderr);
  }
}

function mysql2(proxy: TestProxy): Client {
  return async ({ password }) => {
    try {
      return String(await scalarOf(await proxy.connect({ password }), 'SELECT CURRENT_USER()'));
    } catch (thrown) {
      return `${codeOf(thrown)} 1045`;
    }
  };
}

test('clients with default options log in at a server that has never seen the account', async () => {
  await using server = await startAppServer(1);
  await using proxy = await startProxy({ tls: identity });
  serve(proxy, server);
  const forget = await server.connect();
  const { mysqlCommand } = await testInstallation();
  const port = proxy.proxy.ports.readWrite;
  const clients: Readonly<Record<string, Client | null>> = {
    mariadb: (await isInstalled('mariadb', '--version')) ? commandLine(['mariadb']) : null,
    mysql: mysqlCommand === null ? null : commandLine(mysqlCommand),
    PyMySQL: (await isInstalled(pythonProgram, '-c', 'import pymysql')) ? python : null,
    mysql2: mysql2(proxy),
  };
  for (const [name, client] of Object.entries(clients)) {
    if (client === null) continue;
    // This empties MySQL's password cache.
    await forget.query('FLUSH PRIVILEGES');
    expect(`${name}: ${await client({ port, password: 'wrong' })}`).toContain('1045');
    expect(`${name}: ${await client({ port, password: 'secret' })}`).toBe(`${name}: app@%`);
    expect(`${name}, again: ${await client({ port, password: 'secret' })}`).toBe(
      `${name}, again: app@%`,
    );
  }
});

test('a user of node.yaml logs in without TLS and without the key of the server', async () => {
  await using server = await startAppServer(1);
  await using proxy = await startProxy({ tls: identity, passwords: new Map([['app', 'secret']]) });
  serve(proxy, server);
  const forget = await server.connect();
  const { mysqlCommand } = await testInstallation();
  const client = commandLine(mysqlCommand ?? []);
  const port = proxy.proxy.ports.readWrite;
  const options = ['--ssl-mode=DISABLED'];
  for (let round = 0; round < 3; round += 1) {
    await forget.query('FLUSH PRIVILEGES');
    // As with a plain server, the client refuses to send its password unencrypted.
    expect(await client({ port, password: 'wrong', options })).toContain('2061');
    expect(await client({ port, password: 'secret', options })).toBe('app@%');
    expect(await client({ port, password: 'secret', options })).toBe('app@%');
  }
});

test('clients can verify the node, and all of a session passes through TLS', async () => {
  await using server = await startAppServer(1);
  await using proxy = await startProxy({ tls: identity });
  serve(proxy, server);
  const port = proxy.proxy.ports.readWrite;
  const { mysqlCommand } = await testInstallation();
  const login = { port, password: 'secret' };
  const ca = `--ssl-ca=${authorityPath}`;
  if (await isInstalled('mariadb', '--version')) {
    const options = [ca, '--ssl-verify-server-cert'];
    expect(await commandLine(['mariadb'])({ ...login, options })).toBe('app@%');
  }
  if (mysqlCommand !== null) {
    const options = [ca, '--ssl-mode=VERIFY_IDENTITY'];
    expect(await commandLine(mysqlCommand)({ ...login, options })).toBe('app@%');
  }

  const connection = await proxy.connect({ ssl: { ca: await readFile(authorityPath) } });
  const large = await scalarOf(connection, "SELECT REPEAT('x', 20000000)");
  expect(String(large).length).toBe(20_000_000);
  expect(await scalarOf(connection, `SELECT LENGTH('${'y'.repeat(3_000_000)}')`)).toBe(3_000_000);
  await (await server.connect()).query('FLUSH PRIVILEGES');
  await connection.changeUser({ user: 'other', password: 'second' });
  expect(await scalarOf(connection, 'SELECT CURRENT_USER()')).toBe('other@%');
  await expect(connection.changeUser({ user: 'app', password: 'wrong' })).rejects.toMatchObject({
    errno: 1045,
  });

  // The proxy's own errors are sent through TLS too.
  const cut = await proxy.connect({ ssl: { ca: await readFile(authorityPath) } });
  const sleeping = expect(cut.query('SELECT SLEEP(60)')).rejects.toMatchObject({
    sqlState: '08007',
  });
  const watch = await server.connect();
  const sleepers = "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'User sleep'";
  await until(async () => (await scalarOf(watch, sleepers)) === 1);
  proxy.proxy.closeGate('a test');
  await sleeping;
});

test('a client that requests TLS and then sends something else is disconnected at once', async () => {
  await using server = await startAppServer(1);
  // Neither login timeout can be what ends the session.
  await (await server.connect()).query('SET GLOBAL connect_timeout = 3600');
  const limits = { ...defaultProxyLimits, loginTimeoutMs: 3_600_000 };
  await using proxy = await startProxy({ tls: identity, limits });
  serve(proxy, server);
  const socket = connect({ host: '127.0.0.1', port: proxy.proxy.ports.readWrite });
  socket.on('error', () => undefined);
  await once(socket, 'data');
  const capabilities = Capability.protocol41 | Capability.ssl;
  const request = new ByteWriter()
    .u32(capabilities)
    .zeros(28)
    .bytes(utf8('no TLS at all'))
    .finish();
  socket.write(concatBytes([Uint8Array.of(32, 0, 0, 1), request]));
  await once(socket, 'close');
  await waitFor(() => expect(proxy.proxy.counts().readWriteSessions).toBe(0));
});

test('a slow TLS client applies back-pressure to the server, and memory stays bounded', async () => {
  await using server = await startAppServer(1);
  await using proxy = await startProxy({ tls: identity });
  serve(proxy, server);
  const watch = await server.connect();
  const sent = async (): Promise<number> => {
    const [rows] = await watch.query({
      sql: "SHOW GLOBAL STATUS LIKE 'Bytes_sent'",
      rowsAsArray: true,
    });
    return Number((rows as string[][])[0]?.[1]);
  };
  using memory = new MemoryWatch([process.pid]);
  const promised: unknown = await proxy.connect({ ssl: { rejectUnauthorized: false } });
  // Only the underlying callback connection can be paused.
  const { connection } = promised as { readonly connection: Connection };
  const rowsOfTwo = Array.from({ length: 9 }, (_, at) => `(SELECT 1 UNION SELECT 2) t${at}`);
  const answer = connection.query(`SELECT REPEAT('x', 1000000) FROM ${rowsOfTwo.join(' JOIN ')}`);
  let rows = 0;
  answer.on('result', () => {
    rows += 1;
    if (rows === 1) connection.pause();
  });
  await until(() => Promise.resolve(rows > 0));

  // The response to the status query itself is smaller than this.
  const stillBytes = 100_000;
  let before = await sent();
  await until(async () => {
    const now = await sent();
    const isStill = now - before < stillBytes;
    before = now;
    return isStill;
  });
  const [rise] = memory.rises;
  expect((rise?.peak.privateMiB ?? 0) - (rise?.before.privateMiB ?? 0)).toBeLessThan(150);
  expect(rows).toBeLessThan(100);

  const ended = once(answer, 'end');
  connection.resume();
  await ended;
  expect(rows).toBe(512);
});
