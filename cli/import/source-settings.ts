import { escape as quote } from 'mysql2';
import { stringify } from 'yaml';
import { secureTransport } from '../../mysql-bridge/server/config/login-policy.ts';
import { checkOption } from '../../mysql-bridge/server/config/server-config.ts';
import { oldestSupportedVersion } from '../../mysql-bridge/server/mysql-version.ts';
import { initialOptionNames } from '../../mysql-bridge/server/options/initial-options.ts';
import { sessionsMaxOf } from '../../node/wiring/server-options.ts';
import {
  type BothSettings,
  nodeSettings,
  providerOf,
  type SettingDifference,
  settingDifferences,
} from './core/setting-differences.ts';
import { findZones } from './follow/system-zone.ts';
import type { RunSql } from './move/sql.ts';
import type { OldServer } from './old-server.ts';
import type { ImportReport } from './report.ts';

/** A named zone cannot be an option, because a new server has no time zone tables. */
const timeZone = 'time_zone';
/** MySQL has no option for these variables. */
const withoutOption: readonly string[] = [
  'default_collation_for_utf8mb4',
  'foreign_key_checks',
  'unique_checks',
  'sql_auto_is_null',
  'sql_big_selects',
  'sql_buffer_result',
  'sql_log_off',
  'sql_notes',
  'sql_quote_show_create',
  'sql_safe_updates',
  'sql_select_limit',
  'sql_warnings',
];

/** Prints the settings in which the source differs from the cluster, and how to make them equal. */
export async function printSettingDifferences(
  server: OldServer,
  {
    run,
    requiresTls,
    isCheck = false,
  }: { readonly run: RunSql; readonly requiresTls: boolean; readonly isCheck?: boolean },
  report: Pick<ImportReport, 'field'>,
): Promise<void> {
  const cluster = await readSettings(run);
  // The proxy enforces these two.
  cluster.set(secureTransport, requiresTls ? 'ON' : 'OFF');
  cluster.set('max_connections', String(sessionsMaxOf(Number(cluster.get('max_connections')))));
  const differences = settingDifferences({ ...(await readSourceSettings(server)), cluster });
  const options = isCheck
    ? ['Add this to each node.yaml and run binraft restart, before any data is copied:']
    : [
        'Only a cutover changes settings. Some, such as those of full-text indexes, affect only tables that are created later.',
        'To make them equal, add this to each node.yaml and run binraft restart:',
      ];
  const usual = hasZone(differences) ? (await findZones(server, { run })).usual : null;
  const zone =
    usual === null
      ? "The cluster does not know the source's time zone; set mysql.timeZones, and check again"
      : `Run this in the cluster: SET GLOBAL time_zone = ${quote(usual)};`;
  report.field('Settings', ...differenceLines(differences, { options, zone }));
}

/** `advice` has the lines before the part of `node.yaml`, and the line about the time zone. */
export function differenceLines(
  differences: readonly SettingDifference[],
  advice: { readonly options: readonly string[]; readonly zone: string },
): readonly string[] {
  const lines = differences.map(describeDifference);
  const settings = nodeSettings(
    differences.filter((one) => one.name !== timeZone && isSettable(one) && !isTlsNew(one)),
  );
  if (settings !== null)
    lines.push(
      ...advice.options,
      ...stringify(settings, { lineWidth: 0 })
        .trimEnd()
        .split('\n')
        .map((line) => `  ${line}`),
    );
  for (const { name } of differences.filter((one) => initialOptionNames.includes(one.name)))
    lines.push(
      `A restart cannot change ${name}: set up a new cluster, with these lines before its first start`,
    );
  if (differences.some(isTlsNew))
    lines.push('Make sure that every client uses TLS before it moves');
  return hasZone(differences) ? [...lines, advice.zone] : lines;
}

export async function readSourceSettings(
  server: OldServer,
): Promise<Omit<BothSettings, 'cluster'>> {
  return {
    source: await readSettings((sql) => server.query(sql)),
    chosen: await readChosen(server),
  };
}

function hasZone(differences: readonly SettingDifference[]): boolean {
  return differences.some(({ name }) => name === timeZone);
}

export function describeDifference(difference: SettingDifference): string {
  const { name, source, cluster } = difference;
  const ours = cluster === undefined ? 'unknown' : `"${cluster}"`;
  const limit = isSettable(difference) ? '' : ', where it cannot be set';
  return `${name} is "${source}" at the source, and ${ours} in the cluster${limit}`;
}

/** The advice never turns off a requirement for TLS that the cluster was given. */
function isTlsNew({ name, cluster }: SettingDifference): boolean {
  return name === secureTransport && cluster === 'ON';
}

export function isSettable({ name, source, cluster }: SettingDifference): boolean {
  if (cluster === undefined) return providerOf(name) !== undefined;
  try {
    checkOption(name, source, oldestSupportedVersion);
    return !withoutOption.includes(name);
  } catch {
    return false;
  }
}

/** MySQL 5.7 and MariaDB lack this table. */
async function readChosen(server: OldServer): Promise<ReadonlySet<string>> {
  const rows = await server
    .query(
      "SELECT variable_name AS name FROM performance_schema.variables_info WHERE variable_source NOT IN ('COMPILED', 'DYNAMIC')",
    )
    .catch(() => []);
  return new Set(rows.map(({ name }) => String(name)));
}

/** A time zone is given by its offsets in January and July, because SYSTEM can mean any zone. */
export async function readSettings(run: RunSql): Promise<Map<string, string>> {
  const rows = await run('SHOW GLOBAL VARIABLES');
  const settings = new Map(rows.map((row) => [String(row['Variable_name']), String(row['Value'])]));
  const offsets = ['01', '07'].map((month) => {
    const utc = `CONCAT(YEAR(UTC_DATE()), '-${month}-15 00:00:00')`;
    return `TIME_FORMAT(TIMEDIFF(CONVERT_TZ(${utc}, '+00:00', @@GLOBAL.time_zone), ${utc}), '%H:%i') AS m${month}`;
  });
  const [zone = {}] = await run(`SELECT ${offsets.join(', ')}`);
  const signed = Object.values(zone).map((offset) => String(offset).replace(/^\d/, '+$&'));
  return settings.set(timeZone, [...new Set(signed)].join(' or '));
}
