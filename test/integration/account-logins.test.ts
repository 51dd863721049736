import { connect } from 'node:net';
import { userInfo } from 'node:os';
import type { ConnectionOptions } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { AccountLookups } from '../../proxy/account-lookups.ts';
import { eventually } from '../support/eventually.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import {
  accountBy,
  scalarOf,
  serve,
  startAppServer,
  startProxy,
  type TestProxy,
} from './proxy-support.ts';

// Which account a login through the proxy leads to, however the user's name is spelled.

const longName = '日'.repeat(32);
const systemUser = userInfo().username;
const refusals: string[] = [];
let server: TestMySql;
let proxy: TestProxy;

beforeAll(async () => {
  server = await startAppServer(1);
  proxy = await startProxy({
    ...server.logins,
    balancers: ['127.0.0.7/32'],
    logger: {
      ...silentLogger,
      warn: (event, fields) => void refusals.push(`${event}: ${fields?.['reason']}`),
    },
  });
  serve(proxy, server);
  const root = await server.connect();
  const near = ['near', 'jürgen', longName].map((user) => `${user}@127.0.0.0/8`);
  const others = ['site@localhost', 'both@localhost', 'both@%', 'named@db.example', 'old@%'];
  for (const account of [...near, ...others])
    await root.query("CREATE USER ?@? IDENTIFIED BY 'p'", account.split('@'));
  await root.query(
    `ALTER USER root@localhost IDENTIFIED BY 'p'; ALTER USER old PASSWORD EXPIRE;
     CREATE USER open@localhost;
     CREATE USER sealed@localhost IDENTIFIED WITH sha256_password BY 'p';
     INSTALL PLUGIN auth_socket SONAME 'auth_socket.so';
     CREATE USER trusting@localhost IDENTIFIED WITH auth_socket AS ?`,
    [systemUser],
  );
});

afterAll(async () => {
  await proxy[Symbol.asyncDispose]();
  await server[Symbol.asyncDispose]();
});

/** Logs in through a load balancer that reports the client address `from`. */
function logIn(from: string, user: string, options: ConnectionOptions = {}) {
  const port = proxy.proxy.ports.readWrite;
  const stream = connect({ host: '127.0.0.1', port, localAddress: '127.0.0.7' });
  stream.write(`PROXY TCP${from.includes(':') ? 6 : 4} ${from} ${from} 1234 3306\r\n`);
  return createConnection({ stream, user, password: 'p', ...options });
}

const accountOf = (...login: Parameters<typeof logIn>) => accountBy(() => logIn(...login));
const denied = expect.stringMatching(/^Access denied/);

test.each([
  ["'near'", 'utf8mb4_general_ci', 'near'],
  ['jürgen', 'latin1_swedish_ci', 'jürgen'],
  ["'jürgen'", 'cp850_general_ci', 'jürgen'],
  [longName, 'utf8mb4_general_ci', longName],
])('the name %s in %s counts as that of its account', async (name, charset, user) => {
  expect(await accountOf('10.0.0.5', name, { charset })).toEqual(denied);
  const session = await logIn('127.0.0.1', name, { charset });
  const { sessions } = await proxy.proxy.sessions();
  expect(sessions.find(({ connectionId }) => connectionId === session.threadId)?.user).toBe(user);
  session.destroy();
});

test('a name that MySQL cuts down to that of an account does not get the account', async () => {
  expect(await accountOf('10.0.0.5', `${longName}more`)).toEqual(denied);
});

test('a name that no account can have is refused, and the logins beside it succeed', async () => {
  const names = ['both', 'bob😀', 'both', 'x'.repeat(33), 'both', "\\'?", 'both'];
  const accounts = await Promise.all(names.map((name) => accountOf('10.0.0.5', name)));
  expect(accounts).toEqual(names.map((name) => (name === 'both' ? 'both@%' : denied)));
});

test('a user for whom the query of accounts fails does not fail the others in it', async () => {
  const clock = new SystemClock();
  const lookups = new AccountLookups({ ...server.logins, logger: silentLogger, clock });
  const root = await server.connect();
  await root.query(`SET cte_max_recursion_depth = 10000;
    INSERT INTO mysql.user (User, Host, ssl_cipher, x509_issuer, x509_subject)
    WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10000)
    SELECT 'many', i, '', '', '' FROM n`);

  const found = await Promise.all(['near', 'many', 'both'].map((user) => lookups.ask(user)));

  await root.query("DELETE FROM mysql.user WHERE User = 'many'");
  expect(found.map((lookup) => lookup?.accounts.length)).toEqual([1, undefined, 2]);
});

test("the nodes' own account is refused under any spelling", async () => {
  const { password } = server.account;
  for (const name of ['binraft', "'binraft'"])
    expect(await accountOf('127.0.0.1', name, { password })).toEqual(denied);
});

test('a user whose password has expired logs in to change it', async () => {
  const session = await logIn('10.0.0.5', 'old', { flags: ['CAN_HANDLE_EXPIRED_PASSWORDS'] });
  await session.query("SET PASSWORD = 'q'");
  expect(await scalarOf(session, 'SELECT CURRENT_USER()')).toBe('old@%');
  session.destroy();
});

describe.each([
  ['the port', ['%']],
  ['the socket', ['%', 'localhost']],
])('when the proxy first connects to %s', (_, hosts) => {
  beforeAll(async () => {
    proxy.proxy.setAccountHosts(hosts);
    // This empties MySQL's password cache.
    await (await server.connect()).query('FLUSH PRIVILEGES');
  });

  test('an account at localhost admits the clients on loopback, and no others', async () => {
    for (const from of ['127.0.0.1', '::1']) {
      for (const user of ['site', 'both', 'sealed'])
        expect(await accountOf(from, user)).toBe(`${user}@localhost`);
      expect(await accountOf(from, 'site', { password: 'wrong' })).toEqual(denied);
    }
    expect(await accountOf('127.0.0.1', 'near')).toBe('near@127.0.0.0/8');
    expect(await accountOf('10.0.0.5', 'both')).toBe('both@%');
    expect(await accountOf('10.0.0.5', 'site')).toEqual(denied);
  });

  test.each([
    ['root', 'p'],
    ["'root'", 'p'],
    ['trusting', ''],
    ['open', ''],
  ])('%s stays on the socket, also in a change of user', async (user, password) => {
    expect(await accountOf('127.0.0.1', user, { password })).toEqual(denied);
    const session = await logIn('127.0.0.1', 'site');
    session.on('error', () => undefined);
    await session.changeUser({ user: 'both', password: 'p' });
    await expect(session.changeUser({ user, password })).rejects.toThrow('Access denied');
  });

  test('KILL QUERY finds a session by the id of its greeting', async () => {
    const [slow, other] = [await logIn('127.0.0.1', 'site'), await logIn('127.0.0.1', 'site')];
    const slept = scalarOf(slow, 'SELECT SLEEP(600)');
    const sleeping =
      "SELECT MAX(id) FROM performance_schema.processlist WHERE info LIKE 'SELECT SLEEP%'";
    await eventually(() => scalarOf(other, sleeping), 'the statement runs', 20_000);
    await other.query(`KILL QUERY ${slow.threadId}`);
    expect(await slept).toBe(1);
    for (const session of [slow, other]) session.destroy();
  });
});

test.each([
  ['127.0.0.1', 'root', "login-refused: 'root'@'localhost' can log in only on"],
  ['10.0.0.5', 'named', "login-refused: 'named'@'db.example' has a host name"],
])('the log says why a client at %s cannot log in as %s', async (from, user, line) => {
  expect(await accountOf(from, user)).toEqual(denied);
  await expect.poll(() => refusals.at(-1)).toContain(line);
});
