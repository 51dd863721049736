import { expect, test } from 'vitest';
import { recordedOptions } from '../../../node/config/recorded-options.ts';

test.each([
  'mysql_native_password',
  'default_authentication_plugin',
  'restrict_fk_on_non_standard_key',
  'innodb_file_per_table',
  'innodb_data_file_path',
  'log_bin_trust_function_creators',
  'max_allowed_packet',
  'session_track_gtids',
  'sort_buffer_size',
  'sql_mode',
  'thread_stack',
  'loose_of_a_later_version',
])('a backup records %s', (name) => {
  expect(recordedOptions({ [name.replaceAll('_', '-')]: 1 })).toEqual({ [name]: '1' });
});

test("a backup records neither a host's sizes and files nor secrets", () => {
  const options = {
    'loose-innodb-buffer-pool-size': '100G',
    slave_parallel_workers: 64,
    slow_query_log_file: 'slow.log',
    ssl_key: 'key.pem',
    tmpdir: '/scratch',
    of_a_later_version: '/etc/mysql/words',
    init_connect: "SET @key = 'secret'",
    authentication_ldap_simple_bind_root_pwd: 'secret',
  };

  expect(recordedOptions(options)).toEqual({});
});
