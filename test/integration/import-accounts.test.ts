import type { RowDataPacket } from 'mysql2/promise';
import { expect, test } from 'vitest';
import { readClusterAccounts } from '../../cli/import/cluster-accounts.ts';
import { planAccounts } from '../../cli/import/core/accounts.ts';
import { readAccountStates } from '../../cli/import/move/login-check.ts';
import { OldServer } from '../../cli/import/old-server.ts';
import { ensureAppAccount } from '../../mysql-bridge/server/accounts/app-account.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { runMySqlClient } from '../support/mysql-client.ts';
import { addressOf, startSource } from '../support/source-server.ts';
import { serve, startAppServer, startProxy } from './proxy-support.ts';
import { clock } from './source-support.ts';

test('imported accounts have both passwords, and the privileges of the same GRANT by hand', async () => {
  await using source = await startSource({ series: '8.0' });
  using old = await OldServer.open(addressOf(source));
  const grant = 'GRANT SELECT, RELOAD, PROCESS, LOCK TABLES, REPLICATION CLIENT ON *.* TO';
  const options = {
    backup: '',
    careful: 'PASSWORD HISTORY 3 PASSWORD REQUIRE CURRENT',
    expired: 'PASSWORD EXPIRE',
  };
  for (const [user, option] of Object.entries(options)) {
    await old.query(`CREATE USER ${user} IDENTIFIED BY 'older'`);
    await old.query(`ALTER USER ${user} IDENTIFIED BY 'newer' RETAIN CURRENT PASSWORD ${option}`);
  }
  await old.query(`${grant} backup`);
  await using mysql = await startAppServer(1);
  const login = { user: 'administrator', password: 'secret' };
  const control = new SqlConnection(
    { ...mysql.account, endpoint: { kind: 'socket', path: mysql.server.socketPath } },
    clock,
  );
  await ensureAppAccount({
    account: { ...login, isAdministrator: true },
    control,
    matches: new Map(),
  });
  control.close();
  await using proxy = await startProxy({ workers: 1, administrator: login.user });
  serve(proxy, mysql);
  const administrator = await proxy.connect(login);
  const run = async (sql: string) => (await administrator.query<RowDataPacket[]>(sql))[0];

  const { steps, findings } = planAccounts(
    await old.accounts(),
    await readClusterAccounts({ run }, []),
  );
  // An import repeats a step whose answer was lost.
  for (const { sql } of steps.flatMap((step) => [step, step])) await run(sql);

  for (const user of ['backup', 'careful'])
    for (const password of ['older', 'newer']) await proxy.connect({ user, password });
  const statesAt = async (ask: OldServer['query']) =>
    (await readAccountStates(ask))
      .filter(({ user }) => user in options)
      .map((state) => ({ ...state, passwordChangedSeconds: 0 }));
  expect(await statesAt(run)).toEqual(await statesAt((sql) => old.query(sql)));
  await run("CREATE USER by_hand IDENTIFIED BY 'any'");
  await run(`${grant} by_hand`);
  const grantsOf = async (user: string) =>
    JSON.stringify(await run(`SHOW GRANTS FOR ${user}`)).replaceAll(user, '');
  expect(await grantsOf('backup')).toBe(await grantsOf('by_hand'));
  await run('CREATE DATABASE dumped');
  const where = ['--host=127.0.0.1', `--port=${administrator.config.port}`];
  expect(
    await runMySqlClient('mysqldump', [
      ...where,
      '-ubackup',
      '-polder',
      '--get-server-public-key',
      '--single-transaction',
      'dumped',
    ]),
  ).toMatchObject({ status: 0 });
  expect(findings.filter(({ what }) => what === 'backup@%')).toEqual([]);
});
