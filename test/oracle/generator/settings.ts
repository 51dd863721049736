import * as fc from 'fast-check';
import { standalone, type Writer, weighted } from './choices.ts';

const sqlModes: readonly string[] = [
  'ANSI',
  'TRADITIONAL',
  'ANSI_QUOTES',
  'NO_BACKSLASH_ESCAPES',
  'NO_AUTO_VALUE_ON_ZERO',
  'PIPES_AS_CONCAT',
  'REAL_AS_FLOAT',
  'ALLOW_INVALID_DATES',
  'PAD_CHAR_TO_FULL_LENGTH',
  'NO_UNSIGNED_SUBTRACTION',
  'TIME_TRUNCATE_FRACTIONAL',
  'STRICT_ALL_TABLES',
  'IGNORE_SPACE',
  'HIGH_NOT_PRECEDENCE',
];

const sqlMode: fc.Arbitrary<string> = fc
  .uniqueArray(fc.constantFrom(...sqlModes), { maxLength: 3 })
  .map((modes) => `sql_mode = '${modes.join(',')}'`);

const otherSetting: fc.Arbitrary<string> = fc.constantFrom(
  "time_zone = '+05:30'",
  'auto_increment_increment = 3',
  'foreign_key_checks = 0',
  "lc_time_names = 'de_DE'",
  'explicit_defaults_for_timestamp = 0',
  'default_collation_for_utf8mb4 = utf8mb4_general_ci',
  'sql_require_primary_key = 0',
  'sql_generate_invisible_primary_key = 1',
  'sql_auto_is_null = 1',
  'innodb_strict_mode = 0',
  'old_alter_table = 1',
  'sql_quote_show_create = 0',
  'sql_safe_updates = 1',
  "transaction_isolation = 'READ-COMMITTED'",
  'div_precision_increment = 9',
  'default_week_format = 3',
);

const assignment: fc.Arbitrary<string | readonly string[]> = fc
  .tuple(fc.oneof(sqlMode, otherSetting), fc.constantFrom('', 'SESSION ', '@@', '@@local.', '@'))
  .map(([setting, prefix]) => {
    if (prefix !== '@') return `SET ${prefix}${setting}`;
    const [name, chosen] = setting.split(' = ');
    return [`SET @setting = ${chosen}`, `SET ${name} = @setting`];
  });

/** The driver encodes what follows in the character set that the server reports. */
const names: fc.Arbitrary<string> = fc
  .constantFrom('latin1', 'sjis', 'utf8mb3', 'gbk', 'big5', 'cp1251', 'binary', 'utf8mb4')
  .map((name) => `SET NAMES ${name}`);

export const settingStatements: fc.Arbitrary<Writer> = standalone(
  weighted([3, assignment], [1, names]),
);
