import type { Connection, RowDataPacket } from 'mysql2/promise';
import { SystemClock } from '../../base/clock.ts';
import type { ImportTarget } from '../../cli/import/cluster-connection.ts';
import { ClusterSession } from '../../cli/import/cluster-session.ts';
import type { SourcePosition } from '../../cli/import/core/source-position.ts';
import { readBinlogFacts } from '../../cli/import/follow/check-source.ts';
import type { FollowOptions } from '../../cli/import/follow/follow-attempt.ts';
import { Follower } from '../../cli/import/follow/follower.ts';
import { canResume, storePosition } from '../../cli/import/follow/stored-position.ts';
import { ImportRecord } from '../../cli/import/import-record.ts';
import { OldServer } from '../../cli/import/old-server.ts';
import { database } from '../oracle/statement.ts';
import { addressOf } from './source-server.ts';
import type { StockMySql } from './stock-mysql.ts';

const clock = new SystemClock();
/** The schemas `database` and `later` are imported, and `outside` is not. */
const only = [database, 'later'];

export async function rowsOf(connection: Connection, sql: string): Promise<RowDataPacket[]> {
  return (await connection.query<RowDataPacket[]>(sql))[0];
}

/** Runs statements as root, in a session of their own, and returns the rows of the last one. */
export async function runAt(
  server: StockMySql,
  ...statements: readonly string[]
): Promise<RowDataPacket[]> {
  const session = await server.connect();
  try {
    let rows: RowDataPacket[] = [];
    for (const sql of statements) rows = await rowsOf(session, sql);
    return rows;
  } finally {
    session.destroy();
  }
}

export async function binlogEnd(server: StockMySql): Promise<SourcePosition> {
  const last = (await runAt(server, 'SHOW BINARY LOGS')).at(-1);
  return { file: last?.['Log_name'], position: last?.['File_size'] };
}

/** Empties both sides, and stores the position as a copy does. */
export async function beginFollowing(source: StockMySql, target: ImportTarget): Promise<void> {
  const drops = [...only, 'outside'].map((schema) => `DROP DATABASE IF EXISTS ${schema}`);
  await runAt(source, ...drops, 'CREATE DATABASE outside');
  using session = new ClusterSession(target, clock);
  for (const sql of drops) await session.run(sql);
  await new ImportRecord(session).begin([], []);
  using server = await OldServer.open(addressOf(source, 'managed'));
  await storePosition(session, (await readBinlogFacts(server)).uuid, await binlogEnd(source));
  await runAt(source, `CREATE DATABASE ${database}`);
}

export function openFollower(
  source: StockMySql,
  target: ImportTarget,
  options: Partial<FollowOptions> = {},
): Promise<Follower> {
  return Follower.open({
    address: addressOf(source, 'managed'),
    target,
    plannerOptions: { only, definers: new Set() },
    schemas: [],
    missing: [],
    claimSchema: () => Promise.resolve(),
    watch: { obstacle: () => Promise.resolve(null) },
    clock,
    terminal: { line: () => undefined },
    ...options,
  });
}

/** Runs a session at the source, and follows to the end of its binlog. */
export async function followSession(
  follower: Follower,
  source: StockMySql,
  ...statements: readonly string[]
): Promise<void> {
  await runAt(source, `USE ${database}`, ...statements);
  const end = await binlogEnd(source);
  // The first call fails if it finds that another server has become the source.
  const isReached = (await follower.applyUntil(end)) || (await follower.applyUntil(end));
  if (!isReached)
    throw new Error(`${JSON.stringify(follower.position)} is not ${JSON.stringify(end)}`);
}

/** Whether the same command would resume, rather than copy again. */
export async function wouldResume(source: StockMySql, target: ImportTarget): Promise<boolean> {
  using session = new ClusterSession(target, clock);
  using server = await OldServer.open(addressOf(source, 'managed'));
  const [row] = await server.query('SELECT @@server_uuid AS uuid');
  return await canResume(session, server, String(row?.['uuid']));
}
