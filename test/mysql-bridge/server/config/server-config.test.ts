import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { codeOf } from '../../../../base/errors.ts';
import { trackedVariables } from '../../../../mysql-bridge/formats/protocol/tracked-variables.ts';
import { requiredSettings } from '../../../../mysql-bridge/server/config/required-settings.ts';
import {
  roleStatement,
  schedulerStatement,
} from '../../../../mysql-bridge/server/config/role-settings.ts';
import {
  defaultTuning,
  extrasOf,
  type ServerConfigOptions,
  serverConfig,
} from '../../../../mysql-bridge/server/config/server-config.ts';
import { checkSettings } from '../../../../mysql-bridge/server/config/settings-check.ts';
import type { MySqlVersion } from '../../../../mysql-bridge/server/mysql-version.ts';
import { chosenOptions } from '../../../../mysql-bridge/server/options/option-names.ts';
import { mustReach } from '../../../support/must-reach.ts';

const newest: MySqlVersion = { major: 9, minor: 7, patch: 4 };
const oldest: MySqlVersion = { major: 8, minor: 0, patch: 26 };

function optionsWith(
  extraOptions: Readonly<Record<string, string>>,
  version: MySqlVersion = newest,
): ServerConfigOptions {
  return {
    version,
    dataDirectory: '/srv/node 1/data',
    temporaryDirectory: '/srv/node 1/tmp',
    errorLogPath: '/srv/node 1/log/mysqld.log',
    socketPath: '/srv/node 1/run/mysqld.sock',
    pidPath: '/srv/node 1/data/mysqld.pid',
    port: 7151,
    adminPort: 7152,
    serverId: 1,
    runAs: null,
    tuning: { ...defaultTuning, extraOptions },
  };
}

/** The file as MySQL reads it: later lines win, quotes come off. */
function parsed(text: string): ReadonlyMap<string, string> {
  const lines = text.split('\n').flatMap((line) => {
    const [, name, value] = /^(\w+) = "((?:[^"\\]|\\.)*)"$/.exec(line) ?? [];
    if (name === undefined || value === undefined) return [];
    return [[name, value.replaceAll(/\\(.)/g, '$1')] as const];
  });
  return new Map(lines);
}

test.each([oldest, newest])(
  'the generated configuration passes the check for a replica: %o',
  (version) => {
    const file = parsed(serverConfig(optionsWith({}, version)));
    const shown = new Map([...file, ['log_bin', 'ON']]);

    expect(file.get('log_bin')).toBe('binlog');
    expect(checkSettings({ variables: shown, role: 'replica', version })).toEqual([]);
  },
);

test('a version is given only the settings it has', () => {
  const old = parsed(serverConfig(optionsWith({}, oldest)));
  const recent = parsed(serverConfig(optionsWith({}, newest)));

  expect(old.get('binlog_transaction_dependency_tracking')).toBe('WRITESET');
  expect(old.get('replica_parallel_type')).toBe('LOGICAL_CLOCK');
  expect(recent.has('binlog_transaction_dependency_tracking')).toBe(false);
  expect(recent.has('replica_parallel_type')).toBe(false);
});

test('every line is a section, a comment, or one quoted value', () => {
  const text = serverConfig(optionsWith({ sort_buffer_size: '1M' }));

  for (const line of text.trimEnd().split('\n')) {
    expect(line).toMatch(/^(?:#.*|\[mysqld\]|[a-z_0-9.]+ = "[^"]*")$/);
  }
});

test.each([
  ['sync_binlog', '0'],
  ['sync-binlog', '0'],
  ['SYNC_BINLOG', '1000'],
  ['loose-sync-binlog', '0'],
  ['sync_bin', '0'],
  ['gtid_mode', 'OFF'],
  ['binlog_format', 'STATEMENT'],
  ['rpl_semi_sync_source_wait_point', 'AFTER_COMMIT'],
  ['rpl-semi-sync-master-timeout', '1000'],
  ['log_slave_updates', 'ON'],
  ['skip-log-bin', ''],
  ['disable_log_bin', ''],
  ['skip-slave-start', '0'],
  ['slave_exec_mode', 'IDEMPOTENT'],
  ['replicate-do-db', 'a'],
  ['replicate_wild_ignore_table', 'a.%'],
  ['binlog-do-db', 'a'],
  ['binlog_ign', 'a'],
  ['datadir', '/elsewhere'],
  ['init-file', '/tmp/evil.sql'],
  ['skip-grant-tables', ''],
  ['bind_address', '0.0.0.0'],
  ['innodb_doublewrite', 'OFF'],
  ['innodb_force_recovery', '1'],
  ['secure_file_priv', ''],
  ['disabled_storage_engines', 'MyISAM'],
  ['plugin_load_add', 'evil.so'],
  ['plugin-load', 'mysql_no_login.so;group_replication.so'],
  ['init-slave', 'SET GLOBAL a = 1'],
  ['slave_max_allowed_packet', '1M'],
  ['innodb_log_group_home_dir', '/fast/redo'],
  ['innodb-undo-directory', '../undo'],
  ['loose_innodb_data_home_dir', '/elsewhere'],
  ['innodb_data_file_path', '/elsewhere/ibdata1:12M:autoextend'],
  ['require_secure_transp', 'true'],
  ['gtid_mode', '1'],
  ['disable_log_bin', 'ON'],
  ['performance_schema_consumer_thread_instrumentation', 'OFF'],
  ['transaction_read_only', 'ON'],
  ['default_table_encryption', 'ON'],
  ['lower_case_table_names', '2'],
  ['session_track_gtids', 'OFF'],
  ['loose-session-track-gtids', '0'],
  ['skip_session_track_gtids', ''],
  ['maximum_session_track_gtids', 'OFF'],
  ['session_track_schema', 'false'],
  ['init_connect', 'SET SESSION_TRACK_GTIDS = 0'],
  ['innodb_flush_method', 'nosync'],
  ['innodb_flush_method', 'littlesync'],
  ['innodb_flush_method', '3'],
  ['innodb_log_checksums', 'OFF'],
  ['innodb_checksum_algorithm', 'strict_none'],
  ['slave_sql_verify_checksum', '0'],
  ['maximum-net-write-timeout', '1'],
  ['tc_heuristic_recover', 'COMMIT'],
  ['mysqlx', 'ON'],
  ['mysqlx', 'FORCE'],
  ['bad name', '1'],
  ['a\nb', '1'],
  ['', '1'],
])('option %j = %j is refused, with what is allowed (HAZARDS H9, H10, H13)', (name, value) => {
  let thrown: unknown;
  try {
    serverConfig(optionsWith({ [name]: value }));
  } catch (error) {
    thrown = error;
  }

  expect(codeOf(thrown)).toBe('MYSQL_SETTING_UNSAFE');
  expect(String(thrown)).toContain('allowed: ');
});

test.for([
  ['session_track_gtids', 'all_gtids', 'ALL_GTIDS'],
  ['session_track_gtids', '1', '1'],
  ['innodb_flush_method', 'O_DIRECT', 'O_DIRECT'],
  ['innodb_checksum_algorithm', 'strict_innodb', 'strict_innodb'],
  ['net_write_timeout', '1', '1'],
  ['performance_schema_show_processlist', 'ON', 'OFF'],
  ['mysqlx', '0', undefined],
  ['skip_mysqlx', '', undefined],
] as const)('option %s = %j removes no guard, and is accepted', ([name, value, written]) => {
  expect(parsed(serverConfig(optionsWith({ [name]: value }))).get(name)).toBe(written);
});

test('a list of tracked variables adds to those that the proxy needs', () => {
  const name = 'session_track_system_variables';
  const listWith = (value: string) =>
    parsed(serverConfig(optionsWith({ [name]: value })))
      .get(name)
      ?.split(',');

  expect(listWith('')).toEqual(trackedVariables);
  expect(listWith('Time_Zone, wait_timeout')).toEqual([...trackedVariables, 'wait_timeout']);
  expect(listWith('*')).toEqual(['*']);
});

test('safe options are passed on after the defaults, so that they override them', () => {
  const file = parsed(
    serverConfig(
      optionsWith({
        'max-connections': '2000',
        innodb_buffer_pool_size: '1G',
        innodb_doublewrite: 'DETECT_AND_RECOVER',
        'validate_password.policy': 'LOW',
        character_set_server: 'latin1',
      }),
    ),
  );

  expect(file.get('max_connections')).toBe('2000');
  expect(file.get('innodb_buffer_pool_size')).toBe('1G');
  expect(file.get('innodb_doublewrite')).toBe('DETECT_AND_RECOVER');
  expect(file.get('character_set_server')).toBe('latin1');
});

test.each([
  ['binlog_format', 'row'],
  ['gtid-mode', 'on'],
  ['relay_log_recovery', '1'],
  ['enforce-gtid-consistency', 'true'],
  ['log_slave_updates', '0'],
  ['default-storage-engine', 'innodb'],
  ['slave_max_allowed_packet', '1G'],
  ['log_bin', 'ON'],
  ['require_secure_transport', 'ON'],
])('option %s = %s is accepted, and changes nothing for mysqld', (name, value) => {
  expect(parsed(serverConfig(optionsWith({ [name]: value })))).toEqual(
    parsed(serverConfig(optionsWith({}))),
  );
});

test('no value can add a line or end its quotes', async () => {
  const unit = fc.oneof(
    fc.string({ unit: 'binary', minLength: 1, maxLength: 1 }),
    fc.constantFrom(...'"\'\\#;= an\n\r\0'),
  );
  const reach = mustReach({ written: 50, refused: 10 });
  await fc.assert(
    fc.property(fc.string({ unit }), (value) => {
      let text: string;
      try {
        text = serverConfig(optionsWith({ init_connect: value }));
      } catch (error) {
        expect(codeOf(error)).toBe('MYSQL_SETTING_UNSAFE');
        reach('refused');
        return;
      }
      expect(parsed(text).get('init_connect')).toBe(value);
      reach('written');
      expect(text.trimEnd().split('\n').at(-1)).toMatch(/^init_connect = "/);
    }),
    { numRuns: 500 },
  );
});

test('each required setting refuses something, in the role of a replica', () => {
  for (const { isSafe } of requiredSettings(newest)) {
    expect(isSafe('surely not a safe value', 'replica')).toBe(false);
  }
});

test('allowed plugins can be loaded, and components are listed for the start', () => {
  const asked = optionsWith({
    'plugin-load-add': 'x=ddl_rewriter.so;component_query_attributes',
  });

  const lines = serverConfig(asked).split('\n');

  expect(lines.filter((line) => line.startsWith('plugin_load'))).toEqual([
    'plugin_load_add = "semisync_source.so"',
    'plugin_load_add = "ddl_rewriter.so"',
    'plugin_load_add = "mysql_no_login.so"',
    'plugin_load_add = "mysql_clone.so"',
  ]);
  expect(extrasOf(asked).components).toEqual([
    'component_classic_hashing',
    'component_query_attributes',
  ]);
  expect(extrasOf(optionsWith({}, oldest)).components).toEqual([]);
});

test.each([
  [{}, 'ON'],
  [{ 'innodb-strict-mode': '1' }, 'ON'],
  [{ innodb_strict_mode: 'OFF' }, 'OFF'],
])('%j counts while the server is the primary; a replica is never strict', (options, strict) => {
  const chosen = chosenOptions(options);

  expect(parsed(serverConfig(optionsWith(options))).get('innodb_strict_mode')).toBe('OFF');
  expect(roleStatement('replica', chosen)).toContain('GLOBAL innodb_strict_mode = OFF');
  expect(roleStatement('primary', chosen)).toContain(`GLOBAL innodb_strict_mode = ${strict}`);
});

test('servers are given the parts of the mode ANSI', () => {
  const text = serverConfig(optionsWith({ 'sql-mode': 'ansi,TRADITIONAL' }));

  expect(text).toContain('sql_mode = "REAL_AS_FLOAT,');
  expect(text).toContain('ONLY_FULL_GROUP_BY,TRADITIONAL"');
});

test('an option keeps the prefixes that change its meaning', () => {
  const asked = { 'loose-newer-option': '1', maximum_sort_buffer_size: '1M', offline_mode: 'OFF' };

  expect(serverConfig(optionsWith(asked)).trimEnd().split('\n').slice(-3)).toEqual([
    'loose_newer_option = "1"',
    'maximum_sort_buffer_size = "1M"',
    'offline_mode = "OFF"',
  ]);
});

test.each([
  [{}, 'ON'],
  [{ event_scheduler: 'ON' }, 'ON'],
  [{ 'event-scheduler': 'OFF' }, 'OFF'],
])('with %j the scheduler of a primary is %s, and that of a replica is off', (options, state) => {
  const chosen = chosenOptions(options);

  expect(parsed(serverConfig(optionsWith(options))).get('event_scheduler')).toBe('OFF');
  expect(schedulerStatement(false, chosen)).toBe('SET GLOBAL event_scheduler = OFF');
  expect(schedulerStatement(true, chosen)).toBe(`SET GLOBAL event_scheduler = ${state}`);
});

test.each<[Record<string, string>, number, number]>([
  [{}, 2, 0],
  [{ innodb_flush_log_at_trx_commit: '2' }, 2, 0],
  [{ 'sync-binlog': '1' }, 2, 1],
  [{ sync_binlog: '1', innodb_flush_log_at_trx_commit: '1' }, 1, 1],
])('options %j: a primary has redo flush %i and sync_binlog %i', (options, redo, binlog) => {
  expect(roleStatement('primary', chosenOptions(options))).toContain(
    `innodb_flush_log_at_trx_commit = ${redo}, GLOBAL sync_binlog = ${binlog},`,
  );
});

test('the redo log is sized by the option that the version knows, and only if asked', () => {
  const redoOf = (version: MySqlVersion, tuning: { redoLogBytes?: number }) =>
    [
      ...parsed(
        serverConfig({ ...optionsWith({}, version), tuning: { ...defaultTuning, ...tuning } }),
      ),
    ].filter(([name]) => /^innodb_(?:redo_)?log_(?!checksums)/.test(name));
  expect(redoOf(newest, { redoLogBytes: 2048 })).toEqual([['innodb_redo_log_capacity', '2048']]);
  expect(redoOf(oldest, { redoLogBytes: 2048 })).toEqual([['innodb_log_file_size', '1024']]);
  expect(redoOf(newest, {})).toEqual([]);
});
