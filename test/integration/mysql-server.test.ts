import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { keepPassword } from '../../mysql-bridge/server/accounts/account-mark.ts';
import { defaultTuning } from '../../mysql-bridge/server/config/server-config.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { correctBinlogDates } from '../../mysql-bridge/server/disk/binlog-dates.ts';
import type { MySqlExit } from '../../mysql-bridge/server/mysql-server.ts';
import type { MysqldOptions } from '../../mysql-bridge/server/options/mysqld-options.ts';
import { MysqldProcess } from '../../mysql-bridge/server/process/mysqld-process.ts';
import { temporaryDirectory } from '../mysql-bridge/server/fixtures.ts';
import { lowPort } from '../support/low-port.ts';
import { startTestMySql, testAccount, testInstallation } from '../support/mysql-server.ts';
import { kill, pause } from '../support/processes.ts';
import { until } from './source-support.ts';

// The supervisor on a real mysqld. HAZARDS H2, H7, H10, H13, N3.

const clock = new SystemClock();

async function optionsIn(
  directory: string,
  changes: Partial<MysqldOptions> = {},
): Promise<MysqldOptions> {
  return {
    installation: await testInstallation(),
    directory,
    port: await lowPort(),
    adminPort: await lowPort(),
    serverId: 1,
    account: testAccount,
    tuning: { ...defaultTuning, bufferPoolBytes: 32 * 1024 * 1024 },
    startTimeoutMs: 600_000,
    clock,
    logger: silentLogger,
    ...changes,
  };
}

function exitOf(server: MysqldProcess): Promise<MySqlExit> {
  return new Promise((resolve) => server.onExit(resolve));
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

test.each([
  ['dropped', (name: string) => `DROP USER ${name}`],
  ['locked', (name: string) => `ALTER USER ${name} ACCOUNT LOCK`],
  // MySQL 8.4 gives the error of this case for some dropped accounts too.
  [
    'given a missing plugin',
    () =>
      "UPDATE mysql.user SET plugin = 'auth_socket' WHERE User = 'binraft' AND Host = '127.0.0.1'",
  ],
  ['left without privileges', (name: string) => `REVOKE ALL ON *.* FROM ${name}`],
])(
  'an internal account that was %s is restored at the next start, without a transaction',
  async (_what, harm) => {
    await using mysql = await startTestMySql();
    const connection = await mysql.connect();
    await connection.query('SET GLOBAL rpl_semi_sync_source_enabled = OFF');
    await connection.query('SET GLOBAL read_only = OFF');
    await connection.query(harm("'binraft'@'localhost'"));
    const gtids = async (): Promise<unknown> => {
      const [rows] = await (await mysql.connect()).query('SELECT @@GLOBAL.gtid_executed');
      return rows;
    };
    const [before] = await connection.query('SELECT @@GLOBAL.gtid_executed');
    await mysql.server.kill();

    await mysql.server.start();

    expect(await gtids()).toEqual(before);
  },
  120_000,
);

test('a new server has no GTIDs, has the internal account, and keeps its secrets private', async () => {
  await using scratch = await temporaryDirectory();
  const directory = join(scratch.path, 'a folder # with "odd" characters', 'x'.repeat(60));
  await mkdir(directory, { recursive: true });
  const server = new MysqldProcess(await optionsIn(directory));
  try {
    await server.prepare();
    await server.prepare();
    await server.start();

    const connection = await createConnection({ ...testAccount, socketPath: server.socketPath });
    const [rows] = await connection.query(
      'SELECT @@GLOBAL.gtid_executed AS executed, @@GLOBAL.super_read_only AS is_read_only',
    );
    const [logs] = await connection.query('SHOW BINARY LOGS');
    const [users] = await connection.query(
      "SELECT user FROM mysql.user WHERE user NOT LIKE 'mysql.%'",
    );
    const rootPassword = (await readFile(join(directory, 'root.password'), 'utf8')).trim();
    const asRoot = await createConnection({
      user: 'root',
      password: rootPassword,
      socketPath: server.socketPath,
    });
    connection.destroy();
    asRoot.destroy();

    expect(rows).toEqual([{ executed: '', is_read_only: 1 }]);
    expect(logs).toMatchObject([{ Log_name: 'binlog.1000000001' }]);
    expect(users).toHaveLength(3);
    expect((await stat(join(directory, 'root.password'))).mode & 0o777).toBe(0o600);
    expect((await stat(join(directory, 'my.cnf'))).mode & 0o777).toBe(0o600);
    expect((await readdir(directory)).sort()).not.toContain('init.sql');
    expect(await readFile(join(directory, 'my.cnf'), 'utf8')).not.toContain(testAccount.password);
  } finally {
    await server.kill();
    // The directory's path is too long for a socket, so the socket is elsewhere.
    await rm(dirname(server.socketPath), { recursive: true });
  }
});

test('killing a server removes its socket, counts as an intended exit, and allows a restart', async () => {
  await using mysql = await startTestMySql();
  const { server } = mysql;
  const exit = exitOf(server);

  await server.kill();
  await server.kill();

  expect(await exit).toMatchObject({ signal: 'SIGKILL', wanted: true, lastErrors: [] });
  expect(server.state).toBe('stopped');
  expect(server.pid).toBeNull();
  expect(await readdir(join(mysql.directory, 'run'))).toEqual([]);
  await server.start();
  expect(server.state).toBe('running');
});

test('a server that is killed by someone else is reported as unwanted', async () => {
  await using mysql = await startTestMySql();
  const exit = exitOf(mysql.server);

  kill(mysql.server.pid ?? 0, 'SIGKILL');

  expect(await exit).toMatchObject({ signal: 'SIGKILL', wanted: false });
  expect(mysql.server.state).toBe('stopped');
});

test('a crash is reported once and before the exit, and no other end counts as one', async () => {
  await using mysql = await startTestMySql({ isStarted: false });
  const { server } = mysql;
  const reports: string[] = [];
  server.onCrash(() => reports.push('crash'));
  server.onExit(() => reports.push('exit'));
  const ends = [
    { end: () => kill(server.pid ?? 0, 'SIGKILL'), isWatched: false, expected: ['crash', 'exit'] },
    { end: () => kill(server.pid ?? 0, 'SIGKILL'), isWatched: true, expected: ['crash', 'exit'] },
    { end: () => kill(server.pid ?? 0, 'SIGTERM'), isWatched: true, expected: ['exit'] },
    { end: () => server.kill(), isWatched: true, expected: ['exit'] },
  ];

  for (const { end, isWatched, expected } of ends) {
    await server.start();
    server.watchForCrash(isWatched);
    await Promise.all([exitOf(server), end()]);
    expect(reports.splice(0)).toEqual(expected);
  }
});

test('a graceful stop exits with status 0, and a stalled one ends with SIGKILL', async () => {
  await using mysql = await startTestMySql();
  const { server } = mysql;
  const graceful = exitOf(server);
  await server.stop({ deadlineMs: 300_000 });
  expect(await graceful).toMatchObject({ status: 0, wanted: true });

  await server.start();
  const exits: MySqlExit[] = [];
  server.onExit((exit) => exits.push(exit));
  // Pause the server, so that it cannot finish before the deadline.
  await pause(server.pid ?? 0);
  await server.stop({ deadlineMs: 1 });

  expect(exits.at(-1)).toMatchObject({ signal: 'SIGKILL', wanted: true });
});

test('killing a server that is still starting ends the start', async () => {
  await using mysql = await startTestMySql({ isStarted: false });
  const starting = mysql.server.start();
  await until(() => mysql.server.pid !== null);

  await Promise.all([
    mysql.server.kill(),
    expect(starting).rejects.toMatchObject({ code: 'MYSQL_START_FAILED' }),
  ]);

  expect(mysql.server.state).toBe('stopped');
});

test('killing a server that is not spawned yet leaves none behind', async () => {
  await using mysql = await startTestMySql({ isStarted: false });
  const start = mysql.server.start();
  const failed = expect(start).rejects.toMatchObject({ code: 'MYSQL_START_FAILED' });
  const pidAtKill = mysql.server.pid;

  await mysql.server.kill();

  await failed;
  expect(pidAtKill).toBeNull();
  expect(mysql.server.state).toBe('stopped');
  await mysql.server.start();
  expect(mysql.server.state).toBe('running');
});

test('a start on a port in use fails with a specific error, and leaves no process', async () => {
  await using first = await startTestMySql();
  await using second = await startTestMySql({ isStarted: false });
  const options = await optionsIn(second.directory, { port: first.server.port });
  const clashing = new MysqldProcess(options);
  await clashing.prepare();

  await expect(clashing.start()).rejects.toMatchObject({
    code: 'PORT_TAKEN',
    message: expect.stringContaining(String(first.server.port)),
  });
  expect(clashing.state).toBe('stopped');
});

test('a start with an unknown option fails with the message of mysqld', async () => {
  await using mysql = await startTestMySql({ isStarted: false });
  const tuning = { ...defaultTuning, extraOptions: { no_such_option: '1' } };
  const server = new MysqldProcess(await optionsIn(mysql.directory, { tuning }));
  await server.prepare();

  await expect(server.start()).rejects.toMatchObject({
    code: 'MYSQL_START_FAILED',
    message: expect.stringContaining('no_such_option'),
  });
});

test('a server whose settings turn out unsafe is not left running (HAZARDS H13)', async () => {
  await using mysql = await startTestMySql({ isStarted: false });
  const { installation } = mysql;
  // Imitate a MySQL build with another default, or a wrapper that adds an option.
  const mysqldOptions = [...installation.mysqldOptions, '--sync-binlog=0'];
  const options = { installation: { ...installation, mysqldOptions } };
  const server = new MysqldProcess(await optionsIn(mysql.directory, options));
  await server.prepare();

  await expect(server.start()).rejects.toMatchObject({
    code: 'MYSQL_SETTING_UNSAFE',
    message: 'sync_binlog is 0, allowed: 1',
  });
  expect(server.state).toBe('stopped');
});

test('values from SET PERSIST are ignored at the next start (HAZARDS H10)', async () => {
  await using mysql = await startTestMySql();
  const connection = await mysql.connect();
  await connection.query('SET PERSIST_ONLY sync_binlog = 0');
  await mysql.server.kill();

  await mysql.server.start();

  expect(mysql.server.state).toBe('running');
});

test('the file of an applier that was killed as it started is gone at the next start', async () => {
  await using mysql = await startTestMySql();
  await mysql.server.kill();
  await writeFile(join(mysql.directory, 'tmp', 'SQL_LOAD-of-its-uuid'), '');

  await mysql.server.start();

  expect(await readdir(join(mysql.directory, 'tmp'))).not.toContain('SQL_LOAD-of-its-uuid');
});

test('a mysqld left behind by an earlier node process is killed first', async () => {
  await using mysql = await startTestMySql();
  const left = mysql.server.pid ?? 0;
  const exit = exitOf(mysql.server);

  const next = new MysqldProcess(await optionsIn(mysql.directory));
  await next.prepare();

  expect(await exit).toMatchObject({ signal: 'SIGKILL', wanted: false });
  expect(isAlive(left)).toBe(false);
  await next.start();
  await next.kill();
});

test('mysqld dies with the process that started it, and a terminal’s signals do not reach it (HAZARDS H2)', async () => {
  await using mysql = await startTestMySql({ isStarted: false });
  const program = new URL('../support/mysqld-owner.ts', import.meta.url).pathname;
  const args = [program, mysql.directory, String(await lowPort()), String(await lowPort())];
  const owner: ChildProcess = spawn(process.execPath, args, {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [chunk] = owner.stdout === null ? [''] : await once(owner.stdout, 'data');
  const pid = Number(String(chunk));
  const groupOf = async (id: number | undefined): Promise<string | undefined> =>
    /\) \S \d+ (\d+)/.exec(await readFile(`/proc/${id}/stat`, 'utf8'))?.[1];
  expect(isAlive(pid)).toBe(true);
  expect(await groupOf(pid)).not.toBe(await groupOf(owner.pid));

  owner.kill('SIGKILL');

  // Reparented, it may stay a zombie where nobody reaps; its files and locks are free all the same.
  await until(async () => {
    const text = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => ') Z ');
    return /\) [ZX] /.test(text);
  });
});

test('a rebuilt server is empty, and one earlier data directory is kept', async () => {
  await using mysql = await startTestMySql({ isStarted: false });
  await writeFile(join(mysql.directory, 'data', 'trace'), 'old');

  await mysql.server.rebuild();
  await mysql.server.rebuild();
  await mysql.server.start();

  expect(await readdir(mysql.server.dataDirectory)).not.toContain('trace');
  expect(await readdir(mysql.directory)).toContain('data.previous');
  expect(await readdir(mysql.directory)).not.toContain('data.new');
});

test('an interrupted initialisation starts over', async () => {
  await using scratch = await temporaryDirectory();
  await mkdir(join(scratch.path, 'data.new'), { recursive: true });
  await writeFile(join(scratch.path, 'data.new', 'ibdata1'), 'half');
  const server = new MysqldProcess(await optionsIn(scratch.path));

  await server.prepare();

  expect(await readdir(scratch.path)).not.toContain('data.new');
  expect((await stat(join(scratch.path, 'data', 'ibdata1'))).size).toBeGreaterThan(1_000_000);
});

test('only InnoDB tables can be made, by anyone (HAZARDS H7)', async () => {
  await using mysql = await startTestMySql();
  const connection = await mysql.connect();
  await connection.query('SET GLOBAL read_only = OFF; SET sql_log_bin = OFF; CREATE DATABASE d');

  for (const engine of ['MyISAM', 'MEMORY', 'CSV', 'ARCHIVE', 'MRG_MyISAM']) {
    await expect(connection.query(`CREATE TABLE d.t (a INT) ENGINE = ${engine}`)).rejects.toThrow(
      /disabled/,
    );
  }
  await connection.query('CREATE TABLE d.t (a INT) ENGINE = InnoDB');
});

test('a server initialised with another secret is refused, with and without its account file', async () => {
  await using mysql = await startTestMySql();
  const { server, directory } = mysql;
  await server.kill();
  const { port, adminPort } = server;
  const account = { ...mysql.account, password: 'derived from another secret' };
  const changes = { port, adminPort, account, secretFile: '/etc/cluster.secret' };
  const other = new MysqldProcess(await optionsIn(directory, changes));
  await other.prepare();
  const refusal = {
    code: 'MYSQL_ACCESS_DENIED',
    message: expect.stringContaining('/etc/cluster.secret'),
  };
  await expect(other.start()).rejects.toMatchObject(refusal);
  // Version 0.1.0a did not write this file.
  await rm(join(server.dataDirectory, 'binraft-account'));
  await expect(other.start()).rejects.toMatchObject(refusal);
  expect(other.state).toBe('stopped');
  await server.start();
});

test('a server is given the password of a new cluster secret, if it is known to have had another', async () => {
  await using mysql = await startTestMySql();
  const { server, directory } = mysql;
  const before = await mysql.connect();
  await before.query('SET GLOBAL super_read_only = OFF');
  // With a binlog it would wait for an acknowledgement.
  await before.query('SET sql_log_bin = 0');
  await before.query('CREATE DATABASE kept');
  await server.kill();
  await keepPassword(directory, mysql.account.password);
  const { port, adminPort } = server;
  const account = { ...mysql.account, password: 'derived from a new secret' };
  const next = new MysqldProcess(await optionsIn(directory, { port, adminPort, account }));
  await next.prepare();
  await next.start();
  const endpoint = { kind: 'port', port: adminPort } as const;
  const own = new SqlConnection({ ...account, endpoint }, clock);
  expect(await own.query("SHOW DATABASES LIKE 'kept'", { timeoutMs: 60_000 })).toHaveLength(1);
  own.close();
  await next.kill();
});

test('a binlog that is dated in the future stops the purge until its date is corrected', async () => {
  await using mysql = await startTestMySql();
  const connection = await mysql.connect();
  const data = mysql.server.dataDirectory;
  const rotate = async (): Promise<string[]> => {
    await connection.query('FLUSH BINARY LOGS');
    const [rows] = await connection.query<RowDataPacket[]>('SHOW BINARY LOGS');
    return rows.map((row) => row['Log_name']);
  };
  await connection.query('SET GLOBAL binlog_expire_logs_seconds = 3600');
  await rotate();
  const [first = '', ...others] = await rotate();
  const [future, past] = [new Date(Date.now() + 86_400_000), new Date(Date.now() - 86_400_000)];
  await utimes(join(data, first), future, future);
  for (const name of others) await utimes(join(data, name), past, past);
  expect(await rotate()).toEqual(expect.arrayContaining([first, ...others]));

  await correctBinlogDates(data, Date.now() - 7_200_000);

  expect((await rotate()).filter((name) => [first, ...others].includes(name))).toEqual([]);
});
