import { escape as quote } from 'mysql2';
import type { SqlRow } from '../../../mysql-bridge/server/connection/sql-session.ts';
import { versionNumber } from '../../../mysql-bridge/server/mysql-version.ts';
import { grantablePrivileges } from '../core/accounts.ts';
import type { SourceState } from '../core/cutover-checks.ts';
import { type RunSql, readValue } from './sql.ts';

const replicaWordsSince = 80_022;
const positionWordsSince = 80_026;
/** How long a replica may need to apply what it has received. */
const applySeconds = 5;

export async function readSourceState(run: RunSql): Promise<SourceState> {
  const rows = await run(
    `SHOW GLOBAL VARIABLES WHERE variable_name IN ('server_uuid', 'version', 'gtid_mode', 'read_only',
       'super_read_only', 'event_scheduler', 'group_replication_group_name', 'wsrep_provider',
       'persisted_globals_load')`,
  );
  const variable = (name: string): string =>
    String(rows.find((row) => row['Variable_name'] === name)?.['Value'] ?? '');
  const version = versionNumber(variable('version'));
  const isInGroup =
    variable('group_replication_group_name') !== '' ||
    !['', 'none'].includes(variable('wsrep_provider'));
  const grants = await run('SHOW GRANTS');
  // MySQL 5.7 lacks this table, and an account that may not read it has no way back anyway.
  const filters = await run(
    "SELECT 1 FROM performance_schema.replication_applier_global_filters WHERE filter_rule <> ''",
  ).catch(() => []);
  return {
    uuid: variable('server_uuid'),
    version,
    privileges: grantablePrivileges(grants.flatMap((row) => Object.values(row).map(String))),
    role: isInGroup ? 'group' : await readRole(run, version),
    canPersist: variable('persisted_globals_load') === 'ON',
    hasGtids: variable('gtid_mode') === 'ON',
    hasFilters: filters.length > 0,
    isReadOnly: variable('read_only') === 'ON',
    isSuperReadOnly: variable('super_read_only') === 'ON',
    runsEvents: variable('event_scheduler') === 'ON',
  };
}

async function readRole(run: RunSql, version: number): Promise<SourceState['role']> {
  if ((await readChannels(run, version)).length > 0) return 'replica';
  const replicas = await run(version < replicaWordsSince ? 'SHOW SLAVE HOSTS' : 'SHOW REPLICAS');
  return replicas.length > 0 ? 'primary' : 'lone';
}

/** A replica that is stopped or delayed has a quiet binlog, although it lacks writes. */
export async function checkReplicaIsCurrent(run: RunSql, { version }: SourceState): Promise<void> {
  for (const row of await readChannels(run, version)) {
    const received = `${quote(String(row['Source_Log_File']))}, ${row['Read_Source_Log_Pos']}`;
    const wait = `${version < positionWordsSince ? 'MASTER' : 'SOURCE'}_POS_WAIT(${received}, ${applySeconds}, ${quote(String(row['Channel_Name']))})`;
    const isCurrent =
      row['Replica_IO_Running'] === 'Yes' && (await readValue(run, `SELECT ${wait} >= 0`)) === '1';
    if (!isCurrent)
      throw new Error(
        `the source may lack writes of ${row['Source_Host']}, because its replication is stopped or behind`,
      );
  }
}

/** The rows of SHOW REPLICA STATUS, with today's names of the columns. */
async function readChannels(run: RunSql, version: number): Promise<readonly SqlRow[]> {
  const rows = await run(version < replicaWordsSince ? 'SHOW SLAVE STATUS' : 'SHOW REPLICA STATUS');
  const renamed = (name: string): string =>
    name.replace('Master', 'Source').replace('Slave', 'Replica');
  return rows.map((row) =>
    Object.fromEntries(Object.entries(row).map(([name, value]) => [renamed(name), value])),
  );
}
