import { plainName, spelledName } from '../../mysql-bridge/server/options/option-names.ts';
import { sharedOptions } from './shared-options.ts';

/** The options that are known to have no effect on what a server makes of the log. */
const irrelevant: readonly RegExp[] = [
  // The files, addresses and certificates of one host.
  /(?:_file|_filename|dir|_directory|_directories|path|_address|_port|socket)$/,
  /^(?:admin|mysqlx|report|ssl|tls)(?:_|$)/,
  // Its memory, processors and disks.
  /cache|_threads$|_timeout$|^(?:temptable|myisam|thread_pool|clone)_|connection_memory/,
  /^innodb_(?:adaptive|buffer_pool|change_buffer|dedicated|doublewrite|flush|io|log|lru|numa)/,
  /^innodb_(?:max_dirty|max_purge|open_files|page_cleaners|purge|redo|spin|thread|use)/,
  /^(?:bulk_insert|innodb_ddl|innodb_sort|join|key|read|read_rnd)_buffer_size$/,
  /^(?:back_log|large_pages|max_heap_table_size|memlock|open_files_limit|tmp_table_size)$/,
  /^max_(?:connect_errors|connections|execution_time|user_connections)$/,
  // Logs and statistics.
  /^(?:general_log|innodb_monitor|innodb_print|log_|long_query|performance_schema|slow_)/,
  // Replication, which the node or the restore sets up.
  /binlog|relay_log|^replica_(?:checkpoint|parallel|pending)|gtid_(?:mode|consistency)$/,
  // Nodes show the options in their status, and these can hold secrets.
  /^init_connect$|_pwd$|_secret|(?<!native|sha256|validate)_password$/,
];

/**
 * Returns the `mysql.options` that a backup records, and that a restored server gets: all but those
 * known not to matter. A name keeps its `loose_`, because the server may not know it. Pure.
 */
export function recordedOptions(
  options: Readonly<Record<string, string | number | boolean>>,
): Readonly<Record<string, string>> {
  const shared = sharedOptions(options);
  const isOther = (plain: string): boolean =>
    !(plain in shared) && !irrelevant.some((pattern) => pattern.test(plain));
  const others = Object.entries(options)
    .map(([name, value]) => [spelledName(name), String(value)] as const)
    .filter(([name, value]) => isOther(plainName(name)) && !value.startsWith('/'));
  return { ...Object.fromEntries(others), ...shared };
}
