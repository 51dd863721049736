import { clusterSettings } from '../../../mysql-bridge/formats/protocol/cluster-settings.ts';
import type { SettingDifference } from './setting-differences.ts';

// The settings under which the same statement gives another result without an error. The time zone
// is among them, but it is compared by its offsets.

/** `text`: only with full-text indexes. `events`: only with enabled events. */
export type SettingCondition = 'always' | 'chosen' | 'text' | 'events';

const conditions: readonly (readonly [SettingCondition, string])[] = [
  [
    'always',
    'sql_mode|group_concat_max_len|div_precision_increment|default_week_format|lc_time_names',
  ],
  [
    'always',
    'auto_increment_(?:increment|offset)|autocommit|completion_type|transaction_isolation',
  ],
  ['always', 'block_encryption_mode|max_sort_length|windowing_use_high_precision|init_connect'],
  ['always', 'sql_auto_is_null|sql_select_limit|foreign_key_checks|innodb_rollback_on_timeout'],
  ['always', 'lower_case_table_names|default_collation_for_utf8mb4'],
  ['always', 'mandatory_roles|activate_all_roles_on_login'],
  // The defaults of these differ between versions and builds. Imported objects keep their own.
  ['chosen', 'character_set_server|collation_server|explicit_defaults_for_timestamp'],
  ['text', 'innodb_ft_(?:m.._token_size|enable_stopword|\\w+_stopword_table)|ngram_token_size'],
  ['events', 'event_scheduler'],
];
/** No result can be longer than this. */
const packetBytesMax = 2 ** 30;

export function conditionOf(name: string): SettingCondition | undefined {
  return conditions.find(([, names]) => new RegExp(`^(?:${names})$`).test(name))?.[0];
}

/** The differences that change results. `chosen` are the variables that were set at the source. */
export function changingResults(
  differences: readonly SettingDifference[],
  chosen: ReadonlySet<string>,
  met: readonly SettingCondition[] = [],
): readonly SettingDifference[] {
  return differences.flatMap((one) => {
    const { name, source, cluster } = one;
    if (name === 'group_concat_max_len') {
      const needed = Math.min(Number(source), packetBytesMax);
      return Number(cluster) < needed ? [{ ...one, source: String(needed) }] : [];
    }
    const condition = conditionOf(name);
    const applies = ['always', ...met, ...(chosen.has(name) ? ['chosen'] : [])];
    return applies.includes(condition ?? '') ? [one] : [];
  });
}

/** Whether `SET GLOBAL` can give a cluster the source's value. */
export function isClusterSetting({ name, source }: SettingDifference): boolean {
  return (clusterSettings.get(name)?.parse(source) ?? null) !== null;
}
