const unlimited = '18446744073709551615';
const yearSeconds = 365 * 24 * 60 * 60;

/**
 * A session takes these settings from the server's options, which users choose for their
 * applications. The node's statements are written for the values here.
 */
const settings: Readonly<Record<string, string | number>> = {
  // Values are escaped with backslashes.
  sql_mode: "'STRICT_TRANS_TABLES,NO_ENGINE_SUBSTITUTION'",
  time_zone: "'+00:00'",
  // An open transaction would show old rows, and hold locks against the applier.
  autocommit: 1,
  completion_type: "'NO_CHAIN'",
  transaction_isolation: "'REPEATABLE-READ'",
  // No statement is cut short or refused for its size.
  sql_select_limit: unlimited,
  max_join_size: unlimited,
  sql_big_selects: 1,
  sql_safe_updates: 0,
  max_execution_time: 0,
  lock_wait_timeout: yearSeconds,
  // Reserved connections are opened in advance, and may be idle for long.
  wait_timeout: yearSeconds,
  sql_auto_is_null: 0,
  sql_quote_show_create: 1,
};

export const ownNames = 'SET NAMES utf8mb4 COLLATE utf8mb4_unicode_ci';

/** The first statement of every session of the node. It needs no privilege. */
export const ownSessionSettings: string = [
  ownNames,
  ...Object.entries(settings).map(([name, value]) => `SESSION ${name} = ${value}`),
].join(', ');
