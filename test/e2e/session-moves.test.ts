import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fetchSessions } from '../../cli/commands/sessions.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { anyTls } from '../support/cluster-settings.ts';
import { eventually } from '../support/eventually.ts';
import { mustReach } from '../support/must-reach.ts';
import { isDead, kill, lifeOf } from '../support/processes.ts';
import '../support/property-seed.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed } from '../support/run-command.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import {
  answerTo,
  ended,
  finalSteps,
  type GeneratedSession,
  generatedSchema,
  generatedSession,
  type SessionStep,
} from './generated-sessions.ts';

// Goal: in a switchover, a session keeps its whole state or is ended. Method: generated sessions
// run on a plain MySQL, and then on a cluster that switches over in the middle of them.

const rounds = 4;
const sessionsPerRound = 100;
let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({
    basePort: basePortOf('session-moves'),
    isPatient: true,
    hasProductionOptions: true,
  });
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

/** The numbers take turns at the nodes. */
function portOf(number: number): number {
  return cluster.nodes[number % cluster.nodes.length]?.readWritePort ?? 0;
}

function connect(number: number): ReturnType<typeof connectApp> {
  return connectApp(cluster, portOf(number));
}

/** The generated sessions use an account that `node.yaml` does not name. */
const shop = { user: 'shop', password: 'A shop, no. 1' };
const shopAccount = `CREATE USER shop IDENTIFIED BY '${shop.password}'; GRANT ALL ON made.* TO shop;
  GRANT ALL ON other.* TO shop; GRANT SELECT ON performance_schema.* TO shop`;

async function logIn(port: number, account: typeof shop): Promise<Connection & AsyncDisposable> {
  const options = { host: '127.0.0.1', port, connectTimeout: 120_000, multipleStatements: true };
  const session = await createConnection({ ...anyTls, ...options, ...account });
  session.on('error', () => undefined);
  return Object.assign(session, { [Symbol.asyncDispose]: async () => session.destroy() });
}

function adminArguments(): string[] {
  const file = join(cluster.directory, 'administrator.password');
  return ['--admin', `127.0.0.1:${cluster.node('n1').adminPort}`, '--password-file', file];
}

/** One generated session on the cluster, with all that it was asked and has answered. */
class Trial {
  readonly record: [SessionStep, unknown][] = [];
  readonly session: Connection;
  readonly number: number;
  readonly plan: GeneratedSession;
  hasEnded = false;

  constructor(session: Connection, number: number, plan: GeneratedSession) {
    this.session = session;
    this.number = number;
    this.plan = plan;
  }

  async run(steps: readonly SessionStep[]): Promise<void> {
    for (const step of steps) {
      const answer = this.hasEnded ? ended : await answerTo(this.session, step, this.number);
      this.hasEnded = answer === ended;
      if (!this.hasEnded) this.record.push([step, answer]);
    }
  }
}

/** The sessions that a switchover would wait for. */
async function idsInTransaction(): Promise<ReadonlySet<number>> {
  const { nodes } = await fetchSessions({ host: '127.0.0.1', port: cluster.node('n1').adminPort });
  const sessions = nodes.flatMap((node) => (node.kind === 'reached' ? node.report.sessions : []));
  return new Set(sessions.filter(({ busyMs }) => busyMs !== null).map((each) => each.connectionId));
}

async function runThroughSwitchovers(trials: readonly Trial[], switchovers: number): Promise<void> {
  await Promise.all(trials.map((trial) => trial.run(trial.plan.steps.slice(0, trial.plan.cut))));
  const open = await idsInTransaction();
  const { node } = await cluster.leader();
  const switched = (async () => {
    for (let count = 0; count < switchovers; count += 1)
      expect(await cluster.transfer(null)).toMatchObject({ outcome: 'handed-over' });
  })();
  const hasBegun = async () => (await cluster.nodeStatus(node)).mysql.role !== 'primary' || null;
  await eventually(hasBegun, 'the switchover has begun');
  const finish = async (trial: Trial): Promise<void> => {
    const rest = trial.plan.steps.slice(trial.plan.cut);
    const runsNow = trial.plan.isRacing || open.has(trial.session.threadId);
    if (runsNow) await trial.run([...rest, 'COMMIT']);
    await switched;
    await trial.run([...(runsNow ? [] : rest), ...finalSteps]);
  };
  await Promise.all(trials.map(finish));
}

test('generated sessions answer as on a plain MySQL, or end; ordinary ones move', async () => {
  const reach = mustReach({ 'ordinary moved': 150, 'unusual moved': 60, 'unusual ended': 20 });
  await using plain = await StockMySql.start({ options: ['--default-time-zone=+00:00'] });
  await using root = await logIn(plain.port, { user: 'root', password: '' });
  const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  await using owner = await logIn(portOf(0), { user: 'administrator', password });
  const plans = await fc.sample<GeneratedSession>(generatedSession, {
    numRuns: rounds * sessionsPerRound,
    plugins: [fc.unbiased()],
  });
  const rows = `INSERT INTO own VALUES ${plans.map((_, number) => `(${number}, 0)`).join()}`;
  for (const sql of [...generatedSchema, rows, ...shopAccount.split(';')])
    await Promise.all([root.query(sql), owner.query(sql)]);
  const pids = (await cluster.settled()).map(({ mysql }) => mysql.pid);

  for (let round = 0; round < rounds; round += 1) {
    await using stack = new AsyncDisposableStack();
    const trials: Trial[] = [];
    for (const [number, plan] of plans.entries().filter(([at]) => at % rounds === round))
      trials.push(new Trial(stack.use(await logIn(portOf(trials.length), shop)), number, plan));

    await runThroughSwitchovers(trials, 1 + (round % 2));

    for (const { hasEnded, number, plan, record } of trials) {
      await using session = await logIn(plain.port, shop);
      const oracle = new Trial(session, number, plan);
      await oracle.run(record.map(([step]) => step));
      expect.soft(record, JSON.stringify(plan)).toEqual(oracle.record);
      expect.soft(hasEnded && plan.isOrdinary, `ended: ${JSON.stringify(plan)}`).toBe(false);
      if (plan.isOrdinary) reach('ordinary moved');
      else reach(hasEnded ? 'unusual ended' : 'unusual moved');
    }
  }
  expect((await cluster.settled()).map(({ mysql }) => mysql.pid)).toEqual(pids);
});

test('a prepared statement whose table is gone fails as before, and works when it is back', async () => {
  await using stack = new AsyncDisposableStack();
  const owner = stack.use(await connect(0));
  const create = 'CREATE TABLE gone.t (id INT PRIMARY KEY)';
  const select = 'SELECT COUNT(*) + ? AS n FROM gone.t';
  await owner.query(`CREATE DATABASE gone; ${create}`);
  const sessions = (await Promise.all([0, 1, 2].map(connect))).map((each) => stack.use(each));
  for (const session of sessions) await session.execute(select, [1]);
  await owner.query('DROP TABLE gone.t');

  for (const _ of [1, 2]) {
    expect((await cluster.transfer(null)).sessions).toMatchObject({ moved: 4, ended: 0 });
    for (const session of sessions)
      await expect(session.execute(select, [2])).rejects.toMatchObject({ errno: 1146 });
  }
  await owner.query(create);
  for (const session of [...sessions, ...sessions])
    expect((await session.execute(select, [3]))[0]).toEqual([{ n: 3 }]);
});

test('sessions move although one has used up max_prepared_stmt_count, and may ask for warnings', async () => {
  await using stack = new AsyncDisposableStack();
  const greedy = stack.use(await connect(0));
  await greedy.query('CREATE DATABASE asks; CREATE TABLE asks.t (id SERIAL PRIMARY KEY)');
  const insert = 'INSERT INTO asks.t VALUES ()';
  const trials = [];
  for (const [before, after, answer] of [
    [insert, 'SHOW WARNINGS', '[[],'],
    [insert, 'SELECT @@warning_count', '[[[0]],'],
    [`SET autocommit = 0; SHOW COLLATION; ${insert}; COMMIT`, 'SHOW WARNINGS', '[[],'],
    [insert, `${insert}; SELECT ROW_COUNT()`, '[[1,[[1]]],'],
    ["DO 1 + 'x'; SHOW WARNINGS", 'SHOW WARNINGS', ended],
    ['SELECT missing', 'SHOW ERRORS', ended],
  ] as const)
    for (const number of [0, 1, 2]) {
      const session = stack.use(await connect(number));
      await answerTo(session, before, number);
      await session.ping();
      trials.push({ session, after, answer });
    }
  const prepares = Array.from({ length: 16_383 }, (_, at) => `PREPARE s${at} FROM 'DO 0'`);
  await expect(greedy.query(prepares.join(';'))).rejects.toMatchObject({ errno: 1461 });

  expect(await mustSucceed(['transfer', '--dry-run', ...adminArguments()])).toContain('18 of 19');
  expect((await cluster.transfer(null)).sessions).toMatchObject({ moved: 18, ended: 1 });

  for (const { session, after, answer } of trials)
    expect(await answerTo(session, after, 0), after).toContain(answer);
});

/** An account that may set `innodb_strict_mode`, and the programs of its schema. */
async function createClerk(): Promise<typeof shop> {
  await using root = await connectRoot(cluster.node((await cluster.leader()).node));
  for (const sql of [
    'CREATE DATABASE IF NOT EXISTS kept',
    'CREATE TABLE IF NOT EXISTS kept.t (id SERIAL PRIMARY KEY)',
    `CREATE USER IF NOT EXISTS clerk IDENTIFIED BY '${shop.password}'`,
    'GRANT ALL ON kept.* TO clerk',
    'GRANT SESSION_VARIABLES_ADMIN ON *.* TO clerk',
  ])
    await root.query(sql);
  return { ...shop, user: 'clerk' };
}

test('state that stored programs and dynamic SQL set or read moves, or its session ends', async () => {
  await using stack = new AsyncDisposableStack();
  const clerk = await createClerk();
  await stack.use(await logIn(portOf(0), clerk)).query(`USE kept;
    CREATE PROCEDURE skips() BEGIN IF FALSE THEN DELETE FROM t; END IF; SELECT ROW_COUNT(); END;
    CREATE PROCEDURE diagnoses() BEGIN GET DIAGNOSTICS @n = ROW_COUNT; SELECT @n; END;
    CREATE PROCEDURE dynamic() BEGIN PREPARE s FROM 'SELECT ROW_COUNT()'; EXECUTE s; DROP PREPARE s; END;
    CREATE PROCEDURE relaxes() SET innodb_strict_mode = OFF;
    CREATE FUNCTION seed() RETURNS INT NO SQL BEGIN SET rand_seed1 = 1, rand_seed2 = 2; RETURN 0; END`);
  const [insert, untrack] = [
    'INSERT INTO t VALUES (), ()',
    "SET session_track_system_variables = ''",
  ];
  const [random, strict] = ['SELECT RAND(), RAND()', 'SELECT @@innodb_strict_mode'];
  const trials = [];
  for (const { before, read, moves } of [
    { before: [insert], read: 'CALL skips()', moves: false },
    { before: [insert], read: 'CALL diagnoses()', moves: false },
    { before: [insert], read: 'CALL dynamic()', moves: false },
    { before: ['SET rand_seed1 = 900000000000, rand_seed2 = 7'], read: random, moves: true },
    { before: ['DO seed()', random], read: random, moves: true },
    { before: [untrack, 'DO seed()'], read: random, moves: true },
    { before: ['SELECT seed()'], read: random, moves: false },
    { before: ['CALL relaxes()'], read: strict, moves: true },
    { before: [untrack], read: strict, moves: true },
    { before: [untrack, 'CALL relaxes()'], read: strict, moves: false },
  ])
    for (const number of [0, 1, 2]) {
      const session = stack.use(await logIn(portOf(number), clerk));
      for (const sql of ['USE kept', ...before]) await session.query(sql);
      const unmoved = await answerTo(session, read, number);
      for (const sql of before) await session.query(sql);
      trials.push({ session, read, before, allowed: moves ? [unmoved] : [unmoved, ended] });
    }

  for (const _ of [1, 2])
    expect(await cluster.transfer(null)).toMatchObject({ outcome: 'handed-over' });

  for (const { session, read, before, allowed } of trials)
    expect.soft(allowed, `${before}; ${read}`).toContain(await answerTo(session, read, 0));
});

test('a session that its pool has reset does not take innodb_strict_mode from the former primary', async () => {
  const clerk = await createClerk();
  // Behind this many idle sessions, a move begins only after the former primary has the settings
  // of a replica.
  await using crowd = new AsyncDisposableStack();
  for (let count = 0; count < 800; count += 1) crowd.use(await logIn(portOf(0), clerk));
  await using session = await logIn(portOf(0), clerk);
  await session.reset();

  expect(await cluster.transfer(null)).toMatchObject({ outcome: 'handed-over' });

  expect((await session.query('SELECT @@innodb_strict_mode AS strict'))[0]).toEqual([
    { strict: 1 },
  ]);
});

test('transfer counts the sessions, and each one that ends is logged', async () => {
  await using stack = new AsyncDisposableStack();
  const logged = () =>
    cluster.nodes
      .flatMap(({ id }) => cluster.logOf(id))
      .filter((event) => JSON.stringify(event).includes('session-not-moved')).length;
  const states = [`SET @${'日'.repeat(60)} = 1`, 'DO GET_LOCK(UUID(), 0)', "PREPARE s FROM 'DO 0'"];
  for (const sql of states)
    for (const number of [0, 1, 2]) await stack.use(await connect(number)).query(sql);
  const loggedBefore = logged();

  expect(await mustSucceed(['transfer', '--dry-run', ...adminArguments()])).toContain('3 of 9');
  expect(await mustSucceed(['transfer', ...adminArguments()])).toContain('3 moved, 6 ended');
  await expect.poll(logged).toBe(loggedBefore + 6);
});

test('a switchover lets a request finish whose transaction waits for its second connection', async () => {
  await using first = await connect(0);
  await using second = await connect(1);
  let isOver = false;
  const transfer = cluster.transfer(null).finally(() => {
    isOver = true;
  });

  // Only a hold keeps a request waiting so long. Once it has met one, the requests end.
  for (let wasHeld = false; !wasHeld && !isOver;) {
    const sentMs = performance.now();
    await first.query('BEGIN');
    for (let count = 0; count < 20; count += 1) await second.query('DO 1');
    await first.query('COMMIT');
    wasHeld = performance.now() - sentMs > 1000;
  }

  expect(await transfer).toMatchObject({ outcome: 'handed-over', sessions: { ended: 0 } });
});

test('idle sessions move although the former primary is stopped right after a switchover', async () => {
  await using stack = new AsyncDisposableStack();
  const { node, pid } = await cluster.leader();
  const others = cluster.nodes.filter(({ id }) => id !== node);
  const sessions: Connection[] = [];
  for (let number = 0; number < 200; number += 1) {
    const session = stack.use(await connectApp(cluster, others[number % 2]?.readWritePort ?? 0));
    await session.query(`SET @number = ${number}`);
    sessions.push(session);
  }

  const transfer = cluster.transfer(null).catch(() => null);
  const hasLeft = async () => (await cluster.nodeStatus(node)).raft.role !== 'leader' || null;
  await eventually(hasLeft, 'leadership has moved');
  const life = lifeOf(pid);
  kill(pid, 'SIGTERM');
  await eventually(async () => isDead(life) || null, 'the former primary has stopped');
  await transfer;

  for (const [number, session] of sessions.entries())
    expect((await session.query('SELECT @number AS number'))[0]).toEqual([{ number }]);
});

test('a stop ends an event that writes, which the dry run names, and sessions move', async () => {
  await cluster.settled();
  const { node, pid } = await cluster.leader();
  await using session = await connect(cluster.nodes.findIndex(({ id }) => id !== node));
  await session.query(`CREATE DATABASE jobs; CREATE TABLE jobs.t (id INT PRIMARY KEY, n INT);
    INSERT INTO jobs.t VALUES (1, 0); SET @kept = 7`);
  await session.query(
    'CREATE EVENT jobs.slow ON SCHEDULE AT NOW() DO UPDATE jobs.t SET n = 1 + SLEEP(1000)',
  );
  const dryRun = ['transfer', '--dry-run', ...adminArguments()];
  const isNamed = async () => /the event jobs\.slow is ended/.exec(await mustSucceed(dryRun));
  await eventually(isNamed, 'the dry run names the event');
  const loggedBefore = cluster.logOf(node).length;

  const life = lifeOf(pid);
  kill(pid, 'SIGTERM');
  await eventually(async () => isDead(life) || null, 'the former primary has stopped');

  const log = JSON.stringify(cluster.logOf(node).slice(loggedBefore));
  expect(log).toContain('the event jobs.slow');
  expect(log).not.toMatch(/"aborted"|stop-impolite/);
  const [rows] = await session.query('SELECT @kept AS kept, n FROM jobs.t');
  expect(rows).toEqual([{ kept: 7, n: 0 }]);
});
