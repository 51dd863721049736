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
])(
  'statement %# of a tool is routed to the binlog port or the primary, as it requires',
  (sql, kind) => {
    expect(routeOf(sql).kind).toBe(kind);
  },
);

test('log_replica_updates reads as on, also in a query with other variables', () => {
  expect(routeOf('SELECT @@global.log_bin,\n @@GLOBAL.log_slave_updates')).toEqual({
    kind: 'primary-instead',
    sql: 'SELECT @@global.log_bin,\n 1 AS `@@GLOBAL.log_slave_updates`',
  });
});
