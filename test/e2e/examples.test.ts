import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { type Ended, runCommand } from '../support/run-command.ts';
import { strikeLeader } from '../support/strike-leader.ts';

// Exactly once by an idempotency key: the command, the procedure, and the example that uses them.

const basePort = basePortOf('examples');
const orders = 150;
const example = fileURLToPath(new URL('../../examples/orders.ts', import.meta.url));
const schema = 'Köln `shop`';
let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort, isPatient: true });
  await using app = await connectApp(cluster, basePort + 101);
  await app.query('CREATE DATABASE ??; CREATE TABLE ??.work (n INT PRIMARY KEY)', [schema, schema]);
});

afterAll(() => cluster?.[Symbol.asyncDispose]());

function install(...args: readonly string[]): Promise<Ended> {
  return runCommand(['install-once', ...args, '--admin', String(basePort + 105)]);
}

async function connect(): ReturnType<typeof connectApp> {
  const session = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await session.query('USE ??', [schema]);
  return session;
}

async function valuesOf(session: Pick<Connection, 'query'>, sql: string): Promise<unknown[]> {
  const [rows] = await session.query<RowDataPacket[]>(sql);
  return rows.flatMap((row) => Object.values(row));
}

test("the installation can be repeated, keeps its setting, and spares others' objects", async () => {
  await using app = await connect();
  await app.query('CREATE PROCEDURE once_forget() SELECT 1');
  expect(await install(schema)).toEqual({
    status: 1,
    output: expect.stringContaining("has a procedure once_forget that is not binraft's"),
  });
  expect(await valuesOf(app, 'SHOW TABLES')).toEqual(['work']);
  await app.query('DROP PROCEDURE once_forget');

  const first = await install(schema, '--keep-days', '90');
  const second = await install(schema);

  expect(first.output.match(/ created/g), first.output).toHaveLength(5);
  expect(second.output.match(/ unchanged/g)).toHaveLength(5);
  expect(second).toEqual({ status: 0, output: expect.stringContaining('deleted after 90 days') });
  expect(await valuesOf(app, 'SELECT id FROM once_keys')).toEqual([]);
});

test('a key counts only with its commit, and after an error no work can be done', async () => {
  await using app = await connect();
  await using other = await connect();
  const refuses = async (key: string | null, errno: number): Promise<void> => {
    await app.query('START TRANSACTION; INSERT INTO work VALUES (2)');
    await expect(app.query('CALL once(?)', [key])).rejects.toMatchObject({ errno });
    await expect(app.query('INSERT INTO work VALUES (3)')).rejects.toMatchObject({ errno: 1792 });
    await app.query('COMMIT');
  };

  await expect(app.query("CALL once('a')")).rejects.toMatchObject({ errno: 31002 });
  await app.query("START TRANSACTION; CALL once('a'); ROLLBACK");
  await other.query("START TRANSACTION; CALL once('a'); INSERT INTO work VALUES (1)");
  await app.query('SET innodb_lock_wait_timeout = 1');
  await refuses('a', 1205);
  await other.query('COMMIT');
  await refuses('a', 31001);
  for (const key of [null, '', 'x'.repeat(129)]) await refuses(key, 31003);
  await app.query("SET autocommit = 0; CALL once('A'); CALL once('a '); COMMIT");

  expect(await valuesOf(app, 'SELECT n FROM work')).toEqual([1]);
});

test.each([
  ['0.6.0', 'SET cutoff = UTC_TIMESTAMP(3) - INTERVAL days DAY'],
  ['0.7.0', 'SELECT MAX(used_at) + INTERVAL 2 HOUR - INTERVAL days DAY INTO cutoff FROM once_keys'],
])(
  'a clock that has jumped ahead forgets no key after an upgrade from %s, which keeps grants',
  async (_, cutoff) => {
    await using app = await connect();
    await app.query(`DROP PROCEDURE once_forget; DROP TABLE once_periods; DELETE FROM once_keys;
    START TRANSACTION; CALL once('recent'); COMMIT`);
    await app.query(`CREATE PROCEDURE once_forget(days INT) COMMENT 'binraft: of an earlier version' BEGIN
    DECLARE cutoff DATETIME(3);
    ${cutoff};
    DELETE FROM once_keys WHERE used_at < cutoff;
  END`);
    const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
    const { readWrite: port } = (await cluster.leader()).ports;
    const login = { host: '127.0.0.1', port, user: 'administrator', password, database: schema };
    await using administrator = await createConnection({ ...login, multipleStatements: true });
    await administrator.query(`CREATE USER IF NOT EXISTS 'jörg\`'@'10.%'; CREATE ROLE IF NOT EXISTS cleaner;
    GRANT EXECUTE ON PROCEDURE once TO cleaner; GRANT EXECUTE ON PROCEDURE once_forget TO cleaner;
    GRANT ALL ON PROCEDURE once_forget TO 'jörg\`'@'10.%' WITH GRANT OPTION`);
    const grants = 'SELECT User, Host, Routine_name, Proc_priv FROM mysql.procs_priv ORDER BY 1, 3';
    const granted = await valuesOf(administrator, grants);
    expect((await install(schema)).output).toMatch(/once_forget +replaced/);
    expect(await valuesOf(administrator, grants)).toEqual(granted);

    await app.query('SET timestamp = UNIX_TIMESTAMP() + 40 * 86400');
    await app.query("START TRANSACTION; CALL once('misdated'); COMMIT; CALL once_forget(30)");

    expect(await valuesOf(app, 'SHOW WARNINGS')).toContainEqual(
      expect.stringContaining('are kept'),
    );
    expect(await valuesOf(app, 'SELECT COUNT(*) FROM once_keys')).toEqual([2]);
  },
);

test('the example places every order once while the leader is killed', async () => {
  const args = [example, cluster.directory, String(orders), String(basePort + 101)];
  const ended = promisify(execFile)(process.execPath, args);
  // A failure is reported below, where this promise is awaited.
  ended.catch(() => undefined);
  await eventually(async () => Number((await placed())[0]) > 20 || null, 'orders come in');
  await strikeLeader(cluster, 'both');
  const { stdout } = await ended;

  expect(stdout).toContain(`The table has ${orders}.`);
  expect(await eventually(placed, 'the orders can be counted')).toEqual([orders, orders]);
});

async function placed(): Promise<unknown[]> {
  await using session = await connect();
  return await valuesOf(session, 'SELECT COUNT(*), COUNT(DISTINCT item) FROM example.orders');
}
