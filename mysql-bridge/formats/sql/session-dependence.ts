// The settings of a session on which the meaning of a statement depends.

/** MySQL parses a statement under these settings, but logs those of its execution. */
export const parsingSettings: readonly string[] = [
  'sql_mode',
  'character_set_client',
  'collation_connection',
  'default_collation_for_utf8mb4',
  'explicit_defaults_for_timestamp',
  'time_zone',
];

/** The parts of a date format that `lc_time_names` translates. */
export const localeFormat = /%[MWab]/;
