import type { Connection, ConnectionOptions, RowDataPacket } from 'mysql2/promise';
import { messageOf } from '../../base/errors.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { Host } from './systems/system.ts';

export const testPassword = 'only-for-tests';

export type PortName = keyof Host['ports'];

/** A login has no timeout, so that a pause does not count as an error. */
export async function logIn(
  host: Host,
  port: PortName,
  options: ConnectionOptions,
): Promise<Connection> {
  const connection = await createConnection({
    host: host.address,
    port: host.ports[port],
    password: testPassword,
    connectTimeout: 0,
    ...options,
  });
  return connection.on('error', () => undefined);
}

export async function runAll(session: Connection, statements: readonly string[]): Promise<void> {
  for (const sql of statements) await session.query(sql);
}

/** The first column of a result. */
export async function numbersOf(session: Connection, sql: string): Promise<number[]> {
  const [rows] = await session.query<RowDataPacket[]>({ sql, rowsAsArray: true });
  return rows.map((row) => Number(row[0]));
}

/** The first value of a result, or 0 if it is empty. */
export async function numberOf(session: Connection, sql: string): Promise<number> {
  return (await numbersOf(session, sql))[0] ?? 0;
}

/** The message with which the work fails, or null if it succeeds. */
export function failureOf(work: Promise<unknown>): Promise<string | null> {
  return work.then(() => null, messageOf);
}
