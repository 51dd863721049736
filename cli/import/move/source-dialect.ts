import type { SourceDialect } from '../../../mysql-bridge/consumers/way-back.ts';
import { findSystemZones } from '../follow/system-zone.ts';
import type { OldServer } from '../old-server.ts';
import { listObjects } from '../stored-objects.ts';
import { type RunSql, readValue } from './sql.ts';

/** Finds out how the way back must name time zones and definers for this source. */
export async function readSourceDialect(
  server: OldServer,
  cluster: RunSql,
): Promise<SourceDialect> {
  const source: RunSql = (sql) => server.query(sql);
  const zonesSql =
    "SELECT Name AS name FROM mysql.time_zone_name WHERE Name NOT LIKE 'posix/%' AND Name NOT LIKE 'right/%'";
  const importer = (await readValue(cluster, 'SELECT CURRENT_USER()')) ?? '';
  const adopted = new Set(
    (await listObjects(cluster))
      .filter(({ definer }) => definer === importer)
      .map(({ label }) => label),
  );
  const original = (await listObjects(source)).find(({ label }) => adopted.has(label))?.definer;
  return {
    systemZones: await findSystemZones(server, { run: cluster }),
    namedZones: (await source(zonesSql)).map(({ name }) => String(name)),
    definer: {
      inCluster: importer,
      atSource: original ?? (await readValue(source, 'SELECT CURRENT_USER()')) ?? '',
    },
  };
}
