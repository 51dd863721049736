import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { utf8 } from '../../base/bytes.ts';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { AppAccountManager } from '../../mysql-bridge/replication/role/app-account-manager.ts';
import { recordRole } from '../../mysql-bridge/server/accounts/password-record.ts';
import { isHashOf } from '../../mysql-bridge/server/accounts/stored-password.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import { eventually } from '../support/eventually.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import { accountBy, scalarOf, serve, startAppServer, startProxy } from './proxy-support.ts';

// The passwords that a node sets and checks, against the policies and locks of a real server.

const resources = new AsyncDisposableStack();
const clock = new SystemClock();
const locksAtOnce = 'FAILED_LOGIN_ATTEMPTS 1 PASSWORD_LOCK_TIME 1';
let mysql: TestMySql;
let admin: MySqlAdmin;
let root: Connection;

beforeAll(async () => {
  mysql = resources.use(await startAppServer(1));
  const { account, installation, server } = mysql;
  const { adminPort } = server;
  const { version } = installation;
  admin = resources.use(await MySqlAdmin.connect({ adminPort, account, version, clock }));
  root = await mysql.connect();
});
afterAll(() => resources.disposeAsync());

function accountOf(user: string, password: string): Promise<string> {
  return accountBy(() => createConnection({ user, password, socketPath: mysql.server.socketPath }));
}

test("a password is checked against the hash of each of the server's plugins", async () => {
  const plugins = await scalarOf(
    root,
    `SELECT GROUP_CONCAT(plugin_name) FROM information_schema.plugins
     WHERE plugin_name LIKE '%password' AND plugin_status = 'ACTIVE'`,
  );
  for (const plugin of String(plugins).split(','))
    for (const password of ['', 'p', 'pä$$😀', 'x'.repeat(32), 'long'.repeat(50)]) {
      await root.query(`ALTER USER other IDENTIFIED WITH ${plugin} BY ?`, [password]);
      const stored = (await admin.accountReader.readAccounts(['other']))[0]?.storedPassword ?? '';
      expect(await isHashOf(stored, utf8(password)), plugin).toBe(true);
      expect(await isHashOf(stored, utf8(`${password}x`)), plugin).toBe(false);
    }
});

test.each([
  ['history', 'PASSWORD HISTORY 3'],
  ['reuse', 'PASSWORD REUSE INTERVAL 365 DAY'],
  ['careful', 'PASSWORD REQUIRE CURRENT'],
  ['strict', locksAtOnce],
])('the file changes the password of %s, which keeps its %s', async (user, policy) => {
  await admin.ensureAppAccount({ user, password: 'old' });
  await root.query(`ALTER USER '${user}' ${policy}`);
  await root.query(`ALTER USER '${user}' IDENTIFIED BY 'nëw' RETAIN CURRENT PASSWORD`);

  for (const password of ['nëw', 'third', 'by SQL']) {
    // The last one is in MySQL's history of the account, but no file has had it.
    if (password === 'by SQL')
      for (const earlier of [password, 'also by SQL'])
        await root.query(`ALTER USER '${user}' IDENTIFIED BY '${earlier}'`);
    await admin.ensureAppAccount({ user, password });
    expect(await accountOf(user, password)).toBe(`${user}@%`);
    expect(await accountOf(user, 'old')).toBe(`${user}@%`);
    await root.query(`ALTER USER '${user}' PASSWORD EXPIRE`);
  }

  expect(await scalarOf(root, `SHOW CREATE USER '${user}'`)).toContain(policy);
});

test.each([
  ['expired', 'PASSWORD EXPIRE'],
  ['guarded', locksAtOnce],
])('a newer file takes over the account %s, which SQL has created', async (user, state) => {
  await root.query(`CREATE USER ${user} IDENTIFIED BY 'by SQL' ${state}`);

  await admin.ensureAppAccount({ user, password: 'file', writtenMs: Number.MAX_SAFE_INTEGER });

  expect(await accountOf(user, 'file')).toBe(`${user}@%`);
});

const later = Number.MAX_SAFE_INTEGER;
const denied = expect.stringContaining('Access denied');

test('no file brings back a password that another file or SQL has replaced', async () => {
  const user = 'rotated';
  const ensure = (password: string, writtenMs = later) =>
    admin.ensureAppAccount({ user, password, writtenMs });
  for (const password of ['one', 'two', 'three']) expect(await ensure(password)).toBe('settled');

  expect(await ensure('one')).toBe('outdated');
  expect(await ensure('never applied', 1), 'a host that missed a later change').toBe('outdated');
  expect(await ensure('never applied'), 'also if its file is written again').toBe('outdated');
  expect(await accountOf(user, 'three')).toBe('rotated@%');

  await root.query(`ALTER USER ${user} IDENTIFIED BY 'by SQL'`);
  for (const password of ['three', 'two']) {
    await ensure(password);
    expect(await accountOf(user, password)).toEqual(denied);
  }

  await root.query(`ALTER USER ${user} IDENTIFIED BY 'one'`);
  expect(await ensure('one'), 'SQL may choose a former password').toBe('settled');
});

test('the password that version 0.7.0 has applied last is not forgotten', async () => {
  const user = 'upgraded';
  await admin.ensureAppAccount({ user, password: 'one' });
  await root.query(`ALTER USER '${recordRole}' ATTRIBUTE '{"accounts": {"${user}": null}}'`);

  for (const password of ['two', 'one'])
    await admin.ensureAppAccount({ user, password, writtenMs: later });

  expect(await accountOf(user, 'two')).toBe('upgraded@%');
});

test.each([
  ['dropped', 'DROP USER ?'],
  ['renamed', 'RENAME USER ? TO elsewhere'],
  ['o\'dd "nä.me"', 'DROP USER ?'],
])('the account %s is not created again, whatever its file has', async (user, sql) => {
  await admin.ensureAppAccount({ user, password: 'one' });
  await root.query(sql, [user]);

  for (const password of ['one', 'two'])
    await admin.ensureAppAccount({ user, password, writtenMs: later });

  const [found] = await root.query('SELECT User FROM mysql.user WHERE User = ?', [user]);
  expect(found).toEqual([]);
});

test.each([
  ['closed', 'ACCOUNT LOCK', 'USAGE'],
  ['weaker', '', 'CREATE USER'],
])('the account %s, which SQL has created again, gets nothing back', async (user, state, right) => {
  const account = { user, password: 'one', writtenMs: later, isAdministrator: true };
  await admin.ensureAppAccount(account);
  await root.query(`DROP USER ${user}; CREATE USER ${user} IDENTIFIED BY 'by SQL' ${state};
    GRANT ${right} ON *.* TO ${user} WITH GRANT OPTION`);
  const grants = async () => (await root.query(`SHOW GRANTS FOR ${user}`))[0];
  const before = await grants();

  await admin.ensureAppAccount(account);
  await admin.ensureAppAccount(account);

  expect(await grants()).toEqual(before);
  expect(await accountOf(user, 'one')).toEqual(denied);
});

test('logins with the outdated password of a file do not lock the account, but guesses do', async () => {
  await root.query(`CREATE USER filed IDENTIFIED BY 'file' ${locksAtOnce}`);
  await using proxy = await startProxy({
    ...mysql.logins,
    passwords: new Map([['filed', 'file']]),
  });
  serve(proxy, mysql);
  const logIn = (password: string) => accountBy(() => proxy.connect({ user: 'filed', password }));
  expect(await logIn('file')).toBe('filed@%');

  await root.query("ALTER USER filed IDENTIFIED BY 'by SQL'");

  expect(await logIn('file')).toMatch(/^Access denied/);
  expect(await logIn('by SQL')).toBe('filed@%');
  expect(await logIn('a guess')).toContain('Account is blocked');
});

test.each([true, false])('a failure is waited out only in a new cluster: %s', async (isNew) => {
  const appAccount = { user: `waiting-${isNew}`, password: 'p' };
  const manager = new AppAccountManager({ appAccount }, { clock, logger: silentLogger });
  await root.query('LOCK INSTANCE FOR BACKUP');

  manager.ensure(() => admin, { isNew });

  expect(await eventually(async () => manager.fault, 'it fails')).toContain('Lock wait timeout');
  expect(manager.isReady).toBe(!isNew);
  await root.query('UNLOCK INSTANCE');
  await eventually(async () => manager.fault === null || null, 'the next attempt succeeds');
  expect(manager.isReady).toBe(true);
});

test('a password from the history gets the storage format that the server enforces', async ({
  skip,
}) => {
  if (mysql.installation.version.startsWith('8.')) skip('MySQL 8 has only one format');
  await root.query(`SET GLOBAL caching_sha2_password_storage_format = 'PBKDF2_SHA512',
    GLOBAL caching_sha2_password_enforce_storage_format = ON, GLOBAL password_history = 3`);

  await admin.ensureAppAccount({ user: 'modern', password: 'first' });
  for (const password of ['one', 'two'])
    await root.query(`ALTER USER modern IDENTIFIED BY '${password}'`);
  await admin.ensureAppAccount({ user: 'modern', password: 'one' });

  expect(await accountOf('modern', 'one')).toBe('modern@%');
  const stored = (await admin.accountReader.readAccounts(['modern']))[0]?.storedPassword ?? '';
  expect([stored.slice(0, 3), await isHashOf(stored, utf8('one'))]).toEqual(['$B$', true]);
});
