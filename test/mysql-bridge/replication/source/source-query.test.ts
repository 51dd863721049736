import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  answerQuery,
  type SourceFacts,
} from '../../../../mysql-bridge/replication/source/source-query.ts';

const systemVariables = new Map([
  ['server_id', '900'],
  ['server_uuid', 'bbbbbbbb-0000-0000-0000-000000000001'],
  ['gtid_mode', 'ON'],
  ['binlog_checksum', 'CRC32'],
  ['version', '9.7.4'],
  ['version_comment', 'binraft binlog port'],
  ['log_bin', 'ON'],
  ['gtid_executed', 'a:1-5'],
]);

const facts: SourceFacts = {
  unixSeconds: 1_700_000_000,
  user: 'follower',
  connectionId: 5,
  systemVariables,
  files: [
    { file: 'binraft.000000000001', offset: 4n },
    { file: 'binraft.000000000012', offset: 4n },
  ],
};

function rowOf(sql: string, variables: ReadonlyMap<string, string> = new Map()): unknown {
  const answer = answerQuery(sql, facts, variables);
  return answer.kind === 'rows' ? (answer.rows[0] ?? null) : answer;
}

// What 8.0.26, 8.4 and 9.7 replicas, mysqlbinlog, mysql and go-mysql send before a dump.
test.each([
  ['SELECT UNIX_TIMESTAMP()', ['1700000000']],
  ['SELECT @@GLOBAL.SERVER_ID', ['900']],
  ['SELECT @@GLOBAL.SERVER_UUID', ['bbbbbbbb-0000-0000-0000-000000000001']],
  ['SELECT @@GLOBAL.GTID_MODE', ['ON']],
  ['SELECT VERSION()', ['9.7.4']],
  ['select @@version_comment limit 1', ['binraft binlog port']],
  [
    '/* ApplicationName=x */ select @@version_comment, @@server_id as id ;',
    ['binraft binlog port', '900'],
  ],
  ["SHOW VARIABLES LIKE 'SERVER_ID'", ['server_id', '900']],
  ["SHOW GLOBAL VARIABLES LIKE 'BINLOG_CHECKSUM'", ['binlog_checksum', 'CRC32']],
  ["SHOW VARIABLES LIKE 'no_such_thing'", null],
  ['show global variables like "Gtid_Mode"', ['gtid_mode', 'ON']],
  ["SHOW VARIABLES WHERE Variable_name IN ('rpl_semi_sync_source_enabled', 'x')", null],
  ["SHOW VARIABLES WHERE Variable_name = 'version'", ['version', '9.7.4']],
  ['SELECT @@log_bin', ['1']],
  ['SHOW BINARY LOG STATUS', ['binraft.000000000012', '4', '', '', 'a:1-5']],
  ['show master status;', ['binraft.000000000012', '4', '', '', 'a:1-5']],
  ['select USER()', ['follower']],
  ['SELECT 1', ['1']],
])('%s is answered', (sql, row) => {
  expect(rowOf(sql)).toEqual(row);
});

test('a pattern finds every variable that LIKE would, and files are listed from the first', () => {
  const answer = answerQuery("SHOW VARIABLES LIKE '%\\_id'", facts, new Map());
  expect(answer).toMatchObject({ rows: [['server_id', '900']] });
  const versions = answerQuery("SHOW VARIABLES LIKE 'v%'", facts, new Map());
  expect(versions).toMatchObject({
    rows: [['version'], ['version_comment']].map(([name]) => [name, expect.any(String)]),
  });
  expect(answerQuery('SHOW BINARY LOGS', facts, new Map())).toEqual({
    kind: 'rows',
    columns: [
      { name: 'Log_name', isInteger: false },
      { name: 'File_size', isInteger: true },
      { name: 'Encrypted', isInteger: false },
    ],
    rows: facts.files.map(({ file }) => [file, '4', 'No']),
  });
});

test('what a replica sets can be read back', () => {
  const set = answerQuery(
    "SET @master_binlog_checksum = @@global.binlog_checksum, @source_binlog_checksum = @@global.binlog_checksum, @source_heartbeat_period= 15000000000, @replica_uuid='a,b'",
    facts,
    new Map(),
  );

  expect(set).toEqual({
    kind: 'variables-set',
    variables: new Map([
      ['master_binlog_checksum', 'CRC32'],
      ['source_binlog_checksum', 'CRC32'],
      ['source_heartbeat_period', '15000000000'],
      ['replica_uuid', 'a,b'],
    ]),
  });
  if (set.kind !== 'variables-set') return;
  expect(rowOf('SELECT @source_binlog_checksum', set.variables)).toEqual(['CRC32']);
  expect(rowOf('SELECT @never_set', set.variables)).toEqual([null]);
});

test.each(['SET NAMES utf8mb4', 'SET autocommit=1', 'set @@session.sql_mode = ""'])(
  '%s is accepted and changes nothing',
  (sql) => {
    expect(rowOf(sql)).toEqual({ kind: 'variables-set', variables: new Map() });
  },
);

test.each([
  ['SELECT @@global.rpl_semi_sync_source_enabled', 1193],
  ['SET @x = @@global.no_such_variable', 1193],
  ['SELECT * FROM mysql.user', 1235],
  ['INSERT INTO t VALUES (1)', 1235],
  ["SELECT 'unclosed", 1235],
  ['', 1235],
])('%s is refused with %i', (sql, number) => {
  expect(rowOf(sql)).toMatchObject({ kind: 'err', err: { number } });
});

test('no statement text causes an exception or takes long (S1)', async () => {
  const words = fc.constantFrom(
    'SELECT ',
    'SET ',
    '@a=',
    '@@',
    ',',
    "'",
    '"',
    '`',
    ' as x',
    '()',
    ' ',
    ';',
    '/*',
    '*/',
  );
  await fc.assert(
    fc.property(fc.array(fc.oneof(words, fc.string()), { maxLength: 200 }), (parts) => {
      expect(['rows', 'variables-set', 'err']).toContain(
        answerQuery(parts.join(''), facts, new Map()).kind,
      );
    }),
  );
  const before = process.cpuUsage();
  for (const hostile of [
    `SELECT ${'a as '.repeat(900)}`,
    `SET ${'@a= '.repeat(1000)}`,
    ' '.repeat(4096),
    `SHOW VARIABLES LIKE '${'%e'.repeat(30)}'`,
    `SHOW VARIABLES WHERE Variable_name IN (${"'a',".repeat(900)}`,
  ]) {
    answerQuery(hostile, facts, new Map());
  }
  // Measure CPU time, because other processes share the machine.
  expect(process.cpuUsage(before).user / 1000).toBeLessThan(500);
});
