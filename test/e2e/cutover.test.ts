import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { anyTls } from '../support/cluster-settings.ts';
import { eventually } from '../support/eventually.ts';
import { type Ended, runCommand } from '../support/run-command.ts';
import { sourcePassword, startSource } from '../support/source-server.ts';
import type { StockMySql } from '../support/stock-mysql.ts';
import { tableContents } from '../support/table-contents.ts';

// One move from MySQL 8.0 and back, which is refused, timed out and killed wherever that can
// happen.

type Side = 'source' | 'cluster';

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));
const killAtStep = new URL('../support/kill-at-step.ts', import.meta.url);
const stop = new AbortController();
const acknowledged: number[] = [];
let source: StockMySql;
let cluster: BinraftCluster;
let following: ReturnType<typeof start>;

beforeAll(async () => {
  [source, cluster] = await Promise.all([
    startSource({ series: '8.0' }),
    BinraftCluster.start({
      basePort: basePortOf('cutover'),
      isPatient: true,
      hasProductionOptions: true,
    }),
  ]);
  writeFileSync(join(cluster.directory, 'source.password'), sourcePassword);
  await ask(
    'cluster',
    'CREATE DATABASE other',
    'CREATE TABLE other.log (id INT PRIMARY KEY, n INT)',
    'INSERT INTO other.log VALUES (1, 0)',
  );
  await ask(
    'source',
    'CREATE DATABASE shop',
    'CREATE TABLE shop.orders (id INT AUTO_INCREMENT PRIMARY KEY)',
    'CREATE TABLE shop.parent (id INT AUTO_INCREMENT PRIMARY KEY, note LONGTEXT, f FLOAT NOT NULL DEFAULT 1234567)',
    'CREATE TABLE shop.child (id INT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES shop.parent (id) ON DELETE CASCADE ON UPDATE CASCADE)',
    'INSERT INTO shop.parent (id) VALUES (1), (2), (3)',
    'INSERT INTO shop.child VALUES (1, 1), (2, 2), (3, 3)',
    `CREATE USER clerk IDENTIFIED BY '${sourcePassword}'`,
    'GRANT ALL ON shop.* TO clerk',
    'SET NAMES latin1',
    'CREATE DEFINER = clerk EVENT shop.tidy ON SCHEDULE EVERY 1 DAY DO DO 0',
  );
});

afterAll(async () => {
  stop.abort();
  await source?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
});

async function connect(side: Side, user?: string): Promise<Connection> {
  if (side === 'source')
    return await source.connect(user ? { user, password: sourcePassword } : undefined);
  const password = user
    ? sourcePassword
    : readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  const connection = await createConnection({
    ...anyTls,
    host: '127.0.0.1',
    port: cluster.node('n2').readWritePort,
    user: user ?? 'administrator',
    password,
  });
  connection.on('error', () => undefined);
  return connection;
}

/** Returns the rows of the last statement. */
async function ask(side: Side, ...statements: readonly string[]): Promise<RowDataPacket[]> {
  const connection = await connect(side);
  try {
    const results = await Array.fromAsync(statements, (sql) =>
      connection.query<RowDataPacket[]>(sql),
    );
    return results.at(-1)?.[0] ?? [];
  } finally {
    connection.destroy();
  }
}

/** Writes as the application on both sides, and returns those that have accepted it. */
async function writableSides(): Promise<readonly Side[]> {
  const sides: Side[] = [];
  for (const side of ['source', 'cluster'] as const) {
    let connection: Connection | undefined;
    try {
      connection = await connect(side, 'clerk');
      await connection.query(`INSERT INTO shop.orders VALUES (${acknowledged.length + 1})`);
      acknowledged.push(acknowledged.length + 1);
      sides.push(side);
    } catch (thrown) {
      expect(String(thrown)).toMatch(/read.only|is locked/);
    }
    connection?.destroy();
  }
  return sides;
}

function withLogins(args: readonly string[]): readonly string[] {
  const admin = `127.0.0.1:${cluster.node('n2').adminPort}`;
  return [
    ...args,
    '--admin',
    admin,
    '--from-password-file',
    join(cluster.directory, 'source.password'),
  ];
}

function cutover(...args: readonly string[]): Promise<Ended> {
  return runCommand(withLogins(['cutover', ...args]));
}

function start(args: readonly string[], fatalStep = 'no step') {
  const preload = `${killAtStep}?${encodeURIComponent(fatalStep)}`;
  const child = spawn(process.execPath, ['--import', preload, main, ...withLogins(args)], {
    signal: stop.signal,
  });
  child.on('error', () => undefined);
  const ended = new Promise((resolve) =>
    child.once('close', (status, signal) => resolve(status ?? signal)),
  );
  const run = { child, ended, output: '' };
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => {
      run.output += chunk;
    });
  return run;
}

function importArgs(): readonly string[] {
  return ['import', `mover@127.0.0.1:${source.port}`, '--follow'];
}

async function untilSaid(run: typeof following, text: string): Promise<void> {
  await eventually(() => {
    expect(run.child.exitCode, run.output).toBeNull();
    return Promise.resolve(run.output.includes(text) || null);
  }, `the command prints "${text}"`);
}

async function follow(fatalStep?: string, ...flags: readonly string[]): Promise<void> {
  following?.child.kill('SIGKILL');
  await following?.ended;
  following = start([...importArgs(), ...flags], fatalStep);
  await untilSaid(following, 'follows within seconds');
}

async function killCutoverAt(step: string): Promise<void> {
  await follow(step);
  expect(await writableSides()).toEqual(['source']);
  const command = start(['cutover', '--reuse-comparison']);
  expect(await Promise.race([following.ended, command.ended]), command.output).toBe('SIGKILL');
  command.child.kill('SIGKILL');
}

async function killAt(step: string, ...args: readonly string[]): Promise<void> {
  const command = start(['cutover', ...args], step);
  expect(await command.ended, command.output).toBe('SIGKILL');
}

function statusSays(pattern: RegExp): Promise<string> {
  return eventually(async () => {
    const { output } = await runCommand([
      'status',
      '--admin',
      String(cluster.node('n2').adminPort),
    ]);
    return pattern.test(output.replaceAll(/\s+/g, ' ')) ? output : null;
  }, `the status says ${pattern}`);
}

/** The file of the authority that MySQL has generated for itself. */
async function sourceAuthority(): Promise<string> {
  const [server] = await ask('source', 'SELECT @@datadir AS directory');
  return join(server?.['directory'], 'ca.pem');
}

const eventsSql = 'SELECT definer AS account, status AS state FROM information_schema.events';

test('the check says whether the fence and the way back will work', async () => {
  const { output } = await runCommand(withLogins([...importArgs(), '--check']));
  expect(output).toContain('every client uses TLS');
  expect(output).not.toContain('require_secure_transport: OFF');
  expect(output).toMatch(/Fence: +super_read_only.*\nWay back: the source will replicate/);
  const managed = await runCommand(
    withLogins(['import', `managed@127.0.0.1:${source.port}`, '--follow', '--check']),
  );
  expect(managed.output).toMatch(/Fence: +none, because the account needs .*Way back: none/s);
  expect((await cutover()).output).toContain('CUTOVER_REFUSED: no move is in progress');
});

test('an object that cannot be imported refuses the cutover, unless the import has --force', async () => {
  await follow();
  await ask('source', 'CREATE TABLE shop.sink (n INT) ENGINE = BLACKHOLE');
  await untilSaid(following, 'Warning: table shop.sink is not imported');
  expect((await cutover('--no-way-back')).output).toMatch(/shop.sink.*CUTOVER_REFUSED.*--force/s);
  await follow(undefined, '--force');
  expect(await cutover('--no-way-back', '--dry-run')).toMatchObject({ status: 0 });
  following.child.kill('SIGKILL');
  await following.ended;
  await ask('source', 'DROP TABLE shop.sink');
  await ask('cluster', 'DELETE FROM binraft_import.followed');
});

test('a dry run changes nothing, and names the accounts that have changed since the copy', async () => {
  await follow();
  await ask('source', 'CREATE USER latecomer', 'ALTER USER managed ACCOUNT LOCK');
  const { status, output } = await cutover('--dry-run');
  expect(output).toMatch(/managed@%: locked at the source since the copy, so it stays locked/);
  expect(output).toMatch(/3 of 3 tables.*latecomer@%: created.*The cutover can begin/s);
  expect(status).toBe(0);
  expect(await writableSides()).toEqual(['source']);
  await statusSays(/phase "following".* s behind the source/);
});

test('a cutover is not made with less protection than it asks for, or for an application', async () => {
  const sourceCa = await sourceAuthority();
  await follow();
  expect((await cutover('--ssl-ca', sourceCa)).output).toMatch(/CUTOVER_REFUSED.*--ssl-ca/s);
  await follow(undefined, '--ssl-ca', sourceCa);
  const { output } = await cutover('--way-back-ssl-ca', sourceCa);
  expect(output).toMatch(/--ssl-mode=VERIFY_CA.*CUTOVER_UNDONE.*cannot connect.*SSL/s);
  expect(await writableSides()).toEqual(['source']);

  await ask('cluster', 'CREATE ROLE dba', 'GRANT CREATE USER ON *.* TO dba');
  const asApp = [
    '--dry-run',
    '--user=app',
    `--password-file=${join(cluster.directory, 'app.password')}`,
  ];
  expect((await cutover(...asApp)).output).toContain('CUTOVER_REFUSED: this account may not');
  await ask('cluster', 'GRANT dba TO app');
  expect(await cutover(...asApp)).toMatchObject({ status: 0 });
  await ask('cluster', 'DROP ROLE dba');
  await follow();
});

test('a difference refuses the cutover, also if it arises after the last comparison', async () => {
  await ask('source', 'ALTER TABLE shop.child COMMENT "followed"');
  expect(await cutover('--dry-run')).toMatchObject({ status: 0 });
  expect(following.output).not.toContain('Warning');
  await ask('cluster', 'INSERT INTO shop.child VALUES (9, NULL)');
  await untilSaid(following, 'Warning: another session has written to shop');
  expect((await cutover('--reuse-comparison')).output).toMatch(
    /table shop.child.*CUTOVER_REFUSED/s,
  );
  await ask('cluster', 'DELETE FROM shop.child WHERE id = 9');
});

test("a failover of the cluster does not count as another session's write", async () => {
  expect(await cutover('--dry-run')).toMatchObject({ status: 0 });
  await cluster.transfer(null);
  await cluster.settled();
  // Only a new comparison would find this row.
  await ask('source', 'SET sql_log_bin = 0', 'INSERT INTO shop.child VALUES (8, NULL)');
  const { status, output } = await cutover('--dry-run', '--reuse-comparison');
  await ask('source', 'SET sql_log_bin = 0', 'DELETE FROM shop.child WHERE id = 8');
  expect(status, output).toBe(0);
});

test('a cutover whose fence waits for a lock is undone after its timeout', async () => {
  const holder = await connect('source');
  expect(await cutover('--dry-run')).toMatchObject({ status: 0 });
  await holder.query('LOCK TABLES shop.child WRITE');
  const { output } = await cutover('--reuse-comparison', '--timeout', '10');
  holder.destroy();
  expect(output).toContain('CUTOVER_UNDONE');
  expect(await writableSides()).toEqual(['source']);
});

test.each([
  { step: 'recording the phase "fencing"', writable: ['source'] },
  { step: 'preparing the way back', writable: ['source'] },
  { step: 'stopping writes at the source', writable: ['source'] },
  { step: 'applying the last changes', writable: [] },
  { step: 'raising AUTO_INCREMENT', writable: [] },
  { step: 'checking for other writers', writable: [] },
  { step: 'checking that no account', writable: [] },
  { step: 'starting the way back', writable: [] },
  { step: 'recording the phase "opening"', writable: [] },
])(
  'an import that is killed before $step leaves the cluster closed',
  async ({ step, writable }) => {
    await killCutoverAt(step);
    expect(await writableSides()).toEqual(writable);
  },
);

test('the fence survives a restart of the source, and the undo survives a kill at each step', async () => {
  await source.restart();
  for (const step of ['recording the phase "undoing"', 'opening the source']) {
    await killAt(step);
    expect(await writableSides()).toEqual([]);
  }
  for (const step of [
    'ending replication',
    'dropping the accounts',
    'recording the phase "following"',
  ]) {
    await killAt(step);
    expect(await writableSides()).toEqual(['source']);
  }
  expect(await cutover('--back')).toMatchObject({ status: 0 });
  await source.restart();
  expect(await writableSides()).toEqual(['source']);
  expect(await ask('source', 'SHOW REPLICA STATUS')).toEqual([]);
});

test('a cutover that is killed after its decision is completed, with counters and events', async () => {
  await ask('source', 'BEGIN', 'INSERT INTO shop.parent (id) VALUES (70)', 'ROLLBACK');
  await killCutoverAt('opening the cluster');
  expect(await writableSides()).toEqual([]);
  await killAt('recording the phase "switched"');
  expect(await writableSides()).toEqual(['cluster']);
  expect(await runCommand(withLogins(importArgs()))).toMatchObject({ status: 0 });
  expect(await cutover()).toMatchObject({ status: 0 });
  expect(
    await ask(
      'cluster',
      'INSERT INTO shop.parent () VALUES ()',
      'SELECT id, f * 1e0 AS f FROM shop.parent WHERE id = LAST_INSERT_ID()',
    ),
  ).toEqual([{ id: 71, f: 1234567 }]);
  expect(await ask('cluster', eventsSql)).toEqual([{ account: 'clerk@%', state: 'ENABLED' }]);
  expect(
    await ask('cluster', 'SELECT collation_connection AS name FROM information_schema.events'),
  ).toEqual([{ name: 'latin1_swedish_ci' }]);
});

test('the way back carries only the moved schemas, also after a restart of the source', async () => {
  await source.restart();
  await ask(
    'cluster',
    "CREATE USER newcomer IDENTIFIED BY 'A newcomer, no. 1'",
    'GRANT SELECT ON shop.orders TO newcomer',
    'USE shop',
    'CREATE TABLE other.selected SELECT id FROM parent',
    'ALTER TABLE other.log ADD note LONGTEXT',
    "UPDATE parent, other.log SET parent.note = REPEAT('p', 3e6), log.note = REPEAT('l', 3e6) WHERE parent.id = 3",
    'UPDATE other.log STRAIGHT_JOIN child SET n = 1, parent = NULL WHERE child.id = 3',
    'UPDATE parent SET id = 20 WHERE id = 2',
    "REPLACE INTO parent (id, note) VALUES (1, 'replaced')",
    'ALTER TABLE child ADD more INT DEFAULT 4',
    'CREATE DATABASE `später`',
    'CREATE TABLE `später`.selected SELECT id FROM parent',
    'ALTER DEFINER = clerk EVENT tidy ON SCHEDULE EVERY 2 DAY ENABLE',
  );
  expect((await cutover('--back', '--dry-run')).output).toMatch(
    /4 of 4 tables.*The way back works/s,
  );
  expect(await ask('source', "SELECT 1 FROM mysql.user WHERE User = 'newcomer'")).toEqual([]);
});

test('the way back continues at another node when the leader that it reads from is lost', async () => {
  const portOfChannel = async () =>
    (await ask('source', 'SHOW REPLICA STATUS'))[0]?.['Source_Port'];
  const port = await portOfChannel();
  const { id = '' } = cluster.nodes.find(({ binlogPort }) => binlogPort === port) ?? {};
  if ((await cluster.leader()).node !== id) await cluster.transfer(id);
  await cluster.whileDown(id, async () => {
    await eventually(
      async () => (await portOfChannel()) !== port || null,
      'the channel has changed its source',
    );
  });
  await cluster.settled();
  expect(await writableSides()).toEqual(['cluster']);
  await eventually(
    async () =>
      (await ask('source', 'SELECT 1 FROM shop.orders')).length === acknowledged.length || null,
    'the source has the write',
  );
  await statusSays(/phase "switched".*\(0 transactions\) behind the cluster/);
});

test('the status reports a writable source, and --back refuses one that differs', async () => {
  const unlogged = (sql: string) =>
    ask(
      'source',
      'SET GLOBAL super_read_only = OFF',
      'SET sql_log_bin = 0',
      sql,
      'SET GLOBAL super_read_only = ON',
    );
  await ask('source', 'SET GLOBAL super_read_only = OFF');
  await statusSays(/the way back .* it is writable/);
  await unlogged('INSERT INTO shop.child (id) VALUES (9)');
  expect((await cutover('--back')).output).toMatch(/table shop.child.*CUTOVER_REFUSED/s);
  await unlogged('DELETE FROM shop.child WHERE id = 9');
});

test('--back is undone after its timeout if a transaction in the cluster stays open', async () => {
  const holder = await connect('cluster');
  for (const sql of ['BEGIN', 'INSERT INTO shop.child (id) VALUES (10)']) await holder.query(sql);
  expect((await cutover('--back', '--force', '--timeout', '10')).output).toContain(
    'CUTOVER_UNDONE',
  );
  await holder.query('COMMIT');
  holder.destroy();
  expect(await writableSides()).toEqual(['cluster']);
});

test.each([
  { step: 'recording the phase "going-back"', writable: ['cluster'] },
  { step: 'stopping writes in the cluster', writable: ['cluster'] },
  { step: 'waiting until the source', writable: [] },
  { step: 'recording the phase "returning"', writable: [] },
  { step: 'ending replication', writable: [] },
  { step: 'opening the source', writable: [] },
  { step: 'dropping the accounts', writable: ['source'] },
  { step: 'recording the phase "returned"', writable: ['source'] },
])(
  '--back that is killed before $step leaves at most one side writable',
  async ({ step, writable }) => {
    await killAt(step, '--back', '--force');
    expect(await writableSides()).toEqual(writable);
  },
);

test('after --back the source has every acknowledged write, and no account can write to the copy', async () => {
  expect(await cutover('--back')).toMatchObject({ status: 0 });
  expect(
    (await ask('source', 'SELECT id FROM shop.orders ORDER BY id')).map(({ id }) => id),
  ).toEqual(acknowledged);
  const [old, copy] = await Array.fromAsync(['source', 'cluster'] as const, async (side) => {
    const connection = await connect(side);
    return await tableContents(connection, ['shop', 'später']).finally(() => connection.destroy());
  });
  expect(old).toEqual({ ...copy, 'shop.orders': old?.['shop.orders'] });
  expect(await ask('source', eventsSql)).toEqual([{ account: 'clerk@%', state: 'ENABLED' }]);
  await expect(ask('cluster', 'DELETE FROM shop.child')).rejects.toThrow(/read only/);
});

test('the same source moves again, and --finish leaves it read-only and without a channel', async () => {
  const { output } = await cutover('--finish');
  await ask('cluster', ...(output.match(/(?:ALTER SCHEMA|DROP) .*;/g) ?? []));
  await follow(undefined, '--ssl-ca', await sourceAuthority());
  const verified = [
    '--way-back-ssl-mode=VERIFY_IDENTITY',
    `--way-back-ssl-ca=${join(cluster.directory, 'ca.pem')}`,
  ];
  expect((await cutover(...verified)).output).toMatch(/Writes were paused for [\d.]+ s/);
  expect(await ask('source', 'SHOW REPLICA STATUS')).toMatchObject([
    { Source_SSL_Verify_Server_Cert: 'Yes' },
  ]);
  await statusSays(/phase "switched".*behind the cluster/);
  expect((await cutover('--back', '--dry-run')).output).toContain('--ssl-mode=VERIFY_CA');
  expect(await following.ended, following.output).toBe(0);
  for (const step of [
    'ending replication',
    'dropping the accounts',
    'recording the phase "finished"',
  ])
    await killAt(step, '--finish');
  expect(await cutover('--finish')).toMatchObject({ status: 0 });
  expect(await writableSides()).toEqual(['cluster']);
  expect(await ask('source', 'SHOW REPLICA STATUS')).toEqual([]);
  expect(await ask('cluster', "SHOW DATABASES LIKE 'binraft%'")).toEqual([]);
});
