import { expect, test } from 'vitest';
import { routeOf } from '../../../../mysql-bridge/replication/source/query-route.ts';

test.each([
  ['SELECT * FROM server_id', 'primary'],
  ['SELECT @@server_id, id FROM t', 'primary'],
  ["INSERT INTO t VALUES ('show master status')", 'primary'],
  ['SHOW GRANTS FOR app', 'primary'],
  [`SELECT '${'x'.repeat(5000)}'`, 'primary'],
  ['SELECT @@GLOBAL.SERVER_UUID', 'source'],
  ['select /* tool */@@global.log_slave_updates', 'source'],
  ["SHOW VARIABLES LIKE 'rpl_semi_sync_master_enabled';", 'source'],
  ['/* tool */ KILL QUERY 2000000007', 'source'],
  ['KILL 7', 'primary'],
  ['FLUSH BINARY LOGS', 'source'],
  ['SHOW  MASTER\nSTATUS', 'end-of-log'],
  ['show /* tool */ grants for current_user()', 'primary-instead'],
])('statement %# of a tool goes to whoever has the right answer', (sql, kind) => {
  expect(routeOf(sql).kind).toBe(kind);
});

test('among other variables too, the source says that it has the updates of all servers', () => {
  expect(routeOf('SELECT @@global.log_bin,\n @@GLOBAL.log_slave_updates')).toEqual({
    kind: 'primary-instead',
    sql: 'SELECT @@global.log_bin,\n 1 AS `@@GLOBAL.log_slave_updates`',
  });
});
