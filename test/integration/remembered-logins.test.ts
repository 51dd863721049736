import { connect } from 'node:net';
import { authPlugins } from 'mysql2';
import type { ConnectionOptions, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { silentLogger } from '../../base/logger.ts';
import { lookupsPerCount } from '../../mysql-bridge/server/accounts/account-reader.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { AccountLookups } from '../../proxy/account-lookups.ts';
import { rememberedMs } from '../../proxy/core/login/remembered-logins.ts';
import { eventually, until } from '../support/eventually.ts';
import { FakeClock } from '../support/fake-clock.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import { serve, startAppServer, startProxy, type TestProxy } from './proxy-support.ts';

// When a login needs the main thread and a statement of the proxy, and what the lookups cost.

let server: TestMySql;
let proxy: TestProxy;
let root: Awaited<ReturnType<TestMySql['connect']>>;
let lookups = 0;
let isSettled = true;

beforeAll(async () => {
  server = await startAppServer(1);
  proxy = await startProxy({
    ...server.logins,
    workers: 1,
    balancers: ['127.0.0.7/32'],
    areAccountsSettled: () => isSettled,
    readAccounts: (users) => {
      lookups += 1;
      return server.logins.readAccounts(users);
    },
  });
  serve(proxy, server);
  root = await server.connect();
  await root.query(`CREATE USER far IDENTIFIED BY ''; CREATE USER near@'127.%' IDENTIFIED BY '';
    CREATE USER mapped IDENTIFIED WITH sha256_password BY 'p'; CREATE USER guarded IDENTIFIED BY 'p'`);
});

beforeEach(() => {
  isSettled = true;
  proxy.proxy.forgetLogins();
});

afterAll(async () => {
  await proxy[Symbol.asyncDispose]();
  await server[Symbol.asyncDispose]();
});

function dial(from: string) {
  const port = proxy.proxy.ports.readWrite;
  const stream = connect({ host: '127.0.0.1', port, localAddress: '127.0.0.7' });
  stream.write(`PROXY TCP4 ${from} ${from} 1234 3306\r\n`);
  return stream;
}

/** The work that the proxy has done for the login, or the error. */
async function workFor(user: string, from = '10.0.0.5', options: ConnectionOptions = {}) {
  const [stream, before] = [options.stream ?? dial(from), lookups];
  try {
    const session = await createConnection({ stream, user, ...options });
    session.on('error', () => undefined);
    const [[status]] = await session.query<RowDataPacket[]>("SHOW STATUS LIKE 'Com_select'");
    return `${lookups - before} lookups, ${status?.['Value']} statements`;
  } catch (thrown) {
    return messageOf(thrown);
  } finally {
    stream.destroy();
  }
}

const [all, none] = ['1 lookups, 1 statements', '0 lookups, 0 statements'];
const denied = expect.stringMatching(/^Access denied/);

/** A remembered login can expire between two logins on a slow machine. */
const untilRemembered = (...login: Parameters<typeof workFor>) =>
  eventually(async () => (await workFor(...login)) === none || null, 'the login is remembered');

test('a repeated login needs neither the main thread nor a statement, until a change', async () => {
  expect(await workFor('far')).toBe(all);
  await untilRemembered('far');
  proxy.proxy.forgetLogins();
  expect(await workFor('far')).toBe(all);
});

test('another address, spelling or character set is a new login', async () => {
  await untilRemembered('near', '127.0.0.1');
  expect(await workFor('near', '10.0.0.5')).toEqual(denied);
  expect(await workFor("'near'", '127.0.0.1')).toBe(all);
  expect(await workFor('near', '127.0.0.1', { charset: 'latin1_swedish_ci' })).toBe(all);
});

test('nothing is remembered while a change is under way', async () => {
  isSettled = false;
  expect([await workFor('far'), await workFor('far')]).toEqual([all, all]);
});

test('a wrong password is refused after a right one, and the next login asks again', async () => {
  await untilRemembered('guarded', '10.0.0.5', { password: 'p' });
  expect(await workFor('guarded', '10.0.0.5', { password: 'q' })).toEqual(denied);
  expect(await workFor('guarded', '10.0.0.5', { password: 'p' })).toBe(all);
});

test('a session that connected before a change neither uses nor teaches anything', async () => {
  const early = [dial('10.0.0.5'), dial('10.0.0.5')];
  for (const stream of early) await until(() => stream.readableLength > 0, 'it is greeted');
  proxy.proxy.forgetLogins();
  expect(await workFor('far', '', { stream: early[0] })).toBe(all);
  expect(await workFor('far')).toBe(all);
  expect(await workFor('far', '', { stream: early[1] })).toBe(all);
});

test('a change in the middle of a remembered login makes the proxy ask the server', async () => {
  await untilRemembered('guarded', '10.0.0.5', { password: 'p' });
  await root.query('FLUSH LOCAL PRIVILEGES');
  const onServerPublicKey = () => proxy.proxy.forgetLogins();

  const plugin = authPlugins.caching_sha2_password({ onServerPublicKey });
  const options = { password: 'p', authPlugins: { caching_sha2_password: plugin } };
  expect(await workFor('guarded', '10.0.0.5', options)).toMatch(/ 1 statements$/);
});

test('with init_connect, and for a proxy user, the server is asked at each login', async () => {
  const repeated = (...login: Parameters<typeof workFor>) =>
    eventually(async () => {
      const work = await workFor(...login);
      return work === all ? null : work;
    }, 'the accounts are remembered');
  await root.query("SET GLOBAL init_connect = 'SET NAMES latin1'");
  expect(await repeated('far')).toBe('0 lookups, 1 statements');
  await root.query(`SET GLOBAL init_connect = '', GLOBAL check_proxy_users = ON,
    GLOBAL sha256_password_proxy_users = ON;
    INSERT INTO mysql.proxies_priv (Host, User, Proxied_host, Proxied_user)
    VALUES ('%', 'mapped', '%', 'far'); FLUSH PRIVILEGES`);
  expect(await repeated('mapped', '10.0.0.5', { password: 'p' })).toBe('0 lookups, 1 statements');
});

test('a change that root makes outside the log counts after a moment, also under load', async () => {
  await untilRemembered('far');
  await root.query("SET sql_log_bin = OFF; RENAME USER far TO far@'127.%'");
  await expect.poll(() => workFor('far'), { interval: 10, timeout: 60_000 }).toEqual(denied);
});

test('an account that root makes ask for TLS outside the log is noticed after a moment', async () => {
  const clock = new FakeClock();
  const sources = { ...server.logins, areAccountsSettled: () => true, logger: silentLogger, clock };
  const accounts = new AccountLookups(sources);
  const needsTls = async () => (await accounts.ask('near', { hasTls: true }))?.needsTls;
  expect(await needsTls()).toBe(false);

  await root.query('SET sql_log_bin = OFF; CREATE USER careful REQUIRE SSL');
  clock.advance(rememberedMs);

  expect(await needsTls()).toBe(true);
  await root.query('DROP USER careful');
});

async function rowsRead(): Promise<number> {
  const [rows] = await root.query<RowDataPacket[]>("SHOW GLOBAL STATUS LIKE 'Handler_read%'");
  return rows.reduce((sum, row) => sum + Number(row['Value']), 0);
}

/** The rows that each lookup reads on average, until the hosts have been counted again. */
async function rowsPerLookup(): Promise<number> {
  const before = await rowsRead();
  for (let count = 0; count < lookupsPerCount; count += 1)
    await server.logins.readAccounts(['far']);
  return ((await rowsRead()) - before) / lookupsPerCount;
}

test('a lookup among 10,000 accounts reads a few rows, and sees no open transaction', async () => {
  const hostsOf = async (user: string) =>
    (await server.logins.readAccounts([user])).map((account) => account.host).toSorted();
  const insert = `INSERT INTO mysql.user (User, Host, ssl_cipher, x509_issuer, x509_subject)`;
  await root.query(`SET cte_max_recursion_depth = 10000; ${insert}
    WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10000)
    SELECT CONCAT('many', i DIV 4), CONCAT('10.0.0.', i % 4), '', '', '' FROM n`);
  const hosts = [0, 1, 2, 3].map((last) => `10.0.0.${last}`);
  expect(await hostsOf('many77')).toEqual(hosts);
  expect(await rowsPerLookup()).toBeLessThan(200);

  await root.query(`BEGIN; DELETE FROM mysql.user WHERE User = 'many77' AND Host < '10.0.0.2';
    ${insert} VALUES ('many77', '10.0.0.10', '', '', ''), ('many76', '1', '', '', '')`);
  expect(await hostsOf('many77')).toEqual(hosts);
  await root.query('COMMIT');
  expect(await hostsOf('many77')).toEqual(['10.0.0.10', '10.0.0.2', '10.0.0.3']);
});

test('of many open accounts, only the hosts and the unusual users are read', async () => {
  await root.query(`CREATE USER odd@'db.example', odd@'%', ciphered REQUIRE NONE;
    ALTER USER ciphered REQUIRE CIPHER 'x'; CREATE USER certified REQUIRE X509;
    CREATE USER shut@'db.example' ACCOUNT LOCK`);
  const unusual = { isHost: (host: string) => host === 'db.example', isCertificate: true };
  const read = await server.logins.readOpenAccounts({ ownUsers: ['binraft'], unusual });
  const plain = { needsCertificate: false, needsCipher: false };
  expect(read.hosts).toEqual(expect.arrayContaining(['%', '10.0.0.3', 'db.example']));
  expect(read.hosts).not.toContain('localhost');
  expect(new Set(read.unusual)).toEqual(
    new Set([
      { user: 'odd', host: '%', ...plain },
      { user: 'odd', host: 'db.example', ...plain },
      { user: 'ciphered', host: '%', ...plain, needsCipher: true },
      { user: 'certified', host: '%', ...plain, needsCertificate: true },
    ]),
  );
});

test('if each account has a host of its own, a lookup scans and does not skip', async () => {
  await root.query("UPDATE mysql.user SET Host = CONCAT(User, Host) WHERE User LIKE 'many%'");
  const seeks = async () => {
    const [[row]] = await root.query<RowDataPacket[]>("SHOW GLOBAL STATUS LIKE 'Handler_read_key'");
    return Number(row?.['Value']);
  };
  const crowd = Array.from({ length: 20 }, (_, at) => `user${at}`);
  for (let count = 0; count < lookupsPerCount; count += 1) await server.logins.readAccounts(crowd);

  const before = await seeks();
  expect(await server.logins.readAccounts(['many78'])).toHaveLength(4);
  expect((await seeks()) - before).toBeLessThan(100);
});
