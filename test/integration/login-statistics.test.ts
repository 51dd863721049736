import type { RowDataPacket } from 'mysql2/promise';
import { expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { startTestMySql } from '../support/mysql-server.ts';

const names = 600;

test.each([
  ['without statistics', false, {}, 0],
  ['with statistics', true, {}, 512],
  ['with a smaller limit', true, { performance_schema_users_size: '128' }, 128],
])(
  'failed logins with ever new names take a limited amount of memory, %s',
  async (_, performanceSchema, extraOptions, usersMax) => {
    await using mysql = await startTestMySql({ tuning: { performanceSchema, extraOptions } });
    const session = await mysql.connect();
    const { port } = mysql.server;

    for (let name = 0; name < names; name += 1) {
      const login = createConnection({ host: '127.0.0.1', port, user: `unknown${name}` });
      await expect(login).rejects.toMatchObject({ sqlState: expect.any(String) });
    }

    const [[rows]] = await session.query<RowDataPacket[]>(`SELECT
      (SELECT COUNT(*) FROM performance_schema.users) AS users,
      (SELECT COUNT(*) FROM performance_schema.accounts) AS accounts`);
    expect(rows?.['users']).toBeLessThanOrEqual(usersMax);
    expect(rows?.['accounts']).toBeLessThanOrEqual(performanceSchema ? 512 : 0);
  },
);
