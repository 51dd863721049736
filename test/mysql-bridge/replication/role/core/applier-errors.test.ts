import { expect, test } from 'vitest';
import {
  applierFailureOf,
  classifyApplierError,
} from '../../../../../mysql-bridge/replication/role/core/applier-errors.ts';

const gtid = '7f17557e-fb0b-11f1-b4a4-e1a182a9c8ee:5';
const place = `Worker 1 failed executing transaction '${gtid}' at source log binraft.000000000002, end_log_pos 1881; `;

test('the applier error of MySQL 9.7 for a statement is parsed', () => {
  const message = `${place}Error 'Plugin 'mysql_no_login' is not loaded' on query. Default database: ''. Query: 'CREATE USER 'owner'@'%' IDENTIFIED WITH 'mysql_no_login''`;

  const failure = applierFailureOf({ gtid, number: 1524, message });

  expect(failure).toEqual({
    gtid,
    number: 1524,
    error: "Plugin 'mysql_no_login' is not loaded",
    statement: "CREATE USER 'owner'@'%' IDENTIFIED WITH 'mysql_no_login'",
  });
  expect(classifyApplierError(failure)).toEqual({ kind: 'server', plugin: 'mysql_no_login' });
});

test.each(['source log ', 'master log binraft.000000000014'])(
  'the position of a row event is found after "%s"',
  (file) => {
    const message = `Worker 1 failed executing transaction '${gtid}' at ${file}, end_log_pos 7; Could not execute Delete_rows event on table shop.t; Can't find record in 't', Error_code: 1032; handler error HA_ERR_KEY_NOT_FOUND; the event's ${file}, end_log_pos 7`;

    expect(applierFailureOf({ gtid, number: 1032, message }).position).toBe(7);
  },
);

test('the applier error for a row event is parsed, and an unknown form is kept whole', () => {
  const rows = `${place}Could not execute Delete_rows event on table shop.t; Can't find record in 't', Error_code: 1032; handler error HA_ERR_KEY_NOT_FOUND; the event's source log FIRST, end_log_pos 1881`;

  expect(applierFailureOf({ gtid, number: 1032, message: rows })).toEqual({
    gtid,
    number: 1032,
    error: "Can't find record in 't'",
    statement: 'Delete_rows on shop.t',
    position: 1881,
  });
  expect(applierFailureOf({ gtid: '', number: 1, message: 'something else' })).toEqual({
    gtid: '',
    number: 1,
    error: 'something else',
    statement: '',
  });
});

test.for([
  [1114, "The table '#sql-1' is full", { kind: 'passing', lacks: 'free disk space' }],
  [
    1030,
    "Got error 28 - 'No space left on device' from storage engine",
    { kind: 'passing', lacks: 'free disk space' },
  ],
  [
    1026,
    "Error writing file './x' (errno: 28 - No space left on device)",
    { kind: 'passing', lacks: 'free disk space' },
  ],
  [
    1005,
    "Can't create table 't' (errno: 12 - Cannot allocate memory)",
    { kind: 'passing', lacks: 'memory' },
  ],
  [
    3675,
    "Create table/tablespace 'n' failed, as disk is full",
    { kind: 'passing', lacks: 'free disk space' },
  ],
  [
    13133,
    "Create table/tablespace 'n' failed, as disk is full.",
    { kind: 'passing', lacks: 'free disk space' },
  ],
  [
    3884,
    'Storage engine could not allocate temporary tablespace for this session.',
    { kind: 'passing', lacks: 'free disk space' },
  ],
  [
    3,
    "Error writing file 'psyfd=21' (OS errno 28 - No space left on device)",
    { kind: 'passing', lacks: 'free disk space' },
  ],
  [
    1030,
    "Got error 204 - 'No more room in disk' from storage engine",
    { kind: 'passing', lacks: 'free disk space' },
  ],
  [
    1528,
    'Failed to create TABLESPACE ts',
    { kind: 'passing', lacks: 'disk space, or a free path for the file' },
  ],
  [1205, 'Lock wait timeout exceeded', { kind: 'passing', lacks: 'a lock' }],
  [1317, 'Query execution was interrupted', { kind: 'passing', lacks: 'another try' }],
  [13121, 'Relay log read failure', { kind: 'relay-log' }],
  [1118, 'Row size too large', { kind: 'server', plugin: null }],
  [1524, "Plugin 'x; DROP' is not loaded", { kind: 'server', plugin: null }],
  [1062, "Duplicate entry '1' for key 't.PRIMARY'", { kind: 'data' }],
  [1146, "Table 'shop.t' doesn't exist", { kind: 'data' }],
  [9999, 'of which nothing is known', { kind: 'data' }],
] as const)('%i %s', ([number, error, expected]) => {
  expect(classifyApplierError({ number, error })).toEqual(expected);
});
