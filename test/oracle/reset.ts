import type { Connection, RowDataPacket } from 'mysql2/promise';
import { isCaseAccount } from './contents.ts';
import { database } from './statement.ts';

/** Removes all that a case has made, and leaves an empty database for the next. */
export async function reset(connection: Connection): Promise<void> {
  await connection.query(`DROP DATABASE IF EXISTS ${database}`);
  const [accounts] = await connection.query<RowDataPacket[]>(
    `SELECT CONCAT(QUOTE(user), '@', QUOTE(host)) AS name
     FROM mysql.user WHERE ${isCaseAccount('user')}`,
  );
  if (accounts.length > 0) await connection.query(`DROP USER ${accounts.map(({ name }) => name)}`);
  // The builds of conda-forge would choose utf8mb3.
  await connection.query(`CREATE DATABASE ${database} CHARACTER SET utf8mb4`);
}
