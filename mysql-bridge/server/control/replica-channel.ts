import { escape as quote } from 'mysql2';
import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import { statementRefused } from '../../replication/role/core/applier-errors.ts';
import { isAtLeast, type MySqlVersion } from '../mysql-version.ts';
import type { SourceAddress } from './server-admin.ts';

/** Practically unlimited, because the source is this very process. */
const connectRetriesMax = 4_294_967_295;
/** MySQL allocates a sort buffer as it fills. No `SET GLOBAL` can choose this value. */
const largeSortBufferBytes = 65 * 1024 * 1024;

/**
 * Whether the channel can use `GTID_ONLY`, which requires that it accepts only row events.
 * Otherwise the applier stores its position in a table with every transaction. That is a tenth to a
 * third of its work on small ones, and is never read here. Older servers may refuse a statement in
 * the receiver, with an error that cannot be told from others.
 */
export function mayTakeRowsOnly(version: MySqlVersion): boolean {
  return isAtLeast(version, '8.4.0');
}

/** The statements that make a server with stopped replication replicate from `source` by GTID. */
export function channelStatements(
  source: SourceAddress,
  takes: 'rows' | 'everything',
): readonly string[] {
  const clauses = [
    `SOURCE_HOST = ${quote(source.host)}`,
    `SOURCE_PORT = ${source.port}`,
    `SOURCE_USER = ${quote(source.user)}`,
    'SOURCE_AUTO_POSITION = 1',
    'SOURCE_CONNECT_RETRY = 1',
    `SOURCE_RETRY_COUNT = ${connectRetriesMax}`,
    'SOURCE_HEARTBEAT_PERIOD = 2',
    'SOURCE_SSL = 0',
    'GET_SOURCE_PUBLIC_KEY = 0',
    ...(takes === 'rows' ? ['REQUIRE_ROW_FORMAT = 1', 'GTID_ONLY = 1'] : []),
  ];
  return [
    // Old relay logs and worker positions are not needed, because the Raft log has everything.
    // After a badly timed kill they would make every START REPLICA fail
    // (ER_REPLICA_RLI_INIT_REPOSITORY).
    'RESET REPLICA ALL',
    `CHANGE REPLICATION SOURCE TO ${clauses.join(', ')}`,
    startStatement(source),
  ];
}

/** Starts an applier that has stopped with this error, under settings that may get it further. */
export async function retryApplier(
  source: SourceAddress,
  error: number | undefined,
  server: { run(sql: string): Promise<unknown>; isFollowing(): boolean },
): Promise<void> {
  const statements =
    error === statementRefused ? channelStatements(source, 'everything') : [startStatement(source)];
  const start = async (): Promise<void> => {
    for (const sql of statements) if (server.isFollowing()) await server.run(sql);
  };
  if (error !== ErrorNumber.outOfSortMemory) return await start();
  // The applier's threads keep the global value with which they start.
  const size = '@@GLOBAL.sort_buffer_size';
  await server.run(
    `SET @usual = ${size}, ${size} = CAST(GREATEST(${size}, ${largeSortBufferBytes}) AS UNSIGNED)`,
  );
  try {
    await start();
  } finally {
    await server.run(`SET ${size} = IF(${size} = ${largeSortBufferBytes}, @usual, ${size})`);
  }
}

/** MySQL keeps a password that is given here in memory only, so no snapshot or backup holds it. */
export function startStatement({
  user,
  password,
}: Pick<SourceAddress, 'user' | 'password'>): string {
  return `START REPLICA USER = ${quote(user)} PASSWORD = ${quote(password)}`;
}
