import { escape as quote } from 'mysql2';
import { settingsRole } from '../../mysql-bridge/formats/protocol/cluster-settings.ts';
import type { FindingList } from '../import/core/findings.ts';
import { changingResults, isClusterSetting } from '../import/core/result-settings.ts';
import type { SettingDifference } from '../import/core/setting-differences.ts';
import { literal, type RunSql } from '../import/move/sql.ts';
import { describeDifference, isSettable } from '../import/source-settings.ts';
import type { MySqlOptions } from '../restore/restore-options.ts';
import type { AdoptingHost, SourceSurvey } from './source.ts';

// An adopted cluster gets the source's settings that change results, unless the user has chosen
// other values.

export function takenSettings(
  known: {
    readonly differences: readonly SettingDifference[];
    readonly chosen: ReadonlySet<string>;
    readonly zone: string | undefined;
  },
  { clusterOptions, ignoredSettings = [] }: AdoptingHost,
  findings: FindingList,
): NonNullable<SourceSurvey['taken']> {
  const { differences, chosen, zone = '+00:00' } = known;
  const hasZone = zone !== '+00:00' && !clusterOptions.has('default_time_zone');
  const wanted = [
    ...(hasZone ? [{ name: 'time_zone', source: zone, cluster: '+00:00' }] : []),
    ...changingResults(differences, chosen),
  ].filter(({ name }) => !clusterOptions.has(name) && !ignoredSettings.includes(name));
  const options = wanted.filter((one) => !isClusterSetting(one));
  for (const one of options.filter((other) => !isSettable(other)))
    findings.refuse(
      `setting ${one.name}`,
      `it changes results: ${describeDifference(one)}. If no application relies on it, add --ignore-settings ${one.name}`,
    );
  const valuesOf = (some: readonly SettingDifference[]): MySqlOptions =>
    Object.fromEntries(some.map(({ name, source }) => [name, source]));
  return {
    options: valuesOf(options.filter(isSettable)),
    settings: valuesOf(wanted.filter(isClusterSetting)),
  };
}

/** Stores them as `SET GLOBAL` does in a cluster, so that every node gets them with the data. */
export async function storeSettings(run: RunSql, settings: MySqlOptions): Promise<void> {
  if (Object.keys(settings).length === 0) return;
  await run(`CREATE ROLE IF NOT EXISTS '${settingsRole}'`);
  await run(
    `ALTER USER '${settingsRole}' ATTRIBUTE ${quote(JSON.stringify({ settings, revisions: {} }))}`,
  );
}

export async function knowsZone(run: RunSql, zone: string): Promise<boolean> {
  const sql = `SELECT 1 FROM DUAL WHERE CONVERT_TZ(NOW(), '+00:00', ${literal(zone)}) IS NOT NULL`;
  return (await run(sql)).length > 0;
}
