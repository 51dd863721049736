import { scaledDeadline } from '../../../base/deadline.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import type { MysqldOptions } from '../options/mysqld-options.ts';

// UUID_SHORT() counts up from a number that MySQL builds once, at its start: the last byte of
// `server_id`, then the time in seconds, then three bytes of zeros. So a server starts with an id
// that ends in the wanted byte, and gets its real id before it has clients or replicates.

type Ids = Pick<MysqldOptions, 'serverId' | 'uuidPrefix'>;

/** With a higher first byte, the values would not fit a signed BIGINT. */
export const uuidPrefixCount = 128;

const deadline = { timeoutMs: scaledDeadline(5_000) };

/** The `server_id` for the option file. */
export function startingServerId({ serverId, uuidPrefix }: Ids): number {
  return serverId - (serverId % 256) + (uuidPrefix ?? serverId % uuidPrefixCount);
}

/** Also waits until the second of the start is over, so that the next start has another. */
export async function takeServerId(connection: SqlConnection, { serverId }: Ids): Promise<void> {
  await connection.query(`SET GLOBAL server_id = ${serverId}`, deadline);
  const startedAt = 'CAST(UUID_SHORT() >> 24 & 0xffffffff AS SIGNED)';
  const left = `${startedAt} + 1 - UNIX_TIMESTAMP(NOW(6))`;
  await connection.query(`DO SLEEP(LEAST(GREATEST(${left}, 0), 1))`, deadline);
}
