import type { RowDataPacket } from 'mysql2/promise';
import { createConnection } from './driver.ts';
import { ownSessionSettings } from './session-settings.ts';
import type { OpenSqlSession } from './sql-session.ts';

/**
 * The driver compiles and keeps a parser for each list of columns. These results name the account
 * in their column, so each account would add two parsers.
 */
const showsAccount = /^SHOW (?:CREATE USER|GRANTS) /;

/** A connection to a real server, with the session settings that the node's statements need. */
export const openMysql2Session: OpenSqlSession = async (target, { timeoutMs, onEnd }) => {
  const { user, password, endpoint } = target;
  const connection = await createConnection({
    user,
    password,
    connectTimeout: timeoutMs,
    supportBigNumbers: true,
    bigNumberStrings: true,
    dateStrings: true,
    // Otherwise the driver captures a stack for every statement, and the monitor sends many.
    trace: false,
    ...(endpoint.kind === 'socket'
      ? { socketPath: endpoint.path }
      : { host: '127.0.0.1', port: endpoint.port }),
  });
  // A server that dies between two statements is not an error until the next one.
  connection.on('error', onEnd);
  connection.on('end', onEnd);
  try {
    await connection.query({ sql: ownSessionSettings, timeout: timeoutMs });
  } catch (error) {
    connection.destroy();
    throw error;
  }
  return {
    threadId: connection.threadId,
    query: async (sql, values) => {
      const options = { sql, disableEval: showsAccount.test(sql) };
      const [rows] = await connection.query<RowDataPacket[]>(options, [...values]);
      return Array.isArray(rows) ? rows : [];
    },
    destroy: () => connection.destroy(),
  };
};
