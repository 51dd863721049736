import { escape as quote } from 'mysql2';
import { queryOf, withZone } from '../../../mysql-bridge/replication/replay/built-events.ts';
import { loggedZoneOf } from '../../../mysql-bridge/replication/replay/settings/row-settings.ts';
import type { RunSql } from '../move/sql.ts';
import type { OldServer } from '../old-server.ts';

// The binlog calls the time zone of the source's host SYSTEM, and in a cluster that name means UTC.
// MySQL tells only an abbreviation of that zone, so it is recognized by its offsets.

/** One moment in each week from 1970 to 2037. */
const weeks = 3540;
const digits = `(${Array.from({ length: 60 }, (_, n) => `SELECT ${n} AS n`).join(' UNION ALL ')})`;

/** Besides the weeks around each change of the offset, one week of each quarter is compared. */
const quarterWeeks = 13;

interface Cluster {
  readonly run: RunSql;
}

/** The names or offsets by which the cluster knows two zones of the source; null if it has none. */
export interface SourceZones {
  readonly system: string | null;
  /** The default zone of its sessions. */
  readonly usual: string | null;
}

export async function findZones(server: OldServer, cluster: Cluster): Promise<SourceZones> {
  const system = await findSystemZone(server, cluster);
  const [row] = await server.query('SELECT @@GLOBAL.time_zone AS zone');
  const zone = String(row?.['zone']);
  if (zone === 'SYSTEM') return { system, usual: system };
  const [known] = await cluster.run(`SELECT ${offsetSql('NOW()', quote(zone))} AS shift`);
  return { system, usual: known?.['shift'] === null ? null : zone };
}

/** The name or offset by which the cluster knows the source's zone SYSTEM; null if it has none. */
export async function findSystemZone(server: OldServer, cluster: Cluster): Promise<string | null> {
  return (await findSystemZones(server, cluster))[0] ?? null;
}

/** All such names, the familiar ones first. */
export async function findSystemZones(
  server: OldServer,
  cluster: Cluster,
): Promise<readonly string[]> {
  const rows = await weeklyOffsets((sql) => server.query(sql), "'SYSTEM'");
  const fixed = fixedOffset(rows);
  if (fixed !== null) return [fixed];
  const offsets = rows.map(({ shift }) => String(shift));
  const conditions = rows
    .filter(
      (_, at) =>
        at % quarterWeeks === 0 ||
        offsets[at] !== offsets[at - 1] ||
        offsets[at] !== offsets[at + 1],
    )
    .map(({ utc, shift }) => `${offsetSql(`'${utc}'`, 'Name')} = TIME '${shift}'`);
  const found = await cluster.run(
    `SELECT Name AS name FROM mysql.time_zone_name WHERE ${conditions.join(' AND ')}
     ORDER BY Name NOT REGEXP '^(Africa|America|Asia|Australia|Europe|Pacific)/', Name`,
  );
  return found.map(({ name }) => String(name));
}

/** The offset of the server's default zone, such as `+09:00`; null if it has had several. */
export async function findFixedOffset(server: OldServer): Promise<string | null> {
  return fixedOffset(await weeklyOffsets((sql) => server.query(sql), '@@GLOBAL.time_zone'));
}

/** Whether the default zones of both sides have had the same offsets. */
export async function hasSameZone(server: OldServer, cluster: Cluster): Promise<boolean> {
  const [theirs, ours] = await Array.fromAsync(
    [(sql: string) => server.query(sql), cluster.run],
    async (run) =>
      (await weeklyOffsets(run, '@@GLOBAL.time_zone')).map(({ shift }) => String(shift)).join(),
  );
  return theirs === ours;
}

function weeklyOffsets(run: RunSql, zone: string): ReturnType<RunSql> {
  return run(`SELECT utc, ${offsetSql('utc', zone)} AS shift FROM
    (SELECT TIMESTAMP '1970-01-08 00:00:00' + INTERVAL a.n * 60 + b.n WEEK AS utc
     FROM ${digits} a, ${digits} b ORDER BY utc LIMIT ${weeks}) moments ORDER BY utc DESC`);
}

function fixedOffset(rows: Awaited<ReturnType<RunSql>>): string | null {
  const [offset = '', ...others] = new Set(rows.map(({ shift }) => String(shift)));
  return others.length > 0 ? null : offset.replace(/^\d/, '+$&').slice(0, 6);
}

/** Replaces the zone SYSTEM in a QUERY event by the result of `findSystemZone`. */
export function inClusterZone(event: Buffer, systemZone: string | null): Buffer {
  if (systemZone === null || systemZone === '+00:00') return event;
  const isSystem = loggedZoneOf(queryOf(event).statusVariables) === 'SYSTEM';
  return isSystem ? Buffer.from(withZone(event, systemZone)) : event;
}

function offsetSql(utc: string, zone: string): string {
  return `TIMEDIFF(CONVERT_TZ(${utc}, '+00:00', ${zone}), ${utc})`;
}
