import type { RevokeRequest } from './node-requests.ts';

/**
 * The role whose attribute stores the cluster-wide settings. An attribute is changed by an ordinary
 * replicated statement that needs an administrator, and is part of every snapshot and backup.
 */
export const settingsRole = 'binraft-settings';

/** The attribute of `settingsRole`. Each change of a setting gives it a new revision. */
export interface SettingsAttribute {
  /** Null removes a setting, because MySQL merges an attribute as a JSON merge patch. */
  readonly settings: Readonly<Record<string, string | null>>;
  readonly revisions: Readonly<Record<string, string>>;
  /** The REVOKE requests that wait for the primary's node, by ticket. */
  readonly revokes: Readonly<Record<string, RevokeRequest | null>>;
}

export interface SettingType {
  /** A description of the allowed values. */
  readonly allowed: string;
  /** The value as it is stored, which has no quote or backslash; null if it is not allowed. */
  readonly parse: (text: string) => string | null;
}

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;
const gibibyte = 1024 * mebibyte;
const yearSeconds = 365 * 24 * 60 * 60;
const uint32Max = 2 ** 32 - 1;

const sqlModes: ReadonlySet<string> = new Set([
  'ALLOW_INVALID_DATES',
  'ANSI',
  'ANSI_QUOTES',
  'ERROR_FOR_DIVISION_BY_ZERO',
  'HIGH_NOT_PRECEDENCE',
  'IGNORE_SPACE',
  'NO_AUTO_VALUE_ON_ZERO',
  'NO_BACKSLASH_ESCAPES',
  'NO_DIR_IN_CREATE',
  'NO_ENGINE_SUBSTITUTION',
  'NO_UNSIGNED_SUBTRACTION',
  'NO_ZERO_DATE',
  'NO_ZERO_IN_DATE',
  'ONLY_FULL_GROUP_BY',
  'PAD_CHAR_TO_FULL_LENGTH',
  'PIPES_AS_CONCAT',
  'REAL_AS_FLOAT',
  'STRICT_ALL_TABLES',
  'STRICT_TRANS_TABLES',
  'TIME_TRUNCATE_FRACTIONAL',
  'TRADITIONAL',
]);

const onOrOff: SettingType = {
  allowed: 'ON or OFF',
  parse: (text) => {
    if (/^(?:on|true|1)$/i.test(text)) return 'ON';
    return /^(?:off|false|0)$/i.test(text) ? 'OFF' : null;
  },
};

const sqlMode: SettingType = {
  allowed: 'names of SQL modes',
  parse: (text) => {
    const modes = new Set(text.toUpperCase().split(','));
    modes.delete('');
    return modes.isSubsetOf(sqlModes) ? [...modes].join(',') : null;
  },
};

/** Only the server can tell whether the zone exists. */
const timeZone: SettingType = {
  allowed: 'an offset or a known zone',
  parse: (text) => (/^(?:[+-]\d\d?:\d\d|[a-z][\w/+-]{0,63})$/i.test(text) ? text : null),
};

function range(min: number, max: number, form: RegExp = /^\d{1,16}$/): SettingType {
  return {
    allowed: `${min} to ${max}`,
    parse: (text) => (form.test(text) && Number(text) >= min && Number(text) <= max ? text : null),
  };
}

/**
 * What `SET GLOBAL` may change. A change reaches all servers at once and survives their restart, so
 * no value may stop a server, disturb replication or the node's own sessions, or decide what a
 * replica computes. That is why some ranges are narrower than MySQL's.
 */
export const clusterSettings: ReadonlyMap<string, SettingType> = new Map([
  ['slow_query_log', onOrOff],
  ['long_query_time', range(0, yearSeconds, /^\d{1,8}(?:\.\d{1,30})?$/)],
  ['min_examined_row_limit', range(0, uint32Max)],
  ['log_queries_not_using_indexes', onOrOff],
  ['log_slow_admin_statements', onOrOff],
  ['log_slow_extra', onOrOff],
  ['innodb_print_all_deadlocks', onOrOff],
  ['max_execution_time', range(0, uint32Max)],
  ['innodb_lock_wait_timeout', range(1, gibibyte)],
  ['lock_wait_timeout', range(1, yearSeconds)],
  ['wait_timeout', range(1, yearSeconds)],
  ['interactive_timeout', range(1, yearSeconds)],
  ['net_read_timeout', range(30, yearSeconds)],
  ['net_write_timeout', range(60, yearSeconds)],
  ['sort_buffer_size', range(256 * kibibyte, 64 * mebibyte)],
  ['join_buffer_size', range(128, 64 * mebibyte)],
  ['tmp_table_size', range(kibibyte, gibibyte)],
  ['max_heap_table_size', range(16 * kibibyte, gibibyte)],
  ['group_concat_max_len', range(kibibyte, gibibyte)],
  ['cte_max_recursion_depth', range(1000, uint32Max)],
  ['max_prepared_stmt_count', range(16_382, 4 * mebibyte)],
  ['table_open_cache', range(400, 512 * kibibyte)],
  ['table_definition_cache', range(400, 512 * kibibyte)],
  ['thread_cache_size', range(0, 16 * kibibyte)],
  ['sql_mode', sqlMode],
  ['time_zone', timeZone],
]);
