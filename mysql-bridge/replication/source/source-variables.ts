/** The variables that differ between nodes, or change at run time. */
export interface SourceIdentity {
  readonly serverId: number;
  readonly serverUuid: string;
  readonly port: number;
  readonly version: string;
  readonly executed: string;
  readonly purged?: string;
  /** What the node's own server has in place of the usual values. */
  readonly chosen?: Readonly<Record<string, string>> | undefined;
  readonly commandBytesMax: number;
}

const characterSet = 'utf8mb4';
const collation = 'utf8mb4_0900_ai_ci';

/**
 * What replicas, change-data clients and drivers ask for before anything else. Names and values are
 * those of MySQL 9.7 with its defaults, where a node's own servers have them too.
 */
const fixed: Readonly<Record<string, string>> = {
  auto_increment_increment: '1',
  autocommit: 'ON',
  binlog_checksum: 'CRC32',
  binlog_format: 'ROW',
  binlog_row_image: 'FULL',
  binlog_row_metadata: 'FULL',
  binlog_row_value_options: '',
  binlog_transaction_compression: 'OFF',
  character_set_client: characterSet,
  character_set_connection: characterSet,
  character_set_database: characterSet,
  character_set_results: characterSet,
  character_set_server: characterSet,
  collation_connection: collation,
  collation_database: collation,
  collation_server: collation,
  enforce_gtid_consistency: 'ON',
  gtid_mode: 'ON',
  init_connect: '',
  interactive_timeout: '28800',
  license: 'GPL',
  log_bin: 'ON',
  log_replica_updates: 'ON',
  log_slave_updates: 'ON',
  lower_case_table_names: '0',
  net_read_timeout: '30',
  net_write_timeout: '60',
  performance_schema: 'ON',
  sql_mode:
    'ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_SUBSTITUTION',
  system_time_zone: 'UTC',
  time_zone: '+00:00',
  transaction_isolation: 'REPEATABLE-READ',
  transaction_read_only: 'OFF',
  version_comment: 'binraft binlog port',
  wait_timeout: '28800',
};

/** `SELECT @@name` shows them as 1 and 0, SHOW VARIABLES as ON and OFF. */
export const booleanVariables: readonly string[] = [
  'autocommit',
  'binlog_transaction_compression',
  'log_bin',
  'log_replica_updates',
  'log_slave_updates',
  'performance_schema',
  'transaction_read_only',
];

/** By name, in the order of SHOW VARIABLES. */
export function sourceVariables(identity: SourceIdentity): ReadonlyMap<string, string> {
  const all = {
    ...fixed,
    ...identity.chosen,
    gtid_executed: identity.executed,
    gtid_purged: identity.purged ?? '',
    max_allowed_packet: String(identity.commandBytesMax),
    port: String(identity.port),
    server_id: String(identity.serverId),
    server_uuid: identity.serverUuid,
    version: identity.version,
  };
  return new Map(Object.entries(all).toSorted(([left], [right]) => (left < right ? -1 : 1)));
}
