import type { Connection, ResultSetHeader } from 'mysql2/promise';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { accountPassword, builderSession, database, type Statement } from './statement.ts';

export interface Login {
  readonly port: number;
  readonly user: string;
  readonly password: string;
}

/** What a client can observe of one statement, by aspect: `rows`, `insert id`, and so on. */
export interface Answer {
  /** `OK`, or `error` with MySQL's number. */
  readonly outcome: string;
  readonly aspects: Readonly<Record<string, string>>;
}

/** Only root can grant this privilege. */
export const createBuilder: readonly string[] = [
  `CREATE USER builder IDENTIFIED BY '${accountPassword}'`,
  'GRANT SESSION_VARIABLES_ADMIN ON *.* TO builder',
  `GRANT ALL ON ${database}.* TO builder`,
];

/** A statement that takes longer than this hangs. */
const answerTimeoutMs = 120_000;

/** The same time and time zone on both sides, and short waits for the row locks of others. */
const sessionSetup =
  "SET timestamp = 1800000000.25, time_zone = '+00:00', innodb_lock_wait_timeout = 1";

/** In a transaction, autocommit, and no backslash escapes: drivers act on these flags. */
const observedStatusFlags = 0x0001 | 0x0002 | 0x0200;

export async function connect({ port, user, password }: Login): Promise<Connection> {
  const connection = await createConnection({
    host: '127.0.0.1',
    port,
    user,
    password,
    connectTimeout: answerTimeoutMs,
    multipleStatements: true,
    supportBigNumbers: true,
    dateStrings: true,
    jsonStrings: true,
    // Compiling a parser for each new shape of result costs more than it saves here.
    disableEval: true,
    // The driver would add IGNORE_SPACE to every sql_mode.
    flags: ['-IGNORE_SPACE'],
  });
  connection.on('error', () => undefined);
  return connection;
}

/** The sessions of one case on one side. Each is opened when its first statement is sent. */
export class Sessions implements AsyncDisposable {
  readonly #login: Login;
  readonly #open = new Map<number, Promise<Connection>>();

  constructor(login: Login) {
    this.#login = login;
  }

  async send(statement: Statement): Promise<Answer> {
    if (statement.sql === '') return { outcome: 'left out', aspects: {} };
    try {
      if (statement.user === undefined)
        return await ask(await this.#session(statement.session ?? 0), statement);
      const { port } = this.#login;
      const guest = await connect({ port, user: statement.user, password: accountPassword });
      return await ask(guest, statement).finally(() => guest.end());
    } catch (thrown) {
      return answerOfError(thrown, { isLogin: statement.user !== undefined });
    }
  }

  #session(number: number): Promise<Connection> {
    const session = this.#open.get(number) ?? this.#begin(number);
    this.#open.set(number, session);
    return session;
  }

  async #begin(number: number): Promise<Connection> {
    const builder = { ...this.#login, user: 'builder', password: accountPassword };
    const connection = await connect(number === builderSession ? builder : this.#login);
    await connection.query(`USE ${database}; ${sessionSetup}`);
    return connection;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([...this.#open.values()].map(async (one) => (await one).end()));
  }
}

async function ask(connection: Connection, { sql, parameters }: Statement): Promise<Answer> {
  const request = { sql, rowsAsArray: true, timeout: answerTimeoutMs };
  const [result, fields]: [unknown, unknown] =
    parameters === undefined
      ? await connection.query(request)
      : await connection.execute(request, [...parameters]).finally(() => {
          connection.unprepare(request);
        });
  const isSingleResultSet = Array.isArray(fields) && fields.every(isColumn);
  const results: unknown[] = Array.isArray(result) && !isSingleResultSet ? result : [result];
  const headers = results.filter((one): one is ResultSetHeader => !Array.isArray(one));
  const listed = (read: (header: ResultSetHeader) => unknown): string =>
    headers.map(read).join(', ');
  return {
    outcome: 'OK',
    aspects: {
      // No generated SELECT has an ORDER BY, so any order is right.
      rows: results
        .filter((one) => Array.isArray(one))
        .map((rows) => rows.map((row) => JSON.stringify(row)).sort())
        .join('; '),
      'column names': [fields]
        .flat(2)
        .filter(isColumn)
        .map(({ name }) => name)
        .join(', '),
      'affected rows': listed((header) => header.affectedRows),
      'insert id': listed((header) => header.insertId),
      warnings: listed((header) => header.warningStatus),
      'status flags': listed((header) => header.serverStatus & observedStatusFlags),
      summary: listed((header) => header.info),
    },
  };
}

function isColumn(field: unknown): field is { readonly name: string } {
  return typeof field === 'object' && field !== null && 'name' in field;
}

function answerOfError(thrown: unknown, { isLogin }: { readonly isLogin: boolean }): Answer {
  const { errno, code, sqlState, message } = thrown as Record<string, unknown>;
  // For an unknown user, each MySQL 8.4 server chooses a plugin at random, even one that it lacks.
  if (isLogin && (errno === 1045 || errno === 1524)) return { outcome: 'error 1045', aspects: {} };
  // The names of intermediate tables contain the process id and the connection id.
  const text = String(message).replaceAll(/#sql[-\w]*/g, '#sql');
  return { outcome: `error ${errno ?? code}`, aspects: { message: `${sqlState ?? ''} ${text}` } };
}
