import type { Socket } from 'node:net';
import type { Connection } from 'mysql2/promise';

/** The socket of a connection of mysql2, which the driver's types do not show. */
export function socketOf(connection: Connection): Socket {
  return (connection as unknown as { connection: { stream: Socket } }).connection.stream;
}
