import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { runProgram } from '../../mysql-bridge/server/process/run-program.ts';
import { startTestMySql, testAccount } from '../support/mysql-server.ts';
import { pause } from '../support/processes.ts';
import { until } from './source-support.ts';

// Deadlines that follow the progress of a real mysqld.

const clock = new SystemClock();

test('a shutdown that takes longer than its deadline finishes while it makes progress', async () => {
  await using mysql = await startTestMySql();
  const { server } = mysql;
  const connection = await mysql.connect();
  await connection.query(`SET GLOBAL read_only = OFF; SET sql_log_bin = 0; CREATE DATABASE d;
    CREATE TABLE d.t (id INT AUTO_INCREMENT PRIMARY KEY, a CHAR(200)); BEGIN;
    INSERT INTO d.t (a) VALUES ('x'); ${'INSERT INTO d.t (a) SELECT a FROM d.t;'.repeat(20)}`);
  const exit = new Promise((resolve) => server.onExit(resolve));
  const pid = server.pid ?? 0;
  const deadlineMs = 15_000;

  // The rollback of the transaction is the work. Pauses stretch it, as a slow disk would.
  const begunMs = performance.now();
  const stopped = server.stop({ deadlineMs });
  while (performance.now() - begunMs < deadlineMs + 2000) {
    const written = server.activity?.writtenBytes ?? 0;
    await until(() => (server.activity?.writtenBytes ?? 0) > written + 1024 * 1024);
    await pause(pid);
    await until(() => (server.activity?.stalledSeconds ?? 0) >= 8);
    process.kill(pid, 'SIGCONT');
  }
  expect(server.activity?.phase).toBe('stopping');
  await stopped;

  expect(await exit).toMatchObject({ status: 0, signal: null });
});

test('a shutdown is not awaited once the data directory has been deleted', async () => {
  await using mysql = await startTestMySql();
  const { server } = mysql;
  const exit = new Promise((resolve) => server.onExit(resolve));
  // Otherwise the server might crash by itself when it misses its files.
  await pause(server.pid ?? 0);

  const stopped = server.stop({ deadlineMs: 3_600_000 });
  rmSync(server.dataDirectory, { recursive: true });
  await stopped;

  expect(await exit).toMatchObject({ signal: 'SIGKILL' });
});

test('a start after a kill is a recovery, and a start after a shutdown is not', async () => {
  await using mysql = await startTestMySql();
  const { server } = mysql;
  const phases: (string | undefined)[] = [];
  for (const end of [() => server.kill(), () => server.stop({ deadlineMs: 300_000 })]) {
    await end();
    const started = server.start();
    while (server.pid === null) await new Promise(setImmediate);
    phases.push(server.activity?.phase);
    await started;
    phases.push(server.activity?.phase);
  }
  expect(phases).toEqual(['recovering', 'running', 'starting', 'running']);
});

test('a statement outlasts its deadline while there is progress, and not without', async () => {
  await using mysql = await startTestMySql();
  const endpoint = { kind: 'socket', path: mysql.server.socketPath } as const;
  const connection = new SqlConnection({ ...testAccount, endpoint }, clock);
  await connection.open({ timeoutMs: 60_000 });

  const steady = { timeoutMs: 200, progress: () => clock.monotonicMs() };
  expect(await connection.query('SELECT SLEEP(1) AS late', steady)).toHaveLength(1);
  const idle = { timeoutMs: 2000, progress: () => mysql.server.progress };
  await expect(connection.query('DO SLEEP(3600)', idle)).rejects.toMatchObject({
    code: 'MYSQL_STATEMENT_TIMEOUT',
  });
  connection.close();
});

test('a program that makes no progress is killed', async () => {
  const result = await runProgram(['sleep', '3600'], { timeoutMs: 1000, progressClock: clock });
  expect(result.failure).toBe('ended by SIGKILL');
});
