import type { SqlConnection, StatementDeadline } from '../connection/sql-connection.ts';
import { briefWait, textOf } from '../control/server-facts.ts';
import { holdingsInstruments } from '../sessions/session-holdings.ts';

// The parts of `performance_schema` that the node needs: which sessions block an applier, and what
// a session holds before it moves.

/** These two tables stay empty until a DBA turns instruments for statements on. */
const digestsMax = 500;
const historyMax = 1000;
/** The server names its own kinds of memory first, and the node needs only some of those. */
const memoryKindsMax = 128;

/**
 * MySQL keeps 170 KiB of statistics for each user, account and host that it has seen, and as much
 * for the name in a failed login. Its own limit lets strangers take gigabytes from every server.
 */
const clientsMax = 512;
const clientSizes: readonly string[] = ['accounts_size', 'hosts_size', 'users_size'];

/** Shows which sessions block a replica's appliers. */
const lockInstrument = 'wait/lock/metadata/sql/mdl';
const consumers: readonly string[] = [
  'global_instrumentation',
  'thread_instrumentation',
  'events_transactions_current',
];
export const neededConsumerOptions: readonly string[] = consumers.map(consumerOption);
const unusedConsumers: readonly string[] = [
  'events_statements_history',
  'events_transactions_history',
];

/** Tables that stay empty. Not all versions have all of them. */
const unusedSizes: readonly string[] = [
  ...clientSizes,
  'error_size',
  'events_stages_history_long_size',
  'events_stages_history_size',
  'events_statements_history_size',
  'events_transactions_history_long_size',
  'events_transactions_history_size',
  'events_waits_history_long_size',
  'events_waits_history_size',
  'max_cond_classes',
  'max_cond_instances',
  'max_file_classes',
  'max_file_instances',
  'max_index_stat',
  'max_logger_classes',
  'max_meter_classes',
  'max_metric_classes',
  'max_mutex_classes',
  'max_mutex_instances',
  'max_prepared_statements_instances',
  'max_rwlock_classes',
  'max_rwlock_instances',
  'max_socket_classes',
  'max_socket_instances',
  'max_stage_classes',
  'max_table_handles',
  'max_table_instances',
  'max_table_lock_stat',
];

/**
 * The options for a minimal `performance_schema`, which takes 22 MiB instead of 247. With
 * `isWhole`, MySQL's default instruments stay on as well.
 */
export function instrumentOptions(
  isWhole: boolean,
): readonly (readonly [string, string | number])[] {
  const on = [...consumers, 'events_statements_history_long'].map(
    (name) => [consumerOption(name), 'ON'] as const,
  );
  if (isWhole)
    return [
      ...on,
      ...clientSizes.map((name) => [`performance_schema_${name}`, clientsMax] as const),
    ];
  return [
    ['performance_schema_instrument', '%=OFF'],
    ...on,
    ['performance_schema_instrument', `${lockInstrument}=ON`],
    ...holdingsInstruments.map(
      (name) => ['performance_schema_instrument', `${name}=COUNTED`] as const,
    ),
    ...unusedConsumers.map((name) => [consumerOption(name), 'OFF'] as const),
    ['performance_schema_digests_size', digestsMax],
    ['performance_schema_events_statements_history_long_size', historyMax],
    ['performance_schema_max_memory_classes', memoryKindsMax],
    ...unusedSizes.map((name) => [`loose_performance_schema_${name}`, 0] as const),
  ];
}

function consumerOption(name: string): string {
  return `performance_schema_consumer_${name}`;
}

/**
 * Turns on again what the node needs, and returns the names that were off. Any account with a
 * global UPDATE privilege can turn them off.
 */
export async function restoreInstruments(
  connection: SqlConnection,
  deadline: StatementDeadline,
): Promise<readonly string[]> {
  const needed = {
    setup_consumers: consumers,
    setup_instruments: [lockInstrument, ...holdingsInstruments],
  };
  const restored: string[] = [];
  for (const [name, values] of Object.entries(needed)) {
    const table = `performance_schema.${name}`;
    const isOff = `ENABLED = 'NO' AND NAME IN (${values.map(() => '?').join(', ')})`;
    const options = { ...deadline, values };
    // Read first, because an UPDATE waits for FLUSH TABLES WITH READ LOCK.
    const rows = await connection.query(
      `SELECT ${briefWait} NAME FROM ${table} WHERE ${isOff}`,
      options,
    );
    if (rows.length === 0) continue;
    await connection.query(
      `UPDATE ${briefWait} ${table} SET ENABLED = 'YES' WHERE ${isOff}`,
      options,
    );
    restored.push(...rows.map((row) => textOf(row, 'NAME')));
  }
  return restored;
}
