import { expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { loadTimeZones } from '../../node/time-zones.ts';
import { testAccount } from '../support/mysql-server.ts';
import { scalarOf } from './proxy-support.ts';
import { startPrimary } from './source-support.ts';

test('a server without named time zones loads them from its host, once', async () => {
  await using server = await startPrimary(1);
  const { installation } = server;
  const { port } = server.server;
  const options = { installation, port, account: testAccount, clock: new SystemClock() };
  expect(await loadTimeZones(options)).toBeGreaterThan(400);

  const connection = await server.connect();
  const local = "CAST(CONVERT_TZ('2026-07-01 12:00:00', 'UTC', 'Europe/Berlin') AS CHAR)";
  expect(await scalarOf(connection, `SELECT ${local}`)).toBe('2026-07-01 14:00:00');
  const executed = await scalarOf(connection, 'SELECT @@gtid_executed');
  expect(executed).toMatch(/:1$/);
  expect(await loadTimeZones(options)).toBe(0);
  expect(await scalarOf(connection, 'SELECT @@gtid_executed')).toBe(executed);
});
