import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, isIPv6 } from 'node:net';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { newKeys, pemOf, serverCertificate, withoutEnd } from '../../base/x509.ts';
import { joined } from '../../cli/setup/kept-settings.ts';
import { localPorts } from '../../cli/setup/local-cluster.ts';
import {
  addressAnnouncement,
  announcerAddress,
} from '../../mysql-bridge/formats/protocol/address-announcement.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { newAddressKey } from '../../mysql-bridge/server/process/client-address.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed, runCommand } from '../support/run-command.ts';
import { allNodesBack, failOver, strikeLeader } from '../support/strike-leader.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// A cluster with the login rules and the monitoring of a production server. All connections stay on
// loopback: a client's address is the one in its header of the PROXY protocol.

const basePort = basePortOf('server-features') + 30;
const host = '127.0.0.1';
const balancer = '127.0.0.9';
const password = 'Long-enough-4-the-policy';
const loginTimeoutMs = 3000;
const scratch = temporaryDirectory();
const has = (program: string) => spawnSync(program, ['--version']).status === 0;
const realAddresses = { mysql: { clientAddresses: true }, proxyProtocol: { networks: [balancer] } };
const expirySeconds = Math.floor(Date.now() / 1000) + 86_400;
let cluster: BinraftCluster;

beforeAll(async () => {
  const isPlugin = (await testInstallation()).version.startsWith('8.');
  const delays = isPlugin ? 'connection_control' : 'component_connection_control';
  const prefix = `${delays}${isPlugin ? '_' : '.'}`;
  const options = {
    plugin_load_add: `component_validate_password;${delays}`,
    'validate_password.length': 20,
    [`${prefix}failed_connections_threshold`]: 2,
    [`${prefix}min_connection_delay`]: loginTimeoutMs + 1500,
    require_secure_transport: true,
    binlog_format: 'row',
    'gtid-mode': 'on',
    relay_log_recovery: 1,
    'skip-name-resolve': null,
    max_digest_length: 4096,
    performance_schema_max_digest_length: 4096,
    'performance-schema-consumer-events-waits-current': 'ON',
    slow_query_log: 1,
  };
  const settings = JSON.stringify({
    ...realAddresses,
    mysql: { ...realAddresses.mysql, statistics: true, options },
    tls: writeCertificate(),
    proxy: { loginTimeoutMs },
    snapshots: { everyLogMiB: 1 },
  });
  cluster = await BinraftCluster.start({ basePort, settings, isPatient: true });
  const accounts = [
    "shop@'10.0.1.%'",
    "shop@'10.0.1.7'",
    "shop@'2001:db8::%'",
    'shop@localhost',
    "local@'127.0.0.5'",
    'guessed',
    "agent@'127.0.0.1'",
  ];
  await run(
    ...accounts.map((account) => `CREATE USER ${account} IDENTIFIED BY '${password}'`),
    "GRANT PROCESS, REPLICATION CLIENT ON *.* TO agent@'127.0.0.1'",
    "GRANT SELECT ON performance_schema.* TO agent@'127.0.0.1'",
    'CREATE DATABASE shop',
    'CREATE TABLE shop.items (id SERIAL PRIMARY KEY, body LONGBLOB)',
    'INSERT INTO shop.items VALUES ()',
  );
  await cluster.settled();
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  scratch[Symbol.dispose]();
});

function writeCertificate() {
  const { publicKey, privateKey } = newKeys();
  const subject = { organization: 'shop', common: 'db' };
  const validity = { ...withoutEnd, untilMs: 1000 * expirySeconds };
  const files = {
    certificateFile: join(scratch.path, 'tls.crt'),
    keyFile: join(scratch.path, 'tls.key'),
  };
  const signer = { name: subject, publicKey, privateKey };
  writeFileSync(
    files.certificateFile,
    serverCertificate({ subject, publicKey, validity }, [host], signer),
  );
  writeFileSync(files.keyFile, pemOf(privateKey), { mode: 0o600 });
  return files;
}

function socketFrom(address: string, port: number) {
  if (address.startsWith('127.')) return connect({ host, port, localAddress: address });
  const socket = connect({ host, port, localAddress: balancer });
  const [family, server] = isIPv6(address) ? ['TCP6', '::1'] : ['TCP4', host];
  socket.write(`PROXY ${family} ${address} ${server} 40123 ${port}\r\n`);
  return socket;
}

async function logIn(
  user: string,
  { from = host, port = cluster.node('n1').readWritePort, secret = password, hasTls = true } = {},
) {
  const session = await createConnection({
    stream: socketFrom(from, port),
    user,
    password: secret,
    connectTimeout: 120_000,
    ...(hasTls && { ssl: { rejectUnauthorized: false } }),
  });
  session.on('error', () => undefined);
  const ask = async (sql: string) => (await session.query<RowDataPacket[]>(sql))[0];
  return { ask, [Symbol.dispose]: () => session.destroy() };
}

const passwordFile = (user: string) => join(cluster.directory, `${user}.password`);
const secretOf = (user: string) => readFileSync(passwordFile(user), 'utf8').trim();
const asAdministrator = () => [
  '--admin',
  `${host}:${cluster.node('n1').adminPort}`,
  '--password-file',
  passwordFile('administrator'),
];
const allPorts = () => cluster.nodes.flatMap((node) => [node.readWritePort, node.readOnlyPort]);

async function run(...statements: string[]) {
  const port = (await cluster.leader()).ports.readWrite;
  using session = await logIn('administrator', { port, secret: secretOf('administrator') });
  for (const sql of statements) await session.ask(sql);
}

const identitySql = `SELECT USER() AS user, CURRENT_USER() AS account, HOST AS listed
  FROM information_schema.PROCESSLIST WHERE ID = CONNECTION_ID()`;

async function expectRulesToHold() {
  await expect(run("CREATE USER weak IDENTIFIED BY 'Nineteen-letters-19'")).rejects.toMatchObject({
    errno: 1819,
  });
  await run(`CREATE USER strong IDENTIFIED BY '${password}'`, 'DROP USER strong');
  await cluster.settled();
  await expect(logIn('shop', { hasTls: false })).rejects.toMatchObject({ errno: 3159 });
  using session = await logIn('shop', { from: '10.0.1.7' });
  expect(await session.ask(identitySql)).toMatchObject([{ account: 'shop@10.0.1.7' }]);
}

test.each([
  ['10.0.1.8', '10.0.1.%'],
  ['10.0.1.7', '10.0.1.7'],
  ['2001:db8::5', '2001:db8::%'],
])('MySQL sees a client at %s through every port, and chooses %s', async (from, matched) => {
  for (const port of allPorts()) {
    using session = await logIn('shop', { from, port });
    expect(await session.ask(identitySql)).toEqual([
      { user: `shop@${from}`, account: `shop@${matched}`, listed: `${from}:40123` },
    ]);
  }
});

test('local clients keep their accounts, others are refused, and status has no complaint', async () => {
  using byName = await logIn('shop');
  using byAddress = await logIn('local', { from: '127.0.0.5' });

  expect(await byName.ask(identitySql)).toMatchObject([{ account: 'shop@localhost' }]);
  expect(await byAddress.ask(identitySql)).toMatchObject([{ account: 'local@127.0.0.5' }]);
  await expect(logIn('shop', { from: '10.0.2.7' })).rejects.toThrow(
    /'shop'@'10\.0\.2\.7'|is not loaded/,
  );
  expect(await mustSucceed(['status', '--json', ...asAdministrator()])).not.toMatch(
    /account-hosts|other-options/,
  );
});

test.each([
  ['a wrong key', addressAnnouncement(newAddressKey(), { address: '10.0.1.7', port: 1 })],
  ['a part of an announcement', Uint8Array.of(1)],
  ['nothing', new Uint8Array(0)],
])('mysqld refuses a local process that sends %s', async (_, bytes) => {
  const socket = connect({
    host,
    port: localPorts(basePort, 1).mysql,
    localAddress: announcerAddress,
  });
  socket.write(bytes);

  expect(String(await once(socket, 'data'))).toContain("Can't get hostname for your address");
  await once(socket, 'close');
});

test('every port requires TLS, and the commands use it by themselves', async () => {
  const { binlogPort } = cluster.node('n2');
  const consumer = { port: binlogPort, from: '127.0.0.5', secret: secretOf('binlog') };
  for (const port of allPorts())
    await expect(logIn('shop', { port, hasTls: false })).rejects.toMatchObject({ errno: 3159 });
  await expect(logIn('binlog', { ...consumer, hasTls: false })).rejects.toMatchObject({
    errno: 3159,
  });
  using _consumer = await logIn('binlog', consumer);
  using relayed = await logIn('administrator', {
    port: binlogPort,
    secret: secretOf('administrator'),
  });
  const dump = join(scratch.path, 'dump.sql');
  writeFileSync(
    dump,
    'CREATE DATABASE loaded; USE loaded; CREATE TABLE t (id INT PRIMARY KEY);\nINSERT INTO t VALUES (77);\n',
  );

  await mustSucceed(['import', dump, ...asAdministrator()]);

  expect(await relayed.ask('SELECT id FROM loaded.t')).toEqual([{ id: 77 }]);
  expect(
    await mustSucceed(['changes', 'loaded', '--copy', '--exit', ...asAdministrator()]),
  ).toContain('"id":77');
});

test('the status and a metric say that the certificate expires tomorrow', async () => {
  const metrics = await fetch(`http://${host}:${cluster.node('n1').adminPort}/metrics`);

  expect(await metrics.text()).toContain(
    `binraft_certificate_expiry_timestamp_seconds ${expirySeconds}`,
  );
  expect(await mustSucceed(['status', '--json', ...asAdministrator()])).toContain(
    'certificate-expires',
  );
});

test("MySQL may delay a login for longer than the proxy's timeout", async () => {
  for (const secret of ['wrong', 'wrong again'])
    await expect(logIn('guessed', { secret })).rejects.toMatchObject({ errno: 1045 });
  const begunMs = performance.now();

  using _ = await logIn('guessed');

  expect(performance.now() - begunMs).toBeGreaterThan(loginTimeoutMs);
});

test.skipIf(!has('pt-query-digest'))(
  'pt-query-digest names the client of a slow query',
  async () => {
    using session = await logIn('shop', { from: '10.0.1.8' });
    await session.ask('SET long_query_time = 0');
    await session.ask('SELECT 1 AS wanted');
    const [row] = await session.ask('SELECT @@slow_query_log_file AS path');

    const report = execFileSync('pt-query-digest', ['--no-version-check', row?.['path']], {
      encoding: 'utf8',
    });

    expect(report).toMatch(/# Hosts +10\.0\.1\.8/);
  },
);

test.skipIf(!has('prometheus-mysqld-exporter'))(
  'each exporter reports its own server, and its death',
  async () => {
    using closers = new DisposableStack();
    const scrapes = cluster.nodes.map(({ id }, at) => {
      const { mysql, grpc } = localPorts(basePort, at + 1);
      const address = `${host}:${grpc + 1}`;
      const file = join(scratch.path, `${id}.cnf`);
      writeFileSync(
        file,
        `[client]\nhost=${host}\nport=${mysql}\nuser=agent\npassword=${password}\n`,
      );
      const flags = [
        `--config.my-cnf=${file}`,
        `--web.listen-address=${address}`,
        '--collect.perf_schema.eventsstatements',
      ];
      closers.adopt(spawn('prometheus-mysqld-exporter', flags, { stdio: 'ignore' }), (child) =>
        child.kill('SIGKILL'),
      );
      return () =>
        eventually(
          async () => await (await fetch(`http://${address}/metrics`)).text(),
          'the exporter answers',
        );
    });
    const read = (pattern: RegExp) =>
      Promise.all(scrapes.map(async (scrape) => pattern.exec(await scrape())?.[1]));

    expect(new Set(await read(/^mysql_global_variables_server_id (.+)/m)).size).toBe(3);
    expect(await read(/^mysql_global_variables_max_digest_length (.+)/m)).toEqual([
      '4096',
      '4096',
      '4096',
    ]);
    const { node: leader } = await cluster.leader();
    const dead = leader === 'n3' ? 'n2' : 'n3';
    await cluster.whileDown(dead, async () => {
      await expect
        .poll(() => read(/^mysql_up (.)/m), { timeout: 30_000 })
        .toEqual(cluster.nodes.map(({ id }) => (id === dead ? '0' : '1')));
    });
    await allNodesBack(cluster);
  },
);

test('a session keeps its address in a switchover, and the rules hold after a failover', async () => {
  await expectRulesToHold();
  using session = await logIn('shop', { from: '10.0.1.7' });
  const before = await session.ask(identitySql);

  await strikeLeader(cluster, 'transfer');

  expect(await session.ask(identitySql)).toEqual(before);
  await expectRulesToHold();
  await failOver(cluster);
  await expectRulesToHold();
});

test('the rules hold on a server that was rebuilt from a clone', async () => {
  const id = (await cluster.leader()).node === 'n2' ? 'n3' : 'n2';
  await eventually(async () => {
    await run("INSERT INTO shop.items (body) VALUES (REPEAT('x', 500000))");
    return (await cluster.nodeStatus(id)).raft.firstIndex > 1 || null;
  }, 'the log is compacted');
  const uuid = async () => {
    await using root = await connectRoot(cluster.node(id));
    return JSON.stringify((await root.query('SELECT @@server_uuid'))[0]);
  };
  const before = await uuid();

  await using root = await connectRoot(cluster.node(id));
  await root.query("SET GLOBAL gtid_purged = '+aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:1'");
  await eventually(async () => (await uuid()) !== before || null, 'the server is rebuilt');
  await cluster.settled();

  await eventually(async () => {
    await cluster.transfer(id);
    return (await cluster.leader()).node === id || null;
  }, 'the rebuilt server is the primary');
  await expectRulesToHold();
});

test('one check names the objections of binraft, of mysqld and of a component', async () => {
  const { directory } = cluster.node('n1');
  const config = parse(readFileSync(join(directory, 'node.yaml'), 'utf8'));
  const wrong = {
    sync_binlog: 0,
    query_cache_size: 0,
    'innodb-file-format': 'Barracuda',
    'validate_password.policy': 'HARSH',
  };
  Object.assign(config.mysql.options, wrong);
  const file = join(directory, 'wrong.yaml');
  writeFileSync(file, stringify(config), { mode: 0o600 });

  const { output } = await runCommand(['node', '--check', '--config', file]);

  expect(output).toContain('has 4 faults');
  for (const [name, value] of Object.entries(wrong))
    expect(output).toContain(`option ${name} = ${value}`);
});

test('the rules hold in a cluster that is restored from a backup', async () => {
  const [backup = '', directory = ''] = ['backup', 'restored'].map((name) =>
    join(scratch.path, name),
  );
  await mustSucceed(['backup', backup, ...asAdministrator()]);
  await cluster[Symbol.asyncDispose]();

  await mustSucceed([
    'restore',
    backup,
    '--cluster',
    '--into',
    directory,
    '--port',
    String(basePort + 450),
  ]);
  // The backup has the options, and no other setting of node.yaml.
  for (const { id } of cluster.nodes) {
    const file = join(directory, id, 'node.yaml');
    writeFileSync(file, stringify(joined(parse(readFileSync(file, 'utf8')), realAddresses)));
  }
  cluster = await BinraftCluster.start({
    basePort,
    directory,
    isFirstStart: true,
    isPatient: true,
  });

  await expectRulesToHold();
});
