import { isAtLeast, type MySqlVersion } from '../mysql-version.ts';

/** The server's role during a check. Some settings depend on it. */
export type CheckedRole = 'primary' | 'replica';

/**
 * A setting on which a guarantee depends. The same definition generates the configuration and
 * checks the running server.
 */
export interface RequiredSetting {
  /** The variable's name in SHOW GLOBAL VARIABLES. */
  readonly name: string;
  /** What the configuration file says; the server starts in the role of a replica. */
  readonly configured: string;
  /** Which values are safe, as SHOW GLOBAL VARIABLES shows them. */
  readonly isSafe: (value: string, role: CheckedRole) => boolean;
  /** The safe values as text, for an error message. */
  readonly allowed: string;
  /** The value without a sync, which a server gets with its role. No server starts with it. */
  readonly unsynced?: string;
  /**
   * What a wrong value on a running server takes, if a SET GLOBAL is not enough. `end-sessions`:
   * sessions keep the value that they began with. `restart`: the value changes the binlog's format.
   */
  readonly remedy?: 'end-sessions' | 'restart';
  /** The first MySQL version that has the variable. */
  readonly since?: string;
  /** The first MySQL version that no longer has the variable. */
  readonly until?: string;
}

/**
 * Engines that nobody may create a table in. What is not InnoDB is not rolled back with the
 * binlog's tail (HAZARDS H7), and a MEMORY table writes a transaction of its own into the binlog
 * when it is first opened after a restart.
 */
export const refusedEngines: readonly string[] = [
  'MyISAM',
  'MRG_MyISAM',
  'MEMORY',
  'CSV',
  'ARCHIVE',
  'BLACKHOLE',
  'FEDERATED',
  'EXAMPLE',
  'ndbcluster',
];

/**
 * Seven weeks, the maximum of older MySQL versions. Newer ones accept the largest 64-bit number
 * (HAZARDS H9).
 */
const semisyncTimeoutMsMin = 4_294_967_295n;

const all: readonly RequiredSetting[] = [
  // Every transaction has a GTID, which is the same on all servers.
  exactly('gtid_mode', 'ON', { remedy: 'restart' }),
  exactly('enforce_gtid_consistency', 'ON'),
  // The binlog holds whole rows, unencrypted and in the order of commits (H13).
  exactly('log_bin', 'ON', { configured: 'binlog' }),
  exactly('binlog_format', 'ROW', { remedy: 'end-sessions' }),
  exactly('binlog_row_image', 'FULL', { remedy: 'end-sessions' }),
  exactly('binlog_row_value_options', '', { remedy: 'end-sessions' }),
  exactly('binlog_checksum', 'CRC32', { remedy: 'restart' }),
  exactly('binlog_encryption', 'OFF', { remedy: 'restart' }),
  exactly('binlog_transaction_compression', 'OFF', { remedy: 'end-sessions' }),
  exactly('binlog_order_commits', 'ON'),
  exactly('binlog_error_action', 'ABORT_SERVER'),
  // What a crash takes from the binlog or the redo log is in the Raft log, and the recovery finds
  // out exactly what that is (H36).
  { ...exactly('sync_binlog', '1'), unsynced: '0' },
  {
    name: 'innodb_flush_log_at_trx_commit',
    configured: '1',
    isSafe: (value, role) => value === '1' || (role === 'replica' && value === '2'),
    allowed: '1, or 2 while a replica',
    unsynced: '2',
  },
  {
    name: 'innodb_doublewrite',
    configured: 'ON',
    isSafe: (value) => value === 'ON' || value === 'DETECT_AND_RECOVER',
    allowed: 'ON or DETECT_AND_RECOVER',
  },
  // Without checksums, recovery cannot tell what a power cut has torn.
  exactly('innodb_log_checksums', 'ON'),
  exactly('innodb_force_recovery', '0'),
  exactly('default_storage_engine', 'InnoDB'),
  exactly('default_tmp_storage_engine', 'InnoDB'),
  {
    name: 'disabled_storage_engines',
    configured: refusedEngines.join(','),
    isSafe: (value) => {
      const listed = value.toLowerCase().split(',');
      return refusedEngines.every((engine) => listed.includes(engine.toLowerCase()));
    },
    allowed: `a list with ${refusedEngines.join(',')}`,
  },
  // Semisync: a commit waits for the bridge's acknowledgement, for ever if need be (H9,
  // H13).
  exactly('rpl_semi_sync_source_enabled', 'ON'),
  exactly('rpl_semi_sync_source_wait_point', 'AFTER_SYNC'),
  exactly('rpl_semi_sync_source_wait_no_replica', 'ON'),
  exactly('rpl_semi_sync_source_wait_for_replica_count', '1'),
  {
    name: 'rpl_semi_sync_source_timeout',
    configured: '18446744073709551615',
    isSafe: (value) => /^\d{1,20}$/.test(value) && BigInt(value) >= semisyncTimeoutMsMin,
    allowed: `${semisyncTimeoutMsMin} or more`,
  },
  // The proxy holds an OK until the log has the transactions that it names. It must also know the
  // schema in which a session prepares a statement, to prepare it again after a switchover.
  {
    name: 'session_track_gtids',
    configured: 'OWN_GTID',
    isSafe: (value) => ['OWN_GTID', 'ALL_GTIDS', '1', '2'].includes(value),
    allowed: 'OWN_GTID or ALL_GTIDS',
    remedy: 'end-sessions',
  },
  exactly('session_track_schema', 'ON'),
  // A replica applies what the Raft log has committed: in its order, all of it, and writes none of
  // it to a binlog.
  exactly('log_replica_updates', 'OFF'),
  exactly('skip_replica_start', 'ON'),
  exactly('relay_log_recovery', 'ON'),
  exactly('replica_preserve_commit_order', 'ON'),
  exactly('replica_exec_mode', 'STRICT'),
  exactly('replica_skip_errors', 'OFF'),
  exactly('replica_sql_verify_checksum', 'ON'),
  // With less, a replica could refuse a row that the primary has accepted.
  exactly('replica_max_allowed_packet', String(1024 * 1024 * 1024)),
  exactly('replica_parallel_type', 'LOGICAL_CLOCK', { until: '8.4.0' }),
  {
    name: 'super_read_only',
    configured: 'ON',
    isSafe: (value, role) => value === (role === 'replica' ? 'ON' : 'OFF'),
    allowed: 'ON on a replica, OFF on a primary',
  },
  {
    name: 'event_scheduler',
    configured: 'OFF',
    // Events of a replica would run twice (H20).
    isSafe: (value, role) => value === 'OFF' || (role === 'primary' && value === 'ON'),
    allowed: 'OFF, or ON on a primary',
  },
  // Clients reach the server only through the proxy, and no setting bypasses the configuration
  // (H10).
  exactly('bind_address', '127.0.0.1'),
  exactly('admin_address', '127.0.0.1'),
  exactly('partial_revokes', 'ON'),
  exactly('persisted_globals_load', 'OFF'),
  exactly('secure_file_priv', 'NULL'),
  exactly('skip_name_resolve', 'ON'),
  // Remembers who turned a session's binlog off (H10).
  exactly('performance_schema', 'ON'),
  // Otherwise SHOW PROCESSLIST lacks the states that the node reads.
  exactly('performance_schema_show_processlist', 'OFF'),
];

/** The settings that this version has and must have. */
export function requiredSettings(version: MySqlVersion): readonly RequiredSetting[] {
  return all.filter(
    ({ since, until }) =>
      (since === undefined || isAtLeast(version, since)) &&
      (until === undefined || !isAtLeast(version, until)),
  );
}

function exactly(
  name: string,
  value: string,
  options: Partial<Pick<RequiredSetting, 'configured' | 'remedy' | 'since' | 'until'>> = {},
): RequiredSetting {
  const { configured = value, ...rest } = options;
  return { name, configured, isSafe: (actual) => actual === value, allowed: value, ...rest };
}
