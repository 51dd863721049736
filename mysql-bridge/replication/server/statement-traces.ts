import type { StatementTrace } from '../role/core/unlogged-writes.ts';
import { textOf } from './server-facts.ts';
import { holdingsInstruments } from './session-holdings.ts';
import type { SettingFault } from './settings-check.ts';
import type { SqlConnection } from './sql-connection.ts';
import type { SqlRow } from './sql-session.ts';

// Configures and reads the server's record of statements that change settings (MySQL manual,
// "Performance Schema Statement Event Tables", "Performance Schema Statement Digests and
// Sampling").

/**
 * The size of the digest table. It is truncated when half full, so that a new digest always fits.
 */
const digestsMax = 500;
/** The number of recent statements that are kept with their text. */
const historyMax = 1000;
/** The server names its own kinds of memory first, and the node needs only some of those. */
const memoryKindsMax = 128;

/**
 * The abstract instruments are needed because a statement gets its type only after it is parsed.
 */
const instruments: readonly string[] = [
  'statement/abstract/new_packet',
  'statement/abstract/Query',
  'statement/com/Execute',
  'statement/sql/set_option',
  'statement/sql/execute_sql',
  'statement/sp/stmt',
];
/** Shows which sessions block a replica's appliers. */
const lockInstrument = 'wait/lock/metadata/sql/mdl';
const consumers: readonly string[] = [
  'global_instrumentation',
  'thread_instrumentation',
  'statements_digest',
  'events_statements_current',
  'events_statements_history_long',
];
const unusedConsumers: readonly string[] = [
  'events_statements_history',
  'events_transactions_history',
];

/** Tables that stay empty. Not all versions have all of them. */
const unusedSizes: readonly string[] = [
  'accounts_size',
  'error_size',
  'events_stages_history_long_size',
  'events_stages_history_size',
  'events_statements_history_size',
  'events_transactions_history_long_size',
  'events_transactions_history_size',
  'events_waits_history_long_size',
  'events_waits_history_size',
  'hosts_size',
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
  'users_size',
];

/**
 * The options for a minimal `performance_schema`, which takes 22 MiB instead of 247. With
 * `isWhole`, MySQL's default instruments stay on as well.
 */
export function traceOptions(isWhole: boolean): readonly (readonly [string, string | number])[] {
  const on = [
    ...instruments.map((name) => ['performance_schema_instrument', `${name}=ON`] as const),
    ...consumers.map((name) => [consumerOption(name), 'ON'] as const),
  ];
  if (isWhole) return on;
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

/** Returns the required instruments and consumers that an administrator has turned off. */
export async function traceFaults(
  connection: SqlConnection,
  options: { readonly timeoutMs: number },
): Promise<readonly SettingFault[]> {
  const rows = await connection.query(
    `SELECT NAME AS name, ENABLED AS value FROM performance_schema.setup_consumers WHERE NAME IN (${quoted(consumers)})
     UNION ALL SELECT NAME, ENABLED FROM performance_schema.setup_instruments WHERE NAME IN (${quoted(instruments)})
     UNION ALL SELECT 'setup_actors', IF(COUNT(*) = 1 AND SUM(HOST = '%' AND USER = '%' AND ENABLED = 'YES' AND HISTORY = 'YES') = 1, 'YES', 'NO')
       FROM performance_schema.setup_actors`,
    options,
  );
  const found = new Map(rows.map((row) => [textOf(row, 'name'), textOf(row, 'value')]));
  return [...consumers, ...instruments, 'setup_actors'].flatMap((name) => {
    const value = found.get(name) ?? null;
    return value === 'YES' ? [] : [{ name: `performance_schema ${name}`, value, allowed: 'YES' }];
  });
}

function quoted(names: readonly string[]): string {
  return names.map((name) => `'${name}'`).join(', ');
}

/** The one query of an ordinary poll. See `StatementTraces`. */
const pollSql = `
  SELECT @@GLOBAL.rpl_semi_sync_source_wait_point AS wait_point,
    (SELECT JSON_ARRAYAGG(JSON_OBJECT('text', DIGEST_TEXT, 'at', LAST_SEEN))
      FROM performance_schema.events_statements_summary_by_digest
      WHERE DIGEST_TEXT LIKE '%sql\\_log\\_bin%' AND COUNT_STAR > SUM_ERRORS) AS forms,
    (SELECT COUNT(*) > @@performance_schema_digests_size / 2
      FROM performance_schema.events_statements_summary_by_digest) AS is_full,
    (SELECT COUNT_STAR FROM performance_schema.events_statements_summary_global_by_event_name
      WHERE EVENT_NAME = 'statement/sp/stmt') AS in_programs`;

/** A statement that failed changed nothing. */
const historySql = `
  SELECT SQL_TEXT AS text, CONCAT(OBJECT_SCHEMA, '.', OBJECT_NAME) AS program,
    CONCAT(PROCESSLIST_USER, '@', PROCESSLIST_HOST) AS account
  FROM performance_schema.events_statements_history_long
  LEFT JOIN performance_schema.threads USING (THREAD_ID)
  WHERE SQL_TEXT LIKE '%sql\\_log\\_bin%' AND MYSQL_ERRNO = 0`;

/**
 * Finds statements that may have turned a session's binlog off. Direct and prepared statements are
 * counted in the digest table. Statements in stored programs appear only in the recent history. So
 * the history is read in each poll after a stored program ran, and again in the next, because a
 * statement is counted shortly before it appears there.
 */
export class StatementTraces {
  readonly #connection: SqlConnection;
  #inPrograms = '0';
  #isHistoryOld = false;

  constructor(connection: SqlConnection) {
    this.#connection = connection;
  }

  async poll(options: { readonly timeoutMs: number }): Promise<{
    readonly waitPoint: string;
    readonly traces: readonly StatementTrace[];
  }> {
    const [row] = await this.#connection.query(pollSql, options);
    const forms = formsOf(row);
    const inPrograms = textOf(row, 'in_programs');
    const hasNew = inPrograms !== this.#inPrograms;
    const isFull = textOf(row, 'is_full') === '1';
    if (isFull) await this.#connection.query(forgetSql, options);
    // The history also has the account, and any statement between the query and the truncation.
    const isAsked = hasNew || this.#isHistoryOld || isFull || forms.length > 0;
    const history = isAsked ? await this.#connection.query(historySql, options) : [];
    this.#inPrograms = inPrograms;
    this.#isHistoryOld = hasNew;
    return {
      waitPoint: textOf(row, 'wait_point'),
      traces: [...history.map(traceOf), ...forms],
    };
  }
}

const forgetSql = 'TRUNCATE TABLE performance_schema.events_statements_summary_by_digest';

function formsOf(row: SqlRow | undefined): readonly StatementTrace[] {
  const forms: unknown = row?.['forms'] ?? [];
  if (!Array.isArray(forms)) return [];
  return forms.map((form: SqlRow) => ({
    text: textOf(form, 'text'),
    program: null,
    account: null,
    at: textOf(form, 'at'),
  }));
}

function traceOf(row: SqlRow): StatementTrace {
  return {
    text: textOf(row, 'text'),
    program: textOf(row, 'program') || null,
    account: textOf(row, 'account') || null,
    at: null,
  };
}
