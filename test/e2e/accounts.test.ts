import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ConnectionOptions, createPool } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { checkHistory } from '../../cli/check-history/check-history.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { scalarOf } from '../integration/proxy-support.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { kill } from '../support/processes.ts';
import { beginnings, freshSchema, historyOf } from './fresh-transactions.ts';

// Accounts that are made by CREATE USER: their limits, their fresh reads, and their sessions when
// the primary changes.

let cluster: BinraftCluster;
const ssl = { rejectUnauthorized: false };
const password = 'pässword';

function loginOf(user: string, port = cluster.node('n1').readWritePort): ConnectionOptions {
  const connection = { host: '127.0.0.1', port, connectTimeout: 120_000, multipleStatements: true };
  return { ...connection, user, password, database: 'shop' };
}

async function connect(login: ConnectionOptions) {
  const session = await createConnection(login);
  session.on('error', () => undefined);
  return Object.assign(session, { [Symbol.asyncDispose]: async () => session.destroy() });
}

/** Returns the first value of the result. The session ends at once. */
async function administer(sql: string): Promise<unknown> {
  const own = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  await using session = await connect({ ...loginOf('administrator'), password: own, database: '' });
  return await scalarOf(session, sql);
}

async function create(account: string, options = '', plugin = 'caching_sha2_password') {
  await administer(`CREATE USER ${account} IDENTIFIED WITH ${plugin} BY '${password}' ${options};
    GRANT ALL ON shop.* TO ${account}`);
}

const limited = (settings: object | null) => `ATTRIBUTE '${JSON.stringify({ binraft: settings })}'`;
const runningOf = (user: string) =>
  administer(`SELECT attribute->>'$.binraft.running' FROM information_schema.user_attributes
    WHERE user = '${user}'`);
const logged = (event: string) =>
  cluster.nodes
    .flatMap(({ id }) => cluster.logOf(id))
    .filter((line) => JSON.stringify(line).includes(event));

async function switchOver(): Promise<void> {
  // A switchover is given up if no replica has caught up yet.
  const isDone = async () => (await cluster.transfer(null)).outcome === 'handed-over' || null;
  await eventually(isDone, 'a switchover');
}

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort: basePortOf('accounts'), isPatient: true });
  await administer(`CREATE DATABASE shop; ${freshSchema};
    CREATE TABLE shop.orders (id INT AUTO_INCREMENT PRIMARY KEY)`);
  await create('reader', limited({ waitMs: 120_000 }));
  await create('fresh', limited({ waitMs: 120_000, staleMs: 0 }));
  await create('shop');
  await create("near@'127.0.0.1'");
  await create('site@localhost');
  await cluster.settled();
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

test.each(beginnings)('fresh reads miss no row: $setUp, $commands', async (beginning) => {
  const leader = await cluster.leader();
  const port = cluster.nodes.find(({ id }) => id !== leader.node)?.readOnlyPort;
  await using writer = await connect(loginOf('shop', leader.ports.readWrite));
  for (const user of ['reader', 'fresh']) {
    await using reader = await connect(loginOf(user, port));
    if (user === 'reader') await reader.query('SET @binraft_stale_ms = 0');
    const operations = await historyOf(beginning, { reader, writer });
    const { verdict } = await checkHistory({ operations, nemesis: [] }, { model: 'set-full' });
    expect(verdict.kind).toBe('valid');
  }
});

test('limits hold under every spelling of the name, and after an error', async () => {
  await create("'zoë'", limited({ running: 0 }));
  for (const { readWritePort: port } of cluster.nodes) {
    for (const login of [loginOf("'zoë'", port), { ...loginOf('zoë', port), charset: 'latin1' }]) {
      await using session = await connect(login);
      await session.query('SET autocommit = 0');
      await expect(session.query('SET nothing = 1')).rejects.toThrow('Unknown system variable');
      await expect(session.query('SELECT * FROM orders')).rejects.toThrow('PROXY_BUSY');
    }
  }
});

test('only an administrator changes the limits of an account', async () => {
  await create('reports', limited({ running: 2 }));
  const alter = `ALTER USER reports IDENTIFIED BY '${password}'`;
  await administer(`${alter} ${limited({ running: 3 })}`);
  await using session = await connect(loginOf('reports'));
  await session.query(`${alter} ATTRIBUTE '{"team": "sales"}'`);
  const lift = `${alter} ${limited(null)}`;
  await expect(session.query(lift)).rejects.toThrow('PROXY_ACCOUNT_PROTECTED');

  const hidden = `SET @s = CONVERT(0x${Buffer.from(lift).toString('hex')} USING utf8mb4);
    PREPARE s FROM @s; EXECUTE s`;
  const scheduled = `CREATE EVENT lift ON SCHEDULE AT NOW() DO BEGIN ${hidden}; END`;
  for (const [round, sql] of [hidden, scheduled].entries()) {
    await using own = await connect(loginOf('reports'));
    // The node ends the session, perhaps before it is answered.
    await own.query(sql).catch(() => undefined);
    await eventually(async () => logged('account-settings-restored')[round] ?? null, sql, 60_000);
    expect(await runningOf('reports')).toBe('3');
  }

  await using author = await connect(loginOf('reports'));
  await author.query(`CREATE PROCEDURE lift() BEGIN ${hidden}; END`);
  await administer('CALL shop.lift()').catch(() => undefined);
  await eventually(async () => logged('account-settings-restored')[2] ?? null, 'it is restored');
  expect(await runningOf('reports')).toBe('3');
});

test('pools of an account made by CREATE USER see no error in two switchovers', async () => {
  const pools = cluster.nodes.map(({ readWritePort }) =>
    createPool({ ...loginOf('shop', readWritePort), allowPublicKeyRetrieval: true }),
  );
  const errors: string[] = [];
  let [writes, isDone] = [0, false];
  const writers = [...pools, ...pools, ...pools].map(async (pool) => {
    for (; !isDone; writes += 1)
      await pool
        .query('INSERT INTO orders VALUES ()')
        .catch((thrown) => errors.push(messageOf(thrown)));
  });
  for (const switches of [true, true, false]) {
    const goal = writes + 200;
    await eventually(async () => writes > goal || null, 'the writes go on');
    if (switches) await switchOver();
  }
  isDone = true;
  await Promise.all(writers);
  await Promise.all(pools.map((pool) => pool.end()));
  expect(errors).toEqual([]);
  expect(await administer('SELECT COUNT(*) FROM shop.orders')).toBe(writes);
});

test('sessions move whatever their account, plugin and way of logging in', async () => {
  await create("'jürgen'");
  await create('secure@localhost', 'REQUIRE SSL');
  await create('sealed', '', 'sha256_password');
  await create('cached');
  await create('rotated');
  await administer('CREATE USER open; GRANT ALL ON shop.* TO open');
  const hasNative = await administer(`SELECT COUNT(*) FROM information_schema.plugins
    WHERE plugin_name = 'mysql_native_password' AND plugin_status = 'ACTIVE'`);
  if (hasNative) await create('native', '', 'mysql_native_password');
  // A direct login puts this password in MySQL's cache without the node seeing it.
  (await connect(loginOf('cached', (await cluster.leader()).ports.mysql))).destroy();
  const logins: ConnectionOptions[] = [
    ...['site', 'near', "'shop'", 'sealed', 'rotated'].map((user) => ({ user })),
    ...['site', 'secure', 'cached'].map((user) => ({ user, ssl })),
    ...(hasNative ? [{ user: 'native' }, { user: 'native', ssl }] : []),
    { user: 'jürgen', charset: 'latin1' },
    { user: 'open', password: '' },
  ];
  await using stack = new AsyncDisposableStack();
  const sessions = [];
  for (const { readWritePort: port } of cluster.nodes) {
    for (const login of logins)
      sessions.push(stack.use(await connect({ ...loginOf('', port), ...login })));
    const changed = stack.use(await connect(loginOf('shop', port)));
    await changed.changeUser({ user: 'near', password });
    sessions.push(changed);
  }
  const before = await Promise.all(
    sessions.map((each) => scalarOf(each, 'SELECT @who := CURRENT_USER()')),
  );
  await administer("ALTER USER rotated IDENTIFIED BY 'new' RETAIN CURRENT PASSWORD");

  for (let round = 0; round < 2; round += 1) {
    await switchOver();
    const sql = "SELECT IF(@who = CURRENT_USER(), @who, 'another')";
    const after = await Promise.all(sessions.map((each) => scalarOf(each, sql).catch(messageOf)));
    expect(after, JSON.stringify(logged('session-not-moved'))).toEqual(before);
  }
});

test('a move gives no access that a new login would not get, and locks no account', async () => {
  await create('locked');
  await create('strict', 'FAILED_LOGIN_ATTEMPTS 1 PASSWORD_LOCK_TIME 1');
  await using locked = await connect(loginOf('locked'));
  await using strict = await connect(loginOf('strict'));
  await administer("ALTER USER locked ACCOUNT LOCK; ALTER USER strict IDENTIFIED BY 'new'");
  expect(await scalarOf(locked, 'SELECT 1')).toBe(1);

  await switchOver();

  for (const session of [locked, strict]) await expect(session.query('DO 1')).rejects.toThrow();
  await using again = await connect({ ...loginOf('strict'), password: 'new' });
  expect(await scalarOf(again, 'SELECT 1')).toBe(1);
});

test('after DISCARD OLD PASSWORD, only sessions with the new password move, and nothing is locked', async () => {
  await create('careful', 'FAILED_LOGIN_ATTEMPTS 1 PASSWORD_LOCK_TIME 1');
  await administer("ALTER USER careful IDENTIFIED BY 'new' RETAIN CURRENT PASSWORD");
  await using stack = new AsyncDisposableStack();
  const pairs = [];
  for (const { readWritePort } of cluster.nodes) {
    const login = loginOf('careful', readWritePort);
    const old = stack.use(await connect(login));
    pairs.push({ old, current: stack.use(await connect({ ...login, password: 'new' })) });
  }
  await administer('ALTER USER careful DISCARD OLD PASSWORD');

  await switchOver();

  for (const { old, current } of pairs) {
    await expect(old.query('DO 1')).rejects.toThrow();
    expect(await scalarOf(current, 'SELECT 1')).toBe(1);
  }
  await using again = await connect({ ...loginOf('careful'), password: 'new' });
  expect(await scalarOf(again, 'SELECT 1')).toBe(1);
});

test('a password file that cannot be applied yet is a warning, and no history stops it', async () => {
  await administer(`ALTER USER app PASSWORD HISTORY 3;
    ALTER USER app IDENTIFIED BY 'the new one' RETAIN CURRENT PASSWORD`);
  const leader = await cluster.leader();
  const untilWarned = (isWarned: boolean) =>
    eventually(
      async () => {
        const status = await cluster.nodeStatus(leader.node);
        const hasWarning = status.problems?.some(({ code }) => code === 'no-app-account');
        return hasWarning === isWarned ? status : null;
      },
      `the warning is ${isWarned ? 'shown' : 'gone'}`,
    );
  await create('backup');
  await administer('GRANT BACKUP_ADMIN ON *.* TO backup');
  await using backup = await connect(loginOf('backup'));
  await backup.query('LOCK INSTANCE FOR BACKUP');

  writeFileSync(join(cluster.directory, 'app.password'), 'the new one');

  expect((await untilWarned(true)).mysql).toMatchObject({ health: 'ok', canServe: true });
  await backup.query('UNLOCK INSTANCE');
  await untilWarned(false);
  await using app = await connect({ ...loginOf('app'), password: 'the new one' });
  expect(await scalarOf(app, 'SELECT 1')).toBe(1);
});

test('a session whose connection was replaced at login gets the correct outcome after a crash', async () => {
  const leader = await cluster.leader();
  await using stack = new AsyncDisposableStack();
  const outcomes = [];
  await administer('DELETE FROM shop.orders');
  for (const { readWritePort } of cluster.nodes) {
    const session = stack.use(await connect(loginOf('site', readWritePort)));
    expect(await scalarOf(session, 'SELECT CONNECTION_ID()')).not.toBe(session.threadId);
    await session.query(`CREATE PROCEDURE slow_${readWritePort}()
      BEGIN INSERT INTO orders VALUES (); DO SLEEP(600); END`);
    outcomes.push(session.query(`CALL slow_${readWritePort}()`).then(String, messageOf));
  }
  const count = 'SELECT COUNT(*) FROM shop.orders';
  await eventually(async () => (await administer(count)) === 3 || null, 'all rows are committed');

  if (leader.mysql.pid === null) throw new Error('the primary does not run');
  kill(leader.mysql.pid, 'SIGKILL');

  // A search of the log for the id of the greeting would end in PROXY_NOT_EXECUTED.
  for (const outcome of await Promise.all(outcomes))
    expect(outcome).toMatch(/^PROXY_OUTCOME_UNKNOWN/);
});
