import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { startTestMySql, testInstallation } from '../support/mysql-server.ts';
import { accountBy } from './proxy-support.ts';
import { makeWritable } from './source-support.ts';

// If MySQL let a proxy user become any account, one could stand in for accounts whose host pattern
// does not match binraft's connections.

test('a proxy user becomes another account only if its host fits the connection', async () => {
  // MySQL 8 has no proxy users for its default plugin.
  const isOld = (await testInstallation()).version.startsWith('8.');
  const plugin = isOld ? 'mysql_native_password' : 'caching_sha2_password';
  const extraOptions = {
    check_proxy_users: 'ON',
    loose_mysql_native_password: 'ON',
    [`${plugin}_proxy_users`]: 'ON',
  };
  await using server = await startTestMySql({ tuning: { extraOptions } });
  await makeWritable(server);
  const root = await createConnection({
    socketPath: server.server.socketPath,
    user: 'root',
    password: readFileSync(join(server.directory, 'root.password'), 'utf8').trim(),
  });
  const accounts = [];
  for (const [index, host] of ['%', '127.%', '10.%', '192.168.1.7', 'localhost'].entries()) {
    const names = [`target${index}`, host];
    const user = `proxy${index}`;
    await root.query("CREATE USER ?@? IDENTIFIED BY 'p'", names);
    await root.query(`CREATE USER ? IDENTIFIED WITH ${plugin} BY 'p'`, [user]);
    await root.query('GRANT PROXY ON ?@? TO ?', [...names, user]);
    accounts.push(
      await accountBy(() => {
        const stream = connect({ host: '127.0.0.1', port: server.server.port });
        return createConnection({ stream, user, password: 'p' });
      }),
    );
  }
  root.destroy();
  expect(accounts).toEqual(['target0@%', 'target1@127.%', 'proxy2@%', 'proxy3@%', 'proxy4@%']);
});
