/**
 * Values of `mysql.options` that work on a plain server, and would each break a statement of the
 * node if its sessions took them over.
 */
export const unusualOptions: Readonly<Record<string, string>> = {
  sql_mode: 'ANSI,NO_BACKSLASH_ESCAPES,TRADITIONAL,HIGH_NOT_PRECEDENCE,PAD_CHAR_TO_FULL_LENGTH',
  autocommit: 'OFF',
  completion_type: 'RELEASE',
  transaction_isolation: 'SERIALIZABLE',
  character_set_server: 'latin1',
  collation_server: 'latin1_german1_ci',
  init_connect: "SET @origin = 'init_connect'",
  sql_require_primary_key: 'ON',
  max_join_size: '10',
  max_execution_time: '1',
  default_time_zone: '+05:30',
  default_password_lifetime: '1',
  password_history: '3',
};
