import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { joined } from '../../cli/setup/kept-settings.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { mustSucceed, runCommand } from '../support/run-command.ts';
import { sourcePassword as password, startSource } from '../support/source-server.ts';
import type { StockMySql } from '../support/stock-mysql.ts';
import { failOver } from '../support/strike-leader.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// A tuned MySQL 8.0 in Berlin time, without time zone tables, moves in and back as the manual says.

type Side = 'source' | 'cluster';

const basePort = basePortOf('cutover') + 30;
const host = '127.0.0.1';
const newPassword = 'A-new-password-4-you';
const stop = new AbortController();
const scratch = temporaryDirectory();
const patiently = { timeout: 120_000, interval: 200 };
let source: StockMySql;
let cluster: BinraftCluster;
let following: Awaited<ReturnType<typeof follow>>;

beforeAll(async () => {
  const options = [
    '--group-concat-max-len=100000',
    '--innodb-ft-min-token-size=2',
    '--optimizer-switch=index_merge=off',
    '--innodb-buffer-pool-size=256M',
    '--innodb-io-capacity=900',
  ];
  [source, cluster] = await Promise.all([
    startSource({ series: '8.0', zone: 'Europe/Berlin', options }),
    BinraftCluster.start({ basePort, isFirstStart: true, isPatient: true }),
  ]);
  writeFileSync(join(scratch.path, 'password'), password);
  const accounts = [
    "clerk@'app.example.com'",
    "report@'10.0.1.7'",
    'app',
    'tenants',
    'backup',
    'root',
    'rdsadmin@localhost',
  ];
  await ask(
    'source',
    ...['shop', 'tenant_a', 'tenant_b', 'db1'].map((name) => `CREATE DATABASE ${name}`),
    'CREATE TABLE shop.items (id SERIAL PRIMARY KEY, name TEXT, code TEXT, FULLTEXT (name))',
    "INSERT INTO shop.items (name) VALUES ('a tv set')",
    'CREATE TRIGGER shop.coded BEFORE INSERT ON shop.items FOR EACH ROW SET NEW.code = MD5(NEW.name)',
    'CREATE TABLE shop.ticks (id SERIAL PRIMARY KEY, at DATETIME)',
    'CREATE EVENT shop.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO shop.ticks (at) VALUES (NOW())',
    'CREATE PROCEDURE mysql.rds_kill() DO 0',
    ...accounts.map((account) => `CREATE USER ${account} IDENTIFIED BY '${password}'`),
    `CREATE USER legacy IDENTIFIED WITH mysql_native_password BY '${password}' WITH MAX_USER_CONNECTIONS 7 PASSWORD EXPIRE NEVER COMMENT 'kept'`,
    `ALTER USER backup IDENTIFIED BY '${newPassword}' RETAIN CURRENT PASSWORD`,
    'GRANT SELECT, RELOAD ON *.* TO backup',
    'CREATE ROLE reader',
    "GRANT ALL ON shop.* TO clerk@'app.example.com'",
    'GRANT SELECT ON `%`.* TO tenants',
    'GRANT INSERT ON `tenant\\_%`.* TO tenants',
    'GRANT DELETE ON `db_`.* TO tenants',
    'GRANT EXECUTE ON PROCEDURE mysql.rds_kill TO tenants',
    'GRANT SELECT ON shop.items TO reader',
    'GRANT reader TO legacy',
    "INSTALL COMPONENT 'file://component_validate_password'",
  );
  const zoneSql = "SELECT 1 FROM mysql.time_zone_name WHERE Name = 'Europe/Berlin'";
  await eventually(async () => (await ask('cluster', zoneSql))[0] ?? null, 'the zones are loaded');
});

afterAll(async () => {
  stop.abort();
  await source?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
  scratch[Symbol.dispose]();
});

async function logIn(port: number, user: string, secret = password) {
  const session = await createConnection({ host, port, user, password: secret });
  session.on('error', () => undefined);
  return Object.assign(session, { [Symbol.dispose]: () => session.destroy() });
}

/** Returns the rows of the last statement. */
async function ask(side: Side, ...statements: string[]) {
  const secret = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  const session =
    side === 'source'
      ? await source.connect()
      : await logIn(cluster.node('n1').readWritePort, 'administrator', secret);
  try {
    const results = await Array.fromAsync(statements, (sql) => session.query<RowDataPacket[]>(sql));
    return results.at(-1)?.[0] ?? [];
  } finally {
    session.destroy();
  }
}

const admin = () => ['--admin', `${host}:${cluster.node('n1').adminPort}`];
const logins = () => [...admin(), '--from-password-file', join(scratch.path, 'password')];
const importArgs = (...more: string[]) => [
  'import',
  `mover@${host}:${source.port}`,
  ...more,
  '--follow',
  ...logins(),
];
const cutoverArgs = (...more: string[]) => ['cutover', ...more, ...logins()];
const ticks = async (side: Side) => (await ask(side, 'SELECT id FROM shop.ticks')).length;

async function follow(...more: string[]) {
  const main = join(import.meta.dirname, '../../cli/main.ts');
  const child = spawn(process.execPath, [main, ...importArgs(...more)], { signal: stop.signal });
  const ended = once(child, 'close').then(
    ([status]) => status,
    () => null,
  );
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => {
      output += chunk;
    });
  const says = (text: string) => expect.poll(() => output, patiently).toContain(text);
  await says('follows within seconds');
  return { child, ended, says };
}

async function copyBack(table: string) {
  const backup = join(scratch.path, 'backup');
  await mustSucceed(['backup', backup, ...admin()]);
  const into = ['--into', join(scratch.path, table), '--port', String(basePort + 450)];
  expect(
    await mustSucceed(['restore', backup, ...into, '--copy-back', table, ...admin()]),
  ).not.toMatch(/invalid configuration/i);
}

test('the check names what would change, and its advice makes the settings equal', async () => {
  const output = await mustSucceed(importArgs('--check'));

  expect(output).toContain('also an upgrade from MySQL 8.0');
  expect(/trigger shop.coded: calls MD5/.test(output)).toBe(
    (await testInstallation()).version.startsWith('9.'),
  );
  for (const named of [
    /report@10.0.1.7: .*mysql.clientAddresses/,
    /clerk@app.example.com: .*RENAME USER/,
    /root@%: not imported/,
    /rdsadmin@localhost: not imported/,
    /mysql.rds_kill is left out/,
    /pattern `db_`/,
    /event shop.tick: disabled until binraft cutover enables it/,
  ])
    expect(output).toMatch(named);
  expect(output).not.toContain('innodb_io_capacity');
  const advice = parse(/is copied:\n((?: {12}.*\n)+)/.exec(output)?.[1] ?? '');
  expect(advice).toMatchObject({
    mysql: {
      bufferPoolMiB: 256,
      options: {
        group_concat_max_len: 100_000,
        innodb_ft_min_token_size: 2,
        plugin_load_add: 'component_validate_password',
      },
    },
  });
  const [zoneSql = ''] = /SET GLOBAL time_zone.*'/.exec(output) ?? [];
  expect(zoneSql).toContain('Europe/Berlin');
  for (const { directory } of cluster.nodes) {
    const file = join(directory, 'node.yaml');
    writeFileSync(file, stringify(joined(parse(readFileSync(file, 'utf8')), advice)));
  }
  await mustSucceed(['restart', ...admin()]);
  await ask('cluster', zoneSql);

  expect(await mustSucceed(importArgs('--check'))).not.toContain('Settings:');
});

test('a source that is read-only for a while is still followed', async () => {
  following = await follow();

  await ask('source', 'SET GLOBAL super_read_only = ON');
  await following.says('following continues until binraft cutover');
  await ask('source', 'SET GLOBAL read_only = OFF');

  await following.says('writable again');
});

test('patterns cover the imported schemas, and an account with a lost password keeps its limits', async () => {
  const grants = await ask('cluster', 'SHOW GRANTS FOR tenants');

  expect(
    grants.flatMap((row) => /GRANT (.*`)\.\*/.exec(Object.values(row)[0])?.[1] ?? []).toSorted(),
  ).toEqual([
    'DELETE ON `db1`',
    'DELETE ON `db_`',
    'INSERT ON `tenant_a`',
    'INSERT ON `tenant_b`',
    'SELECT ON `shop`',
  ]);
  expect(
    await ask('cluster', "SELECT * FROM mysql.user WHERE User IN ('legacy', 'rdsadmin')"),
  ).toMatchObject([
    {
      max_user_connections: 7,
      password_lifetime: 0,
      User_attributes: { metadata: { comment: 'kept' } },
    },
  ]);
});

test('the cutover refuses until a missing table is dropped and a connected client could log in', async () => {
  using _client = await logIn(source.port, 'legacy');
  using _namesake = await logIn(source.port, 'app');
  using _backup = await logIn(source.port, 'backup');
  using _rotated = await logIn(source.port, 'tenants');
  const rotate = `ALTER USER tenants IDENTIFIED BY '${newPassword}' RETAIN CURRENT PASSWORD`;
  await ask('source', rotate);
  await ask('source', 'CREATE TABLE shop.sink (n INT) ENGINE = BLACKHOLE');
  await following.says('table shop.sink is not imported');
  expect((await runCommand(cutoverArgs('--no-way-back'))).output).toMatch(
    /shop.sink.*CUTOVER_REFUSED/s,
  );
  await ask('source', 'DROP TABLE shop.sink');
  expect((await runCommand(cutoverArgs())).output).toMatch(
    /Cannot log in:(?=.*\n {2}legacy: )(?=.*\n {2}app: ).*CUTOVER_REFUSED/s,
  );
  await mustSucceed(cutoverArgs('--dry-run', '--ignore-accounts'));
  expect((await runCommand(cutoverArgs('--ignore-accounts', 'legacy'))).output).toMatch(
    /Cannot log in:\n {2}app: .*\n.*CUTOVER_REFUSED/,
  );
  await mustSucceed(cutoverArgs('--dry-run', '--ignore-accounts', 'legacy,app@%'));

  writeFileSync(join(cluster.directory, 'app.password'), password);
  using _app = await eventually(
    () => logIn(cluster.node('n1').readWritePort, 'app'),
    'app has its password',
  );
  await ask(
    'cluster',
    `ALTER USER legacy IDENTIFIED BY '${newPassword}'`,
    "RENAME USER clerk@'app.example.com' TO clerk@'127.%'",
  );
  await mustSucceed(cutoverArgs());

  expect(await following.ended).toBe(0);
  const doctor = ['doctor', '--config', join(cluster.node('n3').directory, 'node.yaml')];
  for (const command of [doctor, ['status', ...admin()]])
    await expect
      .poll(async () => (await runCommand(command)).output, patiently)
      .toMatch(/'report'@.*mysql\.clientAddresses/s);
  const port = cluster.node('n2').readWritePort;
  using _legacy = await logIn(port, 'legacy', newPassword);
  for (const secret of [password, newPassword]) {
    using backup = await logIn(port, 'backup', secret);
    await backup.query('FLUSH LOCAL TABLES');
    using _tenants = await logIn(port, 'tenants', secret);
  }
  using clerk = await logIn(port, 'clerk');
  expect(
    (await clerk.query("SELECT id FROM shop.items WHERE MATCH (name) AGAINST ('tv')"))[0],
  ).toHaveLength(1);
});

test('the way back survives time zones, events, a failover and a restored table', async () => {
  await ask(
    'cluster',
    "SET time_zone = 'Asia/Kolkata'",
    'INSERT INTO shop.ticks (at) VALUES (NOW())',
  );
  await failOver(cluster);
  await copyBack('shop.items');
  const written = await ticks('cluster');
  await expect.poll(() => ticks('source'), patiently).toBeGreaterThan(written);
  const eventSql =
    'SELECT definer AS account, status AS state, time_zone AS zone FROM information_schema.events';
  const asBefore = [{ account: 'root@localhost', state: 'ENABLED', zone: 'SYSTEM' }];
  expect(await ask('source', eventSql)).toEqual(asBefore);
  await ask('cluster', "ALTER EVENT shop.tick COMMENT 'changed'");

  await mustSucceed(cutoverArgs('--back'));

  expect(await ask('source', eventSql)).toEqual(asBefore);
  const returned = await ticks('source');
  await expect.poll(() => ticks('source'), patiently).toBeGreaterThan(returned);
  await ask('source', "INSERT INTO shop.items (name) VALUES ('the trigger has a definer')");
  await mustSucceed(cutoverArgs('--finish'));
});

test("the manual's steps return one schema to the source while the cluster is down", async () => {
  await ask('source', 'CREATE DATABASE crm', 'CREATE TABLE crm.leads (id INT PRIMARY KEY)');
  following = await follow('crm', '--until-cutover');
  await mustSucceed(cutoverArgs());
  await ask('cluster', 'INSERT INTO crm.leads VALUES (1)');
  await copyBack('crm.leads');
  await ask('cluster', 'INSERT INTO crm.leads VALUES (2)');
  await expect.poll(() => ask('source', 'TABLE crm.leads'), patiently).toHaveLength(2);
  await cluster.killEverything();
  const manual = readFileSync(new URL('../../docs/operating/move.md', import.meta.url), 'utf8');
  const section =
    manual.split(/^#+ /m).find((text) => text.startsWith('Go back while the cluster is down')) ??
    '';
  const blocks = [...section.matchAll(/```sql\n(.*?);\s+```/gs)].map(([, sql = '']) =>
    sql.split(';'),
  );

  const [applied] = await Array.fromAsync(blocks, (statements) => ask('source', ...statements));

  expect(applied).toEqual([{ is_behind: 0 }]);
  const before = await ticks('source');
  await expect.poll(() => ticks('source'), patiently).toBeGreaterThan(before);
  await source.restart();
  expect(await ask('source', 'INSERT INTO crm.leads VALUES (3)', 'TABLE crm.leads')).toHaveLength(
    3,
  );
  expect(await ask('source', 'SHOW REPLICA STATUS')).toEqual([]);
});
