import { escape as quote } from 'mysql2';
import {
  changingResults,
  conditionOf,
  isClusterSetting,
  type SettingCondition,
} from '../core/result-settings.ts';
import { type SettingDifference, settingDifferences } from '../core/setting-differences.ts';
import { isSystemSchema } from '../core/statement-target.ts';
import { cutoverRefused } from '../errors.ts';
import { findZones, hasSameZone } from '../follow/system-zone.ts';
import type { OldServer } from '../old-server.ts';
import { describeDifference, readSettings, readSourceSettings } from '../source-settings.ts';
import { listEvents } from './events.ts';
import { literal, type RunSql, readValue } from './sql.ts';

// Gives the cluster the source's settings that change results, or refuses the cutover.

export interface PlannedSettings {
  /** Each is a `SET GLOBAL` for the cluster. */
  readonly statements: readonly string[];
  /** The source's settings that were read. */
  readonly source: ReadonlyMap<string, string>;
}

interface MovedCluster {
  readonly cluster: RunSql;
  readonly follower: { readonly schemas: readonly string[] };
}

const zoneName = 'time_zone';

/** Only reads. Rejects with CUTOVER_REFUSED if such a setting cannot be taken over. */
export async function planSettings(
  server: OldServer,
  { cluster, follower: { schemas } }: MovedCluster,
  ignored: readonly string[],
): Promise<PlannedSettings> {
  const { source, chosen } = await readSourceSettings(server);
  const all = settingDifferences({ source, chosen, cluster: await readSettings(cluster) });
  const differences = [
    ...(await zoneDifference(server, cluster)),
    ...changingResults(all, chosen, await metConditions(server, schemas)),
  ].filter(({ name }) => !ignored.includes(name));
  const other = await otherSchema(cluster, schemas);
  const refused = differences.filter((one) => other !== undefined || !isTakeable(one));
  if (refused.length === 0) return { source, statements: differences.map(settingSql) };
  const lines = refused.map((one) => `${describeDifference(one)}: ${remedyFor(one, other)}`);
  throw cutoverRefused(
    `these settings would change results. ${lines.join('. ')}. To keep the cluster's values, add --ignore-settings ${refused.map(({ name }) => name)}`,
  );
}

/** The proxy answers when the primary has the value. */
export async function takeSettings(
  { statements }: PlannedSettings,
  cluster: RunSql,
): Promise<void> {
  for (const sql of statements) await cluster(sql);
}

export async function checkSettingsUnchanged(
  planned: PlannedSettings,
  source: RunSql,
): Promise<void> {
  for (const [name, value] of await readSettings(source)) {
    // The fence stops the event scheduler.
    const matters = name === zoneName || conditionOf(name) === 'always';
    if (matters && planned.source.get(name) !== value)
      throw new Error(`${name} has just been changed at the source; try again`);
  }
}

function settingSql({ name, source }: SettingDifference): string {
  return `SET GLOBAL ${name} = ${/^\d+$/.test(source) ? source : quote(source)}`;
}

function isTakeable(difference: SettingDifference): boolean {
  return isClusterSetting(difference) && difference.source !== 'SYSTEM';
}

function remedyFor(difference: SettingDifference, other: string | undefined): string {
  if (isTakeable(difference))
    return `run ${settingSql(difference)}, which also affects the users of ${other}`;
  return difference.name === zoneName
    ? "the cluster does not know the source's zone, so load it, or run SET GLOBAL time_zone"
    : 'make it equal, as Settings says above';
}

/** The source's zone is `SYSTEM` if the cluster has no name for it. */
async function zoneDifference(
  server: OldServer,
  run: RunSql,
): Promise<readonly SettingDifference[]> {
  if (await hasSameZone(server, { run })) return [];
  const source = (await findZones(server, { run })).usual ?? 'SYSTEM';
  const cluster = (await readValue(run, 'SELECT @@GLOBAL.time_zone')) ?? '';
  // Two releases of the zone tables can differ in the history of one zone.
  return source === cluster && source !== 'SYSTEM' ? [] : [{ name: zoneName, source, cluster }];
}

async function metConditions(
  server: OldServer,
  schemas: readonly string[],
): Promise<readonly SettingCondition[]> {
  const run: RunSql = (sql) => server.query(sql);
  const indexes = await run(
    `SELECT 1 FROM information_schema.statistics WHERE index_type = 'FULLTEXT'
       AND table_schema IN (${['', ...schemas].map(literal).join(', ')}) LIMIT 1`,
  );
  // A read-only source has stopped its scheduler, so the setting says nothing.
  const isWritable = (await readValue(run, 'SELECT @@GLOBAL.super_read_only')) === '0';
  const events = isWritable ? await listEvents(run, schemas, 'ENABLED') : [];
  return [
    ...(indexes.length > 0 ? ['text' as const] : []),
    ...(events.length > 0 ? ['events' as const] : []),
  ];
}

/** A schema with tables that is not part of the move. Its applications rely on the settings too. */
async function otherSchema(run: RunSql, moved: readonly string[]): Promise<string | undefined> {
  const rows = await run('SELECT DISTINCT table_schema AS name FROM information_schema.tables');
  const folded = new Set(moved.map((name) => name.toLowerCase()));
  return rows
    .map(({ name }) => String(name))
    .find((name) => !isSystemSchema(name) && !folded.has(name.toLowerCase()));
}
