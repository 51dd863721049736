/**
 * The session variables whose changes a node's server reports in its OK packets. The first five are
 * MySQL's default. The proxy needs the others to read SQL as the server does, to know the isolation
 * level and what a moving session has set, and to notice the settings of
 * `proxy/core/guard/session-settings.ts`, and the end of its reports, however they were changed.
 */
export const trackedVariables: readonly string[] = [
  'time_zone',
  'autocommit',
  'character_set_client',
  'character_set_results',
  'character_set_connection',
  'collation_connection',
  'rand_seed1',
  'rand_seed2',
  'sql_mode',
  'transaction_isolation',
  'default_week_format',
  'div_precision_increment',
  'innodb_ft_enable_stopword',
  'innodb_ft_user_stopword_table',
  'innodb_strict_mode',
  'session_track_gtids',
  'session_track_system_variables',
];
