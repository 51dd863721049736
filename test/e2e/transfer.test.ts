import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { anyTls } from '../support/cluster-settings.ts';
import { eventually } from '../support/eventually.ts';
import { kill } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed } from '../support/run-command.ts';
import { verify } from '../support/verify.ts';
import { Workload } from '../support/workload.ts';
import { answersTo, sessionStateCases, sessionStateSchema } from './session-states.ts';

let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({
    basePort: basePortOf('transfer'),
    isPatient: true,
    hasProductionOptions: true,
  });
  await using session = await connectApp(cluster, cluster.nodes[0]?.readWritePort ?? 0);
  await session.query('CREATE DATABASE moves');
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

test('a planned transfer under load loses nothing and restarts no server', async () => {
  await using session = await connectApp(cluster, cluster.nodes[0]?.readWritePort ?? 0);
  await session.query(
    'CREATE TABLE moves.writes (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))',
  );
  const pidsBefore = (await cluster.settled()).map((status) => status.mysql.pid);
  await using workload = new Workload({
    requiresTls: true,
    ports: cluster.nodes.map((node) => node.readWritePort),
    user: 'app',
    password: cluster.appPassword,
    writers: 8,
    table: 'moves.writes',
  });

  const leaders: string[] = [(await cluster.leader()).node];
  for (let round = 0; round < 4; round += 1) {
    await workload.progress(100);
    const target = cluster.nodes.find((node) => node.id !== leaders.at(-1))?.id ?? null;
    const report = await cluster.transfer(target);
    expect(report).toMatchObject({ outcome: 'handed-over', to: target });
    await workload.progress(100);
    leaders.push((await cluster.leader()).node);
    expect(leaders.at(-1)).toBe(target);
  }
  const history = await workload.stop();

  const verdict = await verify(cluster, 'moves.writes', [history]);
  expect(verdict.violations).toEqual([]);
  const notMoved = cluster.nodes
    .flatMap(({ id }) => cluster.logOf(id).map((event) => JSON.stringify(event)))
    .filter((line) => line.includes('session-not-moved'));
  const reasons = [...history.errors.keys(), ...notMoved].join('\n');
  expect(verdict, reasons).toMatchObject({ failed: 0, unknown: 0 });
  expect((await cluster.settled()).map((status) => status.mysql.pid)).toEqual(pidsBefore);
});

test('a transfer is abandoned if a transaction stays open past the deadline, and names the blocking session', async () => {
  const leader = await cluster.leader();
  await using session = await connectApp(cluster, leader.ports.readWrite);
  await session.query('CREATE TABLE moves.held (id INT PRIMARY KEY)');
  await session.query('BEGIN');
  await session.query('INSERT INTO moves.held VALUES (1)');

  const report = await cluster.transfer(null);
  await session.query('COMMIT');

  expect(report).toMatchObject({ outcome: 'aborted', reason: expect.stringContaining('app@') });
  await expect(session.query('SELECT id FROM moves.held')).resolves.toMatchObject([
    [{ id: 1 }],
    {},
  ]);
  expect((await cluster.leader()).node).toBe(leader.node);
});

async function switchOver(): Promise<void> {
  expect(await cluster.transfer(null)).toMatchObject({ outcome: 'handed-over' });
}

async function rowOf(session: Connection, sql: string): Promise<RowDataPacket | undefined> {
  const [[row]] = await session.query<RowDataPacket[]>(sql);
  return row;
}

/** One session at each node. */
async function connectAll(stack: AsyncDisposableStack): Promise<Connection[]> {
  const sessions = cluster.nodes.map(({ readWritePort }) => connectApp(cluster, readWritePort));
  return (await Promise.all(sessions)).map((session) => stack.use(session));
}

const stateSql = `SELECT DATABASE(), CURRENT_USER(), LAST_INSERT_ID(), @@time_zone, @@sql_mode,
  @@character_set_client, @@character_set_results, @@collation_connection, @@transaction_isolation,
  @@foreign_key_checks, @@long_query_time, @@optimizer_switch, @@sql_select_limit, @id, @nothing,
  HEX(@bytes), HEX(@latin), COLLATION(@latin), JSON_ARRAY(@negative, @huge, @exact, @whole, @rough),
  @exact * 1, @whole / 7, @huge - 1`;

test('sessions at every node keep their schema, variables and prepared statements', async () => {
  await using stack = new AsyncDisposableStack();
  const sessions = await connectAll(stack);
  await sessions[0]?.query('CREATE TABLE moves.kept (id INT AUTO_INCREMENT PRIMARY KEY, n INT)');
  const before = [];
  for (const session of sessions) {
    await session.query(`USE moves; SET NAMES latin1 COLLATE latin1_bin;
      SET time_zone = '+05:30', sql_mode = 'ANSI_QUOTES', foreign_key_checks = 0,
        transaction_isolation = 'READ-COMMITTED', long_query_time = 1.5, sql_select_limit = 7,
        optimizer_switch = 'index_merge=off';
      SET @id = UUID(), @nothing = NULL, @bytes = x'00ff27', @latin = _latin1 x'e4', @negative = -5,
        @huge = 18446744073709551615, @exact = 1.50, @whole = CAST(3 AS DECIMAL), @rough = 1e0 / 3`);
    await session.execute('SELECT ? AS closed', [1]);
    await session.execute('INSERT INTO kept (n) VALUES (?)', [1]);
    session.unprepare('SELECT ? AS closed');
    before.push(await rowOf(session, stateSql));
  }

  for (const round of [1, 2]) {
    await switchOver();
    for (const [position, session] of sessions.entries()) {
      expect(await rowOf(session, stateSql)).toEqual(before[position]);
      // A new statement must not get the id of an old one.
      const [fresh] = await session.execute(`SELECT ? + ${round} AS sum`, [10]);
      expect(fresh).toEqual([{ sum: 10 + round }]);
      await session.execute('INSERT INTO kept (n) VALUES (?)', [1]);
      before[position] = await rowOf(session, stateSql);
    }
  }
  const counts = await Promise.all(
    sessions.map((each) => rowOf(each, 'SELECT COUNT(*) n FROM kept')),
  );
  expect(counts).toEqual([{ n: 9 }, { n: 9 }, { n: 9 }]);
});

test('a session answers after switchovers as it would without them, or it ends', async () => {
  await using stack = new AsyncDisposableStack();
  const port = cluster.nodes[0]?.readWritePort ?? 0;
  const owner = stack.use(await connectApp(cluster, port));
  for (const sql of sessionStateSchema) await owner.query(sql);
  const expected = new Map<string, unknown>();
  for (const { name, setUp, probe } of sessionStateCases) {
    if (probe === undefined) continue;
    await using unmoved = await connectApp(cluster, port);
    await answersTo(unmoved, ['USE moves', ...setUp]);
    expected.set(name, await answersTo(unmoved, probe));
  }
  const trials = [];
  for (const trial of sessionStateCases) {
    const sessions = await connectAll(stack);
    for (const session of sessions) await answersTo(session, ['USE moves', ...trial.setUp]);
    trials.push({ ...trial, sessions });
  }

  await switchOver();
  await owner.ping();
  await switchOver();

  const ended = [expect.stringMatching(/closed|PROXY_NOT_EXECUTED/)];
  for (const { name, probe = ['DO 0'], sessions } of trials)
    for (const session of sessions)
      expect.soft(await answersTo(session, probe), name).toEqual(expected.get(name) ?? ended);
});

test('sessions keep a value that is the default only on the former primary', async () => {
  await using stack = new AsyncDisposableStack();
  const { node } = await cluster.leader();
  const roots = [];
  for (const each of cluster.nodes.filter(({ id }) => id !== node))
    roots.push(stack.use(await connectRoot(each)));
  // The second one needs a privilege, and must not keep a session from moving.
  for (const root of roots)
    await root.query("SET GLOBAL lc_time_names = 'de_DE', sql_log_off = ON");
  const sessions = await connectAll(stack);

  await switchOver();

  for (const session of sessions)
    expect(await rowOf(session, 'SELECT @@lc_time_names AS names')).toEqual({ names: 'en_US' });
  for (const root of roots)
    await root.query('SET GLOBAL lc_time_names = DEFAULT, sql_log_off = OFF');
});

test('a dry run names the sessions that cannot move, and the switchover ends those', async () => {
  await using stack = new AsyncDisposableStack();
  const sessions = await connectAll(stack);
  const [locking, temporary, preparing] = sessions;
  await locking?.query("DO GET_LOCK('job', 0)");
  await temporary?.query('CREATE TEMPORARY TABLE moves.scratch (id INT)');
  await preparing?.query("PREPARE s FROM 'SELECT 1'");
  const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  const port = cluster.nodes[0]?.readWritePort ?? 0;
  const administrator = await createConnection({
    ...anyTls,
    port,
    host: '127.0.0.1',
    user: 'administrator',
    password,
  });
  stack.defer(() => administrator.destroy());
  await administrator.query("CREATE USER guest IDENTIFIED BY 'A guest, no. 1'");
  const guest = await createConnection({
    ...anyTls,
    port,
    host: '127.0.0.1',
    user: 'guest',
    password: 'A guest, no. 1',
  });
  guest.on('error', () => undefined);
  stack.defer(() => guest.destroy());
  const roles = await rowOf(administrator, 'SELECT CURRENT_ROLE()');

  const admin = `127.0.0.1:${cluster.nodes[0]?.adminPort}`;
  const file = join(cluster.directory, 'administrator.password');
  const said = await mustSucceed([
    'transfer',
    '--dry-run',
    '--admin',
    admin,
    '--password-file',
    file,
  ]);
  expect(said).toContain('ends, because it holds a lock from GET_LOCK');
  expect(said).toContain('ends, because it has a temporary table');
  expect(said).toContain('ends, because it has a statement from PREPARE');
  expect(said).not.toContain('guest');

  await switchOver();
  for (const session of sessions) await expect(session.query('DO 1')).rejects.toThrow();
  expect(await rowOf(guest, 'SELECT CURRENT_USER() AS account')).toEqual({ account: 'guest@%' });
  expect(await rowOf(administrator, 'SELECT CURRENT_ROLE()')).toEqual(roles);
});

test("a driver's KILL QUERY finds its session after a move, by the id of the first greeting", async () => {
  await using stack = new AsyncDisposableStack();
  const sessions = await connectAll(stack);
  await switchOver();
  await using killer = await connectApp(cluster, cluster.nodes[0]?.readWritePort ?? 0);
  for (const [position, session] of sessions.entries()) {
    // The process list may still show the previous statement, so each has its own text.
    const sql = `SELECT SLEEP(${200 + position}) AS interrupted`;
    const sleeping = rowOf(session, sql);
    const running = `SELECT 1 FROM information_schema.processlist
      WHERE INFO = '${sql}' AND STATE = 'User sleep'`;
    await eventually(async () => (await rowOf(killer, running)) ?? null, 'the statement runs');
    await killer.query(`KILL QUERY ${session.threadId}`);
    expect(await sleeping).toEqual({ interrupted: 1 });
  }
});

test('writers go on while a switchover waits for a long statement, and fails', async () => {
  const { node, ports } = await cluster.leader();
  await using reader = await connectApp(cluster, ports.readWrite);
  await using writer = await connectApp(cluster, ports.readWrite);
  await writer.query('CREATE TABLE moves.meanwhile (id INT AUTO_INCREMENT PRIMARY KEY)');
  const sleeping = rowOf(reader, 'SELECT SLEEP(200)');
  const old =
    "SELECT 1 FROM performance_schema.processlist WHERE INFO LIKE 'SELECT SLEEP%' AND TIME > 1";
  await eventually(async () => (await rowOf(writer, old)) ?? null, 'the statement is long');

  const transfer = cluster.transfer(null);
  await eventually(async () => {
    const { mysql } = await cluster.nodeStatus(node);
    return mysql.role === 'quiescing' ? true : null;
  }, 'the switchover has begun');
  const written = writer.query('INSERT INTO moves.meanwhile VALUES ()');
  expect(await Promise.race([written.then(() => 'written'), transfer])).toBe('written');
  expect(await transfer).toMatchObject({ outcome: 'aborted' });
  await writer.query(`KILL QUERY ${reader.threadId}`);
  await sleeping;
});

test('a primary that is stopped ends the blocking sessions, and hands over', async () => {
  const { node, pid } = await cluster.leader();
  const port = cluster.nodes.find(({ id }) => id !== node)?.readWritePort ?? 0;
  await using bystander = await connectApp(cluster, port);
  await using sleeper = await connectApp(cluster, port);
  await using idler = await connectApp(cluster, port);
  await bystander.query('CREATE TABLE moves.blocked (id INT AUTO_INCREMENT PRIMARY KEY)');
  await bystander.query('SET @kept = 7');
  for (const session of [sleeper, idler]) {
    await session.query('BEGIN');
    await session.query('INSERT INTO moves.blocked VALUES ()');
  }
  const sleeping = sleeper.query('SELECT SLEEP(1000)');

  kill(pid, 'SIGTERM');

  await expect(sleeping).rejects.toThrow('PROXY_TRANSACTION_ROLLED_BACK');
  await eventually(
    async () => (await cluster.leader()).node !== node || null,
    'another node leads',
  );
  await expect(idler.query('COMMIT')).rejects.toThrow();
  // Only a switchover keeps the state of a session.
  const sql = 'SELECT @kept AS kept, COUNT(*) AS count FROM moves.blocked';
  expect(await rowOf(bystander, sql)).toEqual({ kept: 7, count: 0 });
});
