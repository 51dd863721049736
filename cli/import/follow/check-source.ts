import { escape as quote } from 'mysql2';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import {
  type BinlogPosition,
  comparePositions,
} from '../../../mysql-bridge/formats/binlog/position.ts';
import { versionNumber } from '../../../mysql-bridge/server/mysql-version.ts';
import type { SourcePosition } from '../core/source-position.ts';
import { ImportError } from '../errors.ts';
import type { OldServer } from '../old-server.ts';
import { binlogPositionOf, type FollowState } from './follow-state.ts';
import { startOverHint } from './interruptions.ts';

// Asks a source whether, and from where, it can be followed.

export interface BinlogFacts {
  readonly uuid: string;
  readonly hasGtids: boolean;
  readonly executed: GtidSet;
  readonly purged: GtidSet;
  readonly hasLowerCaseNames: boolean;
  readonly hasExplicitDefaults: boolean;
  /** The default time zone of its sessions. */
  readonly zone: string;
}

/** Refuses a server whose binlog does not have all of its changes as rows. */
export async function checkFollowable(server: OldServer): Promise<void> {
  const why = await whyNotFollowable(server);
  if (why !== null)
    throw new ImportError('IMPORT_SOURCE_FAILED', `${server.name} cannot be followed: ${why}`);
}

async function whyNotFollowable(server: OldServer): Promise<string | null> {
  const version = versionNumber(server.version);
  const logsUpdates = version < 80026 ? 'log_slave_updates' : 'log_replica_updates';
  const rows = await server.query(`SHOW GLOBAL VARIABLES WHERE Variable_name IN
    ('log_bin', 'binlog_format', 'log_bin_use_v1_row_events', '${logsUpdates}')`);
  const settings = new Map(rows.map((row) => [row['Variable_name'], row['Value']]));
  if (
    server.isMariaDb ||
    settings.get('log_bin') !== 'ON' ||
    settings.get('binlog_format') !== 'ROW'
  )
    return 'that needs MySQL with log_bin and binlog_format=ROW';
  if (version < 50700) return 'that needs MySQL 5.7 or later';
  if (settings.get('log_bin_use_v1_row_events') === 'ON')
    return 'it writes an obsolete kind of row event; turn log_bin_use_v1_row_events off';
  if (settings.get(logsUpdates) === 'ON') return null;
  const channels = await server.query(`SHOW ${version < 80022 ? 'SLAVE' : 'REPLICA'} STATUS`);
  if (channels.length === 0) return null;
  return `it is a replica whose binlog lacks the changes that it receives; turn ${logsUpdates} on, or import from its source`;
}

/** Refuses schemas whose rows can change without an event that following would apply. */
export async function checkLoggedFully(
  server: OldServer,
  schemas: readonly string[],
): Promise<void> {
  const refusal = (why: string): ImportError =>
    new ImportError('IMPORT_SOURCE_FAILED', `${server.name} cannot be followed: ${why}`);
  const [status = {}] = await server.query(server.binlogStatusSql);
  const [only, ignored] = [status['Binlog_Do_DB'], status['Binlog_Ignore_DB']];
  const lists = (filter: unknown, schema: string): boolean => `,${filter},`.includes(`,${schema},`);
  const unlogged = schemas.find((name) => (only ? !lists(only, name) : lists(ignored, name)));
  if (unlogged !== undefined)
    throw refusal(
      `its binlog lacks the schema ${unlogged}; restart it without binlog-${only ? 'do' : 'ignore'}-db, or name the other schemas`,
    );
  const names = quote(['', ...schemas]);
  const [key] = await server.query(
    `SELECT CONCAT(constraint_schema, '.', table_name) AS child, unique_constraint_schema AS parent
     FROM information_schema.referential_constraints
     WHERE constraint_schema IN (${names}) AND unique_constraint_schema NOT IN (${names})
       AND CONCAT(update_rule, delete_rule) REGEXP 'CASCADE|SET' LIMIT 1`,
  );
  if (key !== undefined)
    throw refusal(
      `a foreign key of ${key['child']} cascades from the schema ${key['parent']}, and the binlog lacks such changes; import both schemas, or drop that key`,
    );
}

export async function readBinlogFacts(server: OldServer): Promise<BinlogFacts> {
  const [row = {}] = await server.query(`SELECT @@server_uuid AS uuid, @@gtid_mode AS mode,
    @@GLOBAL.gtid_executed AS executed, @@GLOBAL.gtid_purged AS purged, @@GLOBAL.time_zone AS zone,
    @@lower_case_table_names AS lowered, @@GLOBAL.explicit_defaults_for_timestamp AS explicit`);
  return {
    uuid: String(row['uuid']),
    hasGtids: row['mode'] === 'ON',
    executed: GtidSet.parse(String(row['executed'])),
    purged: GtidSet.parse(String(row['purged'])),
    hasLowerCaseNames: Number(row['lowered']) !== 0,
    hasExplicitDefaults: Number(row['explicit']) !== 0,
    zone: String(row['zone']),
  };
}

/**
 * Where this server continues what the cluster has: at a position, or with the transactions outside
 * a GTID set. Null if only a new copy helps. Rejects if another server of the source might do.
 */
export async function findStart(
  server: OldServer,
  { uuid, hasGtids, executed, purged }: BinlogFacts,
  state: SourcePosition & Pick<FollowState, 'server' | 'pending'>,
): Promise<BinlogPosition | GtidSet | null> {
  const applied = GtidSet.parse(state.gtids ?? '');
  const isSame = uuid === state.server;
  const isRelated = !applied.intersect(executed).isEmpty;
  const lacking = applied.union(GtidSet.parse(state.pending?.gtid ?? '')).subtract(executed);
  // The same server may have sent a transaction that it does not list as executed yet.
  if (isSame && (isRelated || applied.isEmpty) && (await bytesAfter(server, state)) !== null)
    return binlogPositionOf(state);
  if (!hasGtids || !isRelated) return null;
  const gone = purged.subtract(applied);
  if (lacking.isEmpty && gone.isEmpty) return applied;
  if (isSame) return null;
  const why = lacking.isEmpty
    ? `has purged transactions that the cluster still needs: ${gone}`
    : `lacks transactions that the cluster has applied: ${lacking}`;
  const message = `${server.name} ${why}. Run the command again with a server that has them. ${startOverHint}`;
  throw new ImportError('IMPORT_SOURCE_FAILED', message);
}

/** The size of the binlog after a position; null if the server does not have that position. */
export async function bytesAfter(server: OldServer, from: SourcePosition): Promise<number | null> {
  const ends = (await server.query('SHOW BINARY LOGS'))
    .map((row) => ({ file: String(row['Log_name']), position: Number(row['File_size']) }))
    .filter((end) => comparePositions(binlogPositionOf(end), binlogPositionOf(from)) >= 0);
  if (ends[0]?.file !== from.file) return null;
  return ends.reduce((sum, { position }) => sum + position, -from.position);
}
