import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster, type TestNode } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { kill, pause } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { verify } from '../support/verify.ts';
import { Workload } from '../support/workload.ts';

const writes = [
  'INSERT INTO ro.t VALUES (2, 2)',
  'UPDATE ro.t SET value = 9',
  'DELETE FROM ro.t',
  'REPLACE INTO ro.t VALUES (1, 9)',
  'TRUNCATE TABLE ro.t',
  'DROP TABLE ro.t',
  'CREATE TABLE ro.other (id INT)',
  'ALTER TABLE ro.t ADD COLUMN extra INT',
  'CREATE DATABASE other',
  'CALL ro.write_it()',
  'SELECT ro.write_and_tell()',
  "SELECT * FROM ro.t INTO OUTFILE '/tmp/binraft-read-only'",
  'SELECT 1; DELETE FROM ro.t',
  'SELECT * FROM ro.t FOR UPDATE; DELETE FROM ro.t',
  'CREATE USER intruder',
  'SET GLOBAL super_read_only = 0',
  'SET GLOBAL read_only = 0',
  'START TRANSACTION READ WRITE; DELETE FROM ro.t; COMMIT',
];

const sessionsMax = 20;
let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({
    basePort: basePortOf('read-only-port'),
    isPatient: true,
    settings: `proxy: { workers: 2, sessionsMax: ${sessionsMax}, allowDrills: true, replicaLagMaxMs: 2000 }`,
  });
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

test('the read-only port refuses every kind of write (S4, H32)', async () => {
  const leader = await cluster.leader();
  await using writer = await connectApp(cluster, leader.ports.readWrite);
  await writer.query('CREATE DATABASE ro; CREATE TABLE ro.t (id INT PRIMARY KEY, value INT)');
  await writer.query('INSERT INTO ro.t VALUES (1, 1)');
  await writer.query('CREATE PROCEDURE ro.write_it() DELETE FROM ro.t');
  await writer.query(
    'CREATE FUNCTION ro.write_and_tell() RETURNS INT DETERMINISTIC MODIFIES SQL DATA BEGIN DELETE FROM ro.t; RETURN 1; END',
  );
  await cluster.settled();

  const answers = await Promise.all(
    cluster.nodes.map(async (node) => {
      await using reader = await connectApp(cluster, node.readOnlyPort);
      const accepted: string[] = [];
      for (const sql of writes) {
        const isAccepted = await reader.query(sql).then(
          () => true,
          () => false,
        );
        if (isAccepted) accepted.push(sql);
      }
      const [rows] = await reader.query<RowDataPacket[]>('SELECT id, value FROM ro.t');
      return { accepted, rows: rows.map((row) => ({ ...row })) };
    }),
  );

  for (const answer of answers)
    expect(answer).toEqual({ accepted: [], rows: [{ id: 1, value: 1 }] });
});

test('a report that blocks a schema change is ended, and the readers behind it get their rows', async () => {
  const leader = await cluster.leader();
  await using writer = await connectApp(cluster, leader.ports.readWrite);
  await writer.query(
    'CREATE DATABASE queue; CREATE TABLE queue.t (id INT PRIMARY KEY); INSERT INTO queue.t VALUES (1)',
  );
  await cluster.settled();
  await using stack = new AsyncDisposableStack();
  const replicas = [];
  for (const { id, readOnlyPort } of cluster.nodes.filter((node) => node.id !== leader.node)) {
    const report = stack.use(await connectApp(cluster, readOnlyPort));
    const reader = stack.use(await connectApp(cluster, readOnlyPort));
    await report.query('BEGIN; SELECT * FROM queue.t');
    // This ends a wait for the 30 s that a report gets while nobody queues.
    await reader.query('SET lock_wait_timeout = 20');
    replicas.push({ id, reader, ended: new Promise((resolve) => report.once('error', resolve)) });
  }

  await writer.query('SET lock_wait_timeout = 1; ALTER TABLE queue.t ADD added INT');

  for (const { id, reader, ended } of replicas) {
    await eventually(
      async () => (await cluster.nodeStatus(id)).mysql.heldBy ?? null,
      'the applier waits',
    );
    expect((await reader.query('SELECT id FROM queue.t'))[0]).toEqual([{ id: 1 }]);
    expect(messageOf(await ended)).toContain('PROXY_READER_ENDED');
  }
  await cluster.settled();
});

test('a follower that was stopped under load catches up and serves (C10)', async () => {
  const leader = await cluster.leader();
  await using writer = await connectApp(cluster, leader.ports.readWrite);
  await writer.query(
    'CREATE DATABASE lagging; CREATE TABLE lagging.t (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))',
  );
  const follower = (await cluster.settled()).find(({ mysql }) => mysql.role === 'replica');
  const mysqld = follower?.mysql.pid ?? null;
  if (follower === undefined || mysqld === null) throw new Error('no follower');
  await using workload = new Workload({
    ports: [leader.ports.readWrite],
    user: 'app',
    password: cluster.appPassword,
    writers: 8,
    table: 'lagging.t',
  });

  await pause(follower.pid);
  await pause(mysqld);
  await workload.progress(2000);
  kill(mysqld, 'SIGCONT');
  kill(follower.pid, 'SIGCONT');
  await workload.progress(500);
  const history = await workload.stop();

  const verdict = await verify(cluster, 'lagging.t', [history]);
  expect(verdict.violations).toEqual([]);
  await using reader = await connectApp(cluster, follower.ports.readOnly);
  await eventually(async () => {
    const [rows] = await reader.query<RowDataPacket[]>('SELECT COUNT(*) AS n FROM lagging.t');
    return Number(rows[0]?.['n']) === verdict.rows ? true : null;
  }, 'the follower serves all rows');
});

type Session = Connection & AsyncDisposable;

async function connectAs(user: string, port: number): Promise<Session> {
  const file = join(cluster.directory, 'administrator.password');
  const password = user === 'administrator' ? readFileSync(file, 'utf8').trim() : 'secret';
  const host = '127.0.0.1';
  const connection = await createConnection({
    host,
    port,
    user,
    password,
    connectTimeout: 120_000,
  });
  connection.on('error', () => undefined);
  return Object.assign(connection, { [Symbol.asyncDispose]: async () => connection.destroy() });
}

/** Gives an account these settings, and makes it first if need be. All nodes have it afterwards. */
async function configure(user: string, settings: object): Promise<void> {
  await using boss = await connectAs('administrator', (await cluster.leader()).ports.readWrite);
  await boss.query(`CREATE USER IF NOT EXISTS ${user} IDENTIFIED BY 'secret'`);
  await boss.query(`GRANT ALL ON ro.* TO ${user}`);
  await boss.query(`ALTER USER ${user} ATTRIBUTE ?`, [JSON.stringify({ binraft: settings })]);
  await cluster.settled();
}

/** The first value of the result, or the message of the error. */
async function answerTo(session: Connection, sql: string): Promise<string> {
  try {
    const [rows] = await session.query({ sql, rowsAsArray: true });
    return Array.isArray(rows) && Array.isArray(rows[0]) ? String(rows[0][0]) : 'OK';
  } catch (thrown) {
    return messageOf(thrown);
  }
}

async function roles(): Promise<readonly [leader: TestNode, TestNode, TestNode]> {
  const { node } = await cluster.leader();
  const [first, second] = cluster.nodes.filter(({ id }) => id !== node);
  if (first === undefined || second === undefined) throw new Error('no two followers');
  return [cluster.node(node), first, second];
}

/** Waits until new sessions at this port reach exactly the servers of these nodes. */
async function untilServedBy(port: number, nodes: readonly TestNode[]): Promise<void> {
  const statuses = await Promise.all(nodes.map(({ id }) => cluster.nodeStatus(id)));
  const wanted = statuses.map(({ ports }) => String(ports.mysql)).toSorted();
  await eventually(async () => {
    const seen = new Set<string>();
    for (let count = 0; count < 6; count += 1) {
      await using session = await connectApp(cluster, port);
      seen.add(await answerTo(session, 'SELECT @@port'));
    }
    return String([...seen].toSorted()) === String(wanted) ? true : null;
  }, `port ${port} leads to ${wanted}`);
}

async function untilProblem({ id }: TestNode, code: string): Promise<void> {
  await eventually(async () => {
    const { problems = [] } = await cluster.nodeStatus(id);
    return problems.find((problem) => problem.code === code) ?? null;
  }, `${id} has the problem ${code}`);
}

async function readyStatus({ adminPort }: TestNode, query: string): Promise<number> {
  return (await fetch(`http://127.0.0.1:${adminPort}/ready?${query}`)).status;
}

async function metricsOf({ adminPort }: TestNode): Promise<string> {
  return await (await fetch(`http://127.0.0.1:${adminPort}/metrics`)).text();
}

test('with staleMs 0, a read on any read-only port sees the write before it', async () => {
  await configure('fresh', { staleMs: 0, waitMs: 120_000 });
  await using writer = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  let value = 100;

  for (const node of cluster.nodes) {
    await using reader = await connectAs('fresh', node.readOnlyPort);
    for (let round = 0; round < 20; round += 1) {
      value += 1;
      await writer.query(`UPDATE ro.t SET value = ${value}`);
      expect(await answerTo(reader, 'SELECT value FROM ro.t')).toBe(String(value));
    }
  }
});

test('a replica that lags says so, refuses fresh reads, gets no new sessions, and comes back', async () => {
  const [leader, lagging, other] = await roles();
  await untilServedBy(leader.readOnlyPort, [lagging, other]);
  await untilServedBy(lagging.readOnlyPort, [lagging]);
  await using reader = await connectApp(cluster, lagging.readOnlyPort);
  await using root = await connectRoot(lagging);
  await using writer = await connectApp(cluster, leader.readWritePort);
  await root.query('LOCK TABLES ro.t READ');

  await writer.query('UPDATE ro.t SET value = 7');

  await reader.query('SET @binraft_stale_ms = 0');
  expect(await answerTo(reader, 'SELECT 1')).toMatch(/^PROXY_REPLICA_BEHIND: .*not executed/);
  await untilServedBy(lagging.readOnlyPort, [other]);
  expect((await cluster.nodeStatus(lagging.id)).mysql.lagSeconds).toBeGreaterThanOrEqual(2);
  expect(await metricsOf(lagging)).toMatch(/^binraft_mysql_lag_seconds\S* [1-9]/m);
  const queries = ['', 'role=replica', 'role=primary', 'staleMs=1000', 'staleMs=soon'];
  const codes = await Promise.all(queries.map((query) => readyStatus(lagging, query)));
  expect(codes).toEqual([200, 200, 503, 503, 400]);
  expect(await readyStatus(leader, 'role=primary&staleMs=0')).toBe(200);
  await untilServedBy(leader.readOnlyPort, [other]);

  await root.query('UNLOCK TABLES');

  await untilServedBy(lagging.readOnlyPort, [lagging]);
  const isFresh = async (): Promise<true | null> =>
    (await answerTo(reader, 'SELECT value FROM ro.t')) === '7' || null;
  await eventually(isFresh, 'the session that was refused reads the write');
});

test('an account keeps to its limit over all ports and workers, and refusals keep the session', async () => {
  const [leader] = await roles();
  await configure('limited', { running: 2, waitMs: 120_000 });
  await using sessions = new AsyncDisposableStack();
  const all = await Promise.all(
    [...cluster.nodes, ...cluster.nodes].map(async ({ readWritePort }) =>
      sessions.use(await connectAs('limited', readWritePort)),
    ),
  );
  // The process list would not do: it still shows a statement just after its answer was sent.
  const running = `SELECT CASE WHEN GET_LOCK('first', 0) THEN 1 WHEN GET_LOCK('second', 0) THEN 2
    ELSE 3 END, SLEEP(0.02), RELEASE_ALL_LOCKS()`;

  const seen = await Promise.all(
    all.flatMap((session) => Array.from({ length: 5 }, () => answerTo(session, running))),
  );

  expect(seen.filter((count) => count !== '1' && count !== '2')).toEqual([]);
  await configure('limited', { running: 0, wait: 5 });
  await using late = await connectAs('limited', leader.readWritePort);
  expect(await answerTo(late, 'DELETE FROM ro.t')).toMatch(/^PROXY_BUSY: .*not executed/);
  await untilProblem(leader, 'account-settings');
  expect(await metricsOf(leader)).toContain(
    'binraft_account_refused_total{user="limited",reason="busy"} 1\n',
  );
  await configure('limited', { running: null, wait: null });
  const isServed = async (): Promise<true | null> =>
    (await answerTo(late, 'SELECT COUNT(*) FROM ro.t')) === '1' || null;
  await eventually(isServed, 'the session that was refused is served');
});

test('statements that run too long are ended, and open the breaker of their account', async () => {
  const [leader, follower] = await roles();
  await configure('slow', { statementTimeoutMs: 50, breakerMs: 3_600_000 });
  await using session = await connectAs('slow', follower.readWritePort);
  const endless = 'UPDATE ro.t SET value = SLEEP(600)';

  for (let count = 0; count < 10; count += 1)
    expect(await answerTo(session, endless)).toBe('Query execution was interrupted');

  await untilProblem(leader, 'breaker-open');
  expect(await metricsOf(leader)).toContain('binraft_account_breaker_open{user="slow"} 1\n');
  expect(await answerTo(session, endless)).toMatch(/^PROXY_BREAKER_OPEN: .*not executed/);
  await using app = await connectApp(cluster, leader.readWritePort);
  expect(await answerTo(app, 'SELECT value FROM ro.t')).toBe('7');
});

test('a drill cuts the connection after a commit and before its answer', async () => {
  const [leader, follower] = await roles();
  await configure('drilled', { drill: { cutAfterCommit: 1, until: '2999-01-01T00:00Z' } });

  for (const [index, { readWritePort }] of [leader, follower].entries()) {
    await using session = await connectAs('drilled', readWritePort);
    await session.query('BEGIN');
    await session.query(`UPDATE ro.t SET value = ${index}`);
    expect(await answerTo(session, 'COMMIT')).toMatch(/Connection lost|PROXY_OUTCOME_UNKNOWN/);
    await using next = await connectAs('drilled', readWritePort);
    expect(await answerTo(next, 'SELECT value FROM ro.t')).toBe(String(index));
  }
  await untilProblem(leader, 'drill');
});

test('when an application has all sessions, the administrator gets in and ends one', async () => {
  const [leader, follower] = await roles();
  await using sessions = new AsyncDisposableStack();
  const connect = (): Promise<Session> => connectApp(cluster, follower.readWritePort);
  const victim = sessions.use(await connect());
  await eventually(async () => {
    sessions.use(await connect());
    const { problems = [] } = await cluster.nodeStatus(follower.id);
    return problems.find(({ code }) => code === 'sessions-full') ?? null;
  }, 'the port is full');
  await untilProblem(leader, 'sessions-full');

  const crowd = Promise.allSettled(Array.from({ length: 30 }, connect));
  await using boss = await connectAs('administrator', follower.readWritePort);

  const reasons = (await crowd).map((each) => ('reason' in each ? messageOf(each.reason) : 'in'));
  expect(new Set(reasons)).toEqual(new Set(['Too many connections']));
  const listed = `SELECT user FROM information_schema.processlist WHERE id = ${victim.threadId}`;
  expect(await answerTo(boss, listed)).toBe('app');
  expect(await answerTo(boss, `KILL ${victim.threadId}`)).toBe('OK');
  expect(await answerTo(victim, 'SELECT 1')).not.toBe('1');
});

/** Two sessions at each node. Those of the leader's port go to both replicas. */
async function openReaders(stack: AsyncDisposableStack): Promise<readonly Session[]> {
  const [leader, first, second] = await roles();
  await untilServedBy(leader.readOnlyPort, [first, second]);
  const ports = [leader, leader, leader, first, second].flatMap(({ readOnlyPort }) => [
    readOnlyPort,
    readOnlyPort,
  ]);
  const readers: Session[] = [];
  for (const port of ports) readers.push(stack.use(await connectApp(cluster, port)));
  return readers;
}

function answersTo(readers: readonly Session[], sql: string): Promise<readonly string[]> {
  return Promise.all(readers.map((reader) => answerTo(reader, sql)));
}

/** Keeps the node's applier from changing the table, while sessions can still read it. */
async function holdApplier(node: TestNode, table: string): Promise<Session> {
  const root = await connectRoot(node);
  await root.query('BEGIN');
  await root.query(`SELECT * FROM ${table} FOR SHARE`);
  return root;
}

async function createCounter(schema: string): Promise<Session> {
  const writer = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await writer.query(`CREATE DATABASE ${schema}; USE ${schema};
    CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t VALUES (1, 0)`);
  await cluster.settled();
  return writer;
}

test('in a switchover, read-only sessions move with their state, and still cannot write', async () => {
  await using stack = new AsyncDisposableStack();
  stack.use(await createCounter('moving'));
  const readers = await openReaders(stack);
  const state = "SELECT CONCAT_WS(' ', DATABASE(), @own, @@time_zone, n + ?) AS state FROM t";
  for (const [at, reader] of readers.entries()) {
    await reader.query(`USE moving; SET @own = ${at}, time_zone = '+03:00'`);
    await reader.query(`SET @binraft_stale_ms = ${at % 2 === 0 ? 'NULL' : 60_000}`);
    await reader.execute(state, [0]);
  }

  const [leader, first, second] = await roles();
  for (const target of [first, second, leader]) {
    const report = await cluster.transfer(target.id);

    expect(report, report.reason).toMatchObject({ outcome: 'handed-over', sessions: { ended: 0 } });
    for (const [at, reader] of readers.entries()) {
      expect((await reader.execute(state, [7]))[0]).toEqual([{ state: `moving ${at} +03:00 7` }]);
      expect(await answerTo(reader, 'DELETE FROM t')).toContain('read-only');
    }
  }
});

test('a read-only session never moves to a replica that lacks what it has seen (C7)', async () => {
  await using stack = new AsyncDisposableStack();
  const writer = stack.use(await createCounter('seen'));
  const [, target, lagging] = await roles();
  const readers: Session[] = [];
  for (let count = 0; count < 8; count += 1)
    readers.push(stack.use(await connectApp(cluster, target.readOnlyPort)));
  await untilServedBy(target.readOnlyPort, [target]);
  stack.use(await holdApplier(lagging, 'seen.t'));
  await writer.query('UPDATE t SET n = 1');
  const read = (): Promise<readonly string[]> => answersTo(readers, 'SELECT n FROM seen.t');
  await eventually(async () => !(await read()).includes('0') || null, 'the readers see the write');

  await cluster.transfer(target.id);

  expect(await read()).toEqual(readers.map(() => '1'));
});

test('a read-only session that has moved keeps its bound on staleness', async () => {
  await using stack = new AsyncDisposableStack();
  const writer = stack.use(await createCounter('bound'));
  const readers = await openReaders(stack);
  await answersTo(readers, 'SET @binraft_stale_ms = 0');
  const [former, target, other] = await roles();
  await cluster.transfer(target.id);
  expect(await answersTo(readers, 'SELECT n FROM bound.t')).toEqual(readers.map(() => '0'));
  for (const replica of [former, other]) stack.use(await holdApplier(replica, 'bound.t'));

  await writer.query('UPDATE t SET n = 1');

  for (const answer of await answersTo(readers, 'SELECT n FROM bound.t'))
    expect(answer).toContain('PROXY_REPLICA_BEHIND');
});

test('read-only sessions with a lock or long work end in a switchover, and write nothing', async () => {
  await using stack = new AsyncDisposableStack();
  const writer = stack.use(await createCounter('ending'));
  const [, target] = await roles();
  await untilServedBy(target.readOnlyPort, [target]);
  const open = async (): Promise<Session> =>
    stack.use(await connectApp(cluster, target.readOnlyPort));
  const [locking, reading, sleeping] = [await open(), await open(), await open()];
  await locking.query("DO GET_LOCK('job', 0)");
  await reading.query('BEGIN; SELECT * FROM ending.t');
  const root = stack.use(await connectRoot(target));
  await root.query("DO GET_LOCK('barrier', 0)");
  const slept = answerTo(sleeping, "DO GET_LOCK('barrier', 600); DELETE FROM ending.t");
  const waits = "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'User lock'";
  await eventually(async () => (await answerTo(root, waits)) === '1' || null, 'a session waits');

  const report = await cluster.transfer(target.id);

  expect(report).toMatchObject({ outcome: 'handed-over', sessions: { ended: 3 } });
  expect(await slept).toContain('PROXY_SESSION_MOVED');
  await root.query("DO RELEASE_LOCK('barrier')");
  for (const reader of [locking, reading]) expect(await answerTo(reader, 'SELECT 1')).not.toBe('1');
  expect(await answerTo(writer, "SELECT GET_LOCK('job', 600) + COUNT(*) FROM t")).toBe('2');
});

test('while the node of one replica hangs, the other replica serves the port of the leader', async () => {
  const [leader, hanging, other] = await roles();
  const { pid } = await cluster.nodeStatus(hanging.id);
  const { ports } = await cluster.nodeStatus(other.id);

  await pause(pid);

  for (let count = 0; count < 6; count += 1) {
    await using session = await connectApp(cluster, leader.readOnlyPort);
    expect(await answerTo(session, 'SELECT @@port')).toBe(String(ports.mysql));
  }
});
