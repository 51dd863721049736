import { trackedVariables } from '../../formats/protocol/tracked-variables.ts';
import { isAtLeast, type MySqlVersion } from '../mysql-version.ts';
import { chosenOptions } from '../options/option-names.ts';
import { loadOptions, type Option, userOptions } from '../options/user-options.ts';
import { instrumentOptions } from './instruments.ts';
import { requiredSettings } from './required-settings.ts';
import { strictMode } from './role-settings.ts';
import { type ServerExtras, serverExtras } from './server-extras.ts';

/** The configurable settings of a server. All others are required, or left to MySQL. */
export interface ServerTuning {
  readonly bufferPoolBytes: number;
  /** Left to MySQL if absent. */
  readonly redoLogBytes?: number;
  readonly maxConnections: number;
  /** Applier threads of a replica. */
  readonly replicaWorkers: number;
  /**
   * Whether MySQL's default instruments are on, which take about 250 MiB. Otherwise only those that
   * the node needs are.
   */
  readonly performanceSchema: boolean;
  /** The user's own options of `[mysqld]`, by name. */
  readonly extraOptions: Readonly<Record<string, string>>;
}

export const defaultTuning: ServerTuning = {
  bufferPoolBytes: 128 * 1024 * 1024,
  maxConnections: 500,
  // Each takes about 8 MiB of memory.
  replicaWorkers: 16,
  performanceSchema: false,
  extraOptions: {},
};

export interface ServerConfigOptions {
  readonly version: MySqlVersion;
  readonly dataDirectory: string;
  readonly temporaryDirectory: string;
  readonly errorLogPath: string;
  readonly socketPath: string;
  readonly pidPath: string;
  readonly port: number;
  readonly adminPort: number;
  /** Unique in the cluster, and not 0. */
  readonly serverId: number;
  /** Set only if the node runs as root, because mysqld refuses to do so unless told to. */
  readonly runAs: 'root' | null;
  /** Certificate, key, and the authority of clients in one file; null: no TLS. */
  readonly identityPath?: string | null;
  readonly tuning: ServerTuning;
}

/**
 * Generates a server's `my.cnf`. The user's options come last, so that they override the defaults.
 * Throws FatalError MYSQL_SETTING_UNSAFE for an option that would break a guarantee.
 */
export function serverConfig(options: ServerConfigOptions): string {
  const required = requiredSettings(options.version).map(
    ({ name, configured }) => [name, configured] as const,
  );
  const lines = [
    '# Generated at every start; changes here are lost. Own options belong in the node configuration.',
    '[mysqld]',
    ...[...identity(options), ...required, ...defaults(options)].map(optionLine),
    ...userOptions(options.tuning.extraOptions, options.version).map(optionLine),
  ];
  return `${lines.join('\n')}\n`;
}

/** The server's id, paths and ports. */
function identity(options: ServerConfigOptions): readonly Option[] {
  return [
    ['datadir', options.dataDirectory],
    ['log_error', options.errorLogPath],
    ['socket', options.socketPath],
    ['pid_file', options.pidPath],
    ['port', options.port],
    ['admin_port', options.adminPort],
    ['server_id', options.serverId],
    ...(options.runAs === null ? [] : [['user', options.runAs] as const]),
  ];
}

function defaults(options: ServerConfigOptions): readonly Option[] {
  const { identityPath = null, tuning, version } = options;
  return [
    ['plugin_load_add', 'semisync_source.so'],
    ...extrasOf(options).plugins.map((name) => ['plugin_load_add', `${name}.so`] as const),
    // Snapshots need the clone plugin. A server without this plugin still starts, but cannot be
    // copied.
    ['plugin_load_add', 'mysql_clone.so'],
    ['tmpdir', options.temporaryDirectory],
    // This does not follow the user's `tmpdir`, because the node deletes files in it.
    ['replica_load_tmpdir', options.temporaryDirectory],
    // As from MySQL 8.4 on. Nothing shows which session fills a disk with memory-mapped files.
    ['loose_temptable_max_mmap', 0],
    ['log_bin_index', 'binlog.index'],
    ['relay_log', 'relay'],
    ['relay_log_index', 'relay.index'],
    // The reserved connections have a thread of their own, which a flood of clients cannot keep
    // busy.
    ['create_admin_listener_thread', 'ON'],
    ['loose_mysqlx', 'OFF'],
    ['auto_generate_certs', 'OFF'],
    ...tlsOptions(identityPath),
    ['log_error_verbosity', 2],
    ['log_error_suppression_list', 'MY-013595,MY-010068,MY-010069'],
    // The same on every node, whatever zone each machine is in (HAZARDS H22).
    ['default_time_zone', '+00:00'],
    ['local_infile', 'ON'],
    // A replica scans a keyless table once for each row event, so small events would take quadratic
    // time.
    ['binlog_row_event_max_size', 16 * 1024 * 1024],
    // With more threads, an ALTER TABLE that adds AUTO_INCREMENT numbers the rows in the order in
    // which the threads happen to read them, so each server would give them other numbers.
    ['innodb_parallel_read_threads', 1],
    // Each change then names its columns, so that a consumer needs no history of the schema.
    ['binlog_row_metadata', 'FULL'],
    [strictMode, 'OFF'],
    ['session_track_system_variables', trackedVariables.join(',')],
    // Generated invisible primary keys are neither shown nor dumped.
    ...(isAtLeast(version, '8.0.30')
      ? ([['show_gipk_in_create_table_and_information_schema', 'OFF']] as const)
      : []),
    // Rows, not statements, are replicated: a function cannot give other results elsewhere.
    ['log_bin_trust_function_creators', 'ON'],
    // Smaller files than by default: each start reads the newest one whole, at some 15 MB/s.
    ['max_binlog_size', 16 * 1024 * 1024],
    // The Raft log is the record. MySQL purges at a rotation, and never a file that the bridge's
    // dump is reading or has yet to read (HAZARDS H34). 0 would keep all files.
    ['binlog_expire_logs_seconds', 1],
    ['max_allowed_packet', 1024 * 1024 * 1024],
    // The source is this node, whose end closes the connection. No heartbeat fits inside an event,
    // and a replica that reconnects begins its transaction again.
    ['replica_net_timeout', 3600],
    // A server receives its own transactions after a rebuild, or when a transaction that was cut
    // from its binlog committed after all. Without this it would silently skip them by their server
    // id.
    ['replicate_same_server_id', 'ON'],
    ['replica_parallel_workers', tuning.replicaWorkers],
    ['max_connections', tuning.maxConnections],
    ['innodb_buffer_pool_size', tuning.bufferPoolBytes],
    // A restart reloads the whole buffer pool, and not only its hottest quarter.
    ['innodb_buffer_pool_dump_pct', 100],
    ...redoLogOptions(options),
    ...instrumentOptions(tuning.performanceSchema),
    // Lets replicas apply in parallel what did not commit together. Later versions always do this.
    ...(isAtLeast(version, '8.4.0')
      ? []
      : ([['binlog_transaction_dependency_tracking', 'WRITESET']] as const)),
  ];
}

/** TLS serves only accounts that require it. Other local connections are unencrypted. */
function tlsOptions(identityPath: string | null): readonly Option[] {
  if (identityPath === null) return [['tls_version', '']];
  return ['ssl_cert', 'ssl_key', 'ssl_ca'].map((name) => [name, identityPath]);
}

function redoLogOptions({ tuning, version }: ServerConfigOptions): readonly Option[] {
  const { redoLogBytes } = tuning;
  if (redoLogBytes === undefined) return [];
  // Older MySQL versions have two files.
  return isAtLeast(version, '8.0.30')
    ? [['innodb_redo_log_capacity', redoLogBytes]]
    : [['innodb_log_file_size', redoLogBytes / 2]];
}

/**
 * Returns the additional plugins and components. Throws FatalError MYSQL_SETTING_UNSAFE for one
 * that is not allowed.
 */
export function extrasOf({
  tuning,
  version,
}: Pick<ServerConfigOptions, 'tuning' | 'version'>): ServerExtras {
  const chosen = chosenOptions(tuning.extraOptions);
  const lists = loadOptions.map((name) => chosen.get(name) ?? '');
  return serverExtras(lists.join(';'), version);
}

/** Throws FatalError MYSQL_SETTING_UNSAFE if a start of this version would refuse the option. */
export function checkOption(name: string, value: string, version: MySqlVersion): void {
  const options = { version, tuning: { ...defaultTuning, extraOptions: { [name]: value } } };
  extrasOf(options);
  userOptions(options.tuning.extraOptions, version);
}

/** Values are quoted always: a path may hold a space or a `#`. */
function optionLine([name, value]: Option): string {
  if (value === null) return name;
  const text = String(value).replaceAll('\\', '\\\\').replaceAll('"', '\\"');
  return `${name} = "${text}"`;
}
