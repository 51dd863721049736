// The variables in which a source and a cluster may differ without effect on applications. Every
// variable that is not listed here is compared.

function anyOf(...patterns: readonly string[]): RegExp {
  return new RegExp(`^(?:${patterns.join('|')})$`);
}

export const neverMatters: RegExp = anyOf(
  // The identity of the server, its build and its files.
  'server_.*|hostname|report_.*|version.*|innodb_version|build_id|license|have_.*|system_time_zone',
  '.*dirs?|.*_directory|.*_directories|.*_path|.*_filename|(?:pid|core|init)_file|socket|port|.*_address',
  'lower_case_file_system|large_.*|locked_in_memory|open_files_limit|persist.*|skip_external_locking',
  // Replication, and the role of the server.
  '.*(?:binlog|relay_log|gtid|replica|slave|master).*|rpl_.*|.*source_(?:info|verify_checksum)|wsrep_.*|clone_.*',
  'expire_logs_days|transaction_write_set_extraction|(?:super_)?read_only|offline_mode|terminology_use_previous',
  // Connections, which the proxy accepts.
  'admin_.*|ssl_.*|tls_.*|auto_generate_.*|.*_auto_generate_rsa_keys|mysqlx_.*|create_admin_listener_thread',
  'back_log|host_cache_size|max_connect_errors|skip_networking|session_track_.*|thread_(?!stack).*',
  // The import reports each account and each table that these affect.
  'skip_name_resolve|partial_revokes|disabled_storage_engines|default_authentication_plugin|authentication_policy',
  // Logs and statistics.
  'log_.*|general_log.*|slow_.*|long_query_time|min_examined_row_limit|performance_schema.*|max_digest_length',
  'innodb_(?:monitor|status|print)_.*|optimizer_trace.*|profiling.*',
  // Tuning that depends on the host.
  'innodb_(?:adaptive|api|change_buffer|checksum|ddl|dedicated|doublewrite|fast|flush|io|log|lru|max_dirty|numa).*',
  'innodb_(?:buffer_pool_(?!size)|open|page_cleaners|parallel|purge|redo_log|spin|sync|thread|undo|use|sort).*',
  'innodb_.*_io_threads|key_(?:buffer|cache)_.*|myisam_.*|aria_.*|query_cache_.*|temptable_.*|table_.*_cache.*',
  '(?:join|read|read_rnd|bulk_insert)_buffer_size|tmp_table_size|max_length_for_sort_data',
  // These follow from other variables, or each session sets them.
  'character_set_(?:client|connection|database|results|system)|collation_(?:connection|database)|tx_.*',
);

/** Limits. A higher one in the cluster refuses nothing that the source accepts. */
export const mattersIfLower: RegExp = anyOf(
  'max_allowed_packet|max_connections|max_error_count|max_heap_table_size|max_prepared_stmt_count',
  'sort_buffer_size|thread_stack|innodb_buffer_pool_size|caching_sha2_password_digest_rounds',
);

/** binraft has other defaults, as its manual says. These count if somebody has chosen a value. */
export const mattersIfChosen: RegExp = anyOf(
  'connection_memory_limit|local_infile|secure_file_priv|show_gipk_.*',
);
