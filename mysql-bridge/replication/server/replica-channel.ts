import { escape as quote } from 'mysql2';
import type { SourceAddress } from '../role/bridge-parts.ts';
import { isAtLeast, type MySqlVersion } from './mysql-version.ts';

/** At one a second, more than a century: the source is this very process. */
const connectRetriesMax = 4_294_967_295;

/**
 * By default an applier notes its position in a table with every transaction, which is a tenth to
 * a third of its work on small ones, and is never read here. MySQL leaves that out (`GTID_ONLY`)
 * only for a channel that takes no statements. Older servers may refuse one in the receiver, with
 * no error that tells it from others.
 */
export function mayTakeRowsOnly(version: MySqlVersion): boolean {
  return isAtLeast(version, '8.4.0');
}

/** What makes a server that does not follow anybody follow a source by GTID, in this order. */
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
    // What an earlier life left of relay logs and worker positions is worth nothing, as the log has
    // it all; and a kill at the wrong moment leaves it so that START REPLICA refuses ever after
    // (ER_REPLICA_RLI_INIT_REPOSITORY).
    'RESET REPLICA ALL',
    `CHANGE REPLICATION SOURCE TO ${clauses.join(', ')}`,
    startStatement(source),
  ];
}

/** MySQL keeps a password that is given here in memory only, so no snapshot or backup holds it. */
export function startStatement({
  user,
  password,
}: Pick<SourceAddress, 'user' | 'password'>): string {
  return `START REPLICA USER = ${quote(user)} PASSWORD = ${quote(password)}`;
}
