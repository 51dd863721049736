import { messageOf } from '../../base/errors.ts';
import { checkOption } from '../../mysql-bridge/server/config/server-config.ts';
import { oldestSupportedVersion } from '../../mysql-bridge/server/mysql-version.ts';
import { chosenOptions } from '../../mysql-bridge/server/options/option-names.ts';
import { inDigits } from '../../mysql-bridge/server/options/option-values.ts';
import type { FindingList } from '../import/core/findings.ts';
import type { MySqlOptions } from '../restore/restore-options.ts';
import { inOneDirectory } from './source-layout.ts';

// An import builds files and indexes anew, under the cluster's options. Adopted ones were built
// under the source's, so the cluster must have those. Pure.

/** The options with MySQL's defaults. */
const defaults: MySqlOptions = {
  innodb_data_file_path: 'ibdata1:12M:autoextend',
  innodb_page_size: '16384',
  lower_case_table_names: '0',
  default_week_format: '0',
  div_precision_increment: '4',
  innodb_ft_enable_stopword: 'ON',
  innodb_ft_max_token_size: '84',
  innodb_ft_min_token_size: '3',
  innodb_ft_server_stopword_table: '',
  ngram_token_size: '2',
};

/** Those of these settings on which stored data depends. */
export function dataOptions(settings: Iterable<readonly [string, string]>): MySqlOptions {
  return inOneDirectory([...settings].filter(([name]) => Object.hasOwn(defaults, name)));
}

export function withoutDefaults(options: MySqlOptions): MySqlOptions {
  return Object.fromEntries(
    Object.entries(options).filter(([name, value]) => defaults[name] !== value),
  );
}

/** Objects to options that no node can have, and to `chosen` ones that contradict the data. */
export function checkDataOptions(
  needed: MySqlOptions,
  chosen: MySqlOptions,
  findings: FindingList,
): void {
  const values = chosenOptions(chosen);
  for (const [name, value] of Object.entries(needed)) {
    const other = values.get(name) ?? value;
    if (comparable(other) !== comparable(value))
      findings.refuse(
        `option ${name}`,
        `the data needs "${value}", but node.yaml or --mysql-option has "${other}"; remove it there`,
      );
    try {
      checkOption(name, value, oldestSupportedVersion);
    } catch (thrown) {
      findings.refuse(`option ${name}`, messageOf(thrown));
    }
  }
}

function comparable(value: string): string {
  return inDigits(value.replace(/^(?:on|true)$/i, '1').replace(/^(?:off|false)$/i, '0'));
}
