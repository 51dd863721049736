import { Option } from 'commander';

/** For `cutover` and `adopt`, which otherwise take over or refuse what changes results. */
export function ignoredSettingsOption(): Option {
  return new Option(
    '--ignore-settings <names>',
    "keep the cluster's values of these settings, such as time_zone,sql_mode",
  ).argParser((text, earlier: readonly string[] = []) => [...earlier, ...text.split(',')]);
}
