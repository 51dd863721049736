import { expect, test } from 'vitest';
import { rowBytesMax } from '../../mysql-bridge/server/config/row-limit.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { startTestMySql } from '../support/mysql-server.ts';

// The limit counts the memory of one row change, and no other. It is lowered here, so that small
// rows pass it; `test/load/large.ts` has the true size.

const limit = 'SELECT @@GLOBAL.connection_memory_limit AS bytes';
const megabytes = (count: number): string => `REPEAT('x', ${count * 1e6})`;

test.each([false, true])(
  'a row change above the limit is refused before the binlog, with statistics %s',
  async (performanceSchema) => {
    await using mysql = await startTestMySql({ tuning: { performanceSchema } });
    const root = await mysql.connect();
    expect((await root.query(limit))[0]).toEqual([{ bytes: rowBytesMax }]);
    await root.query(`SET GLOBAL rpl_semi_sync_source_enabled = OFF, GLOBAL read_only = OFF;
      CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, a LONGBLOB, b LONGBLOB);
      CREATE USER app; GRANT ALL ON d.* TO app; SET GLOBAL connection_memory_limit = 10000000`);
    const asApp = async (sql: string): Promise<unknown> => {
      const app = await createConnection({ socketPath: mysql.server.socketPath, user: 'app' });
      app.on('error', () => undefined);
      return await app.query(sql).finally(() => app.destroy());
    };
    const executed = async (): Promise<unknown> =>
      (await root.query('SELECT @@GLOBAL.gtid_executed'))[0];

    await asApp(`SELECT LENGTH(${megabytes(30)})`);
    const rows = [1, 2, 3].map((id) => `(${id}, ${megabytes(4)}, ${megabytes(4)})`);
    await asApp(`INSERT INTO d.t VALUES ${rows.join()}`);
    const before = await executed();

    for (const sql of [
      `INSERT INTO d.t VALUES (4, ${megabytes(6)}, ${megabytes(6)})`,
      `INSERT IGNORE INTO d.t VALUES (4, ${megabytes(6)}, ${megabytes(6)})`,
      'UPDATE d.t SET id = 9 WHERE id = 1',
    ])
      await expect(asApp(sql), sql).rejects.toMatchObject({ errno: 4082 });
    await expect(asApp('SET connection_memory_limit = 99000000')).rejects.toMatchObject({
      errno: 1227,
    });
    expect(await executed()).toEqual(before);

    // MySQL decides at the login whether the limit binds a connection.
    await root.query(`CREATE USER boss, nobody; GRANT INSERT, CONNECTION_ADMIN ON *.* TO boss`);
    const asBoss = async (loginUser: string, id: number): Promise<unknown> => {
      const boss = await createConnection({ socketPath: mysql.server.socketPath, user: loginUser });
      boss.on('error', () => undefined);
      await boss.changeUser({ user: 'boss' });
      const sql = `INSERT INTO d.t VALUES (${id}, ${megabytes(6)}, ${megabytes(6)})`;
      return await boss.query(sql).finally(() => boss.destroy());
    };
    await expect(asBoss('boss', 5)).resolves.toBeDefined();
    await expect(asBoss('nobody', 6)).rejects.toMatchObject({ errno: 4082 });
  },
);

test('a configured connection_memory_limit is kept', async () => {
  const extraOptions = { 'connection-memory-limit': '50000000' };
  await using mysql = await startTestMySql({ tuning: { extraOptions } });

  expect((await (await mysql.connect()).query(limit))[0]).toEqual([{ bytes: 50_000_000 }]);
});
