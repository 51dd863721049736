import type { Connection as StreamingConnection } from 'mysql2';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { messageOf } from '../../../base/errors.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { errorNumber } from '../../scratch/sql-target.ts';
import {
  connectToCluster,
  hasLostConnection,
  type ImportTarget,
  wireText,
} from '../cluster-connection.ts';
import { ImportError } from '../errors.ts';
import { connectToSource, type OldServer } from '../old-server.ts';

/** Column names are in lower case, and a NULL is absent. */
export type NamedTextRow = Readonly<Record<string, string>>;

/**
 * No global setting may change or cut off a result. The timeouts are a year, because the other side
 * of the import can keep this session waiting.
 */
const settingsSql = `SET NAMES utf8mb4, character_set_results = binary, sql_mode = '', autocommit = 1,
  time_zone = '+00:00', sql_quote_show_create = 1, group_concat_max_len = 1073741824, sql_big_selects = 1,
  sql_select_limit = 18446744073709551615, net_write_timeout = 31536000, wait_timeout = 31536000`;
/** Not every version has these variables. */
const newerSettings = [
  'max_execution_time = 0',
  'max_statement_time = 0',
  'show_gipk_in_create_table_and_information_schema = ON',
];

/** A session that reads bytes as the server stores them. It never reconnects. */
export class SnapshotSession implements Disposable {
  /** The server, as messages name it. */
  readonly name: string;
  /** Null in the cluster. */
  readonly #source: OldServer | null;
  readonly #connection: Connection;

  private constructor(source: OldServer | null, connection: Connection) {
    this.name = source?.name ?? 'the cluster';
    this.#source = source;
    this.#connection = connection;
  }

  static async atSource(server: OldServer): Promise<SnapshotSession> {
    return await new SnapshotSession(server, await connectToSource(server.address)).#setUp();
  }

  static async inCluster(target: ImportTarget): Promise<SnapshotSession> {
    const connection = await connectToCluster(target).catch((cause: unknown) => {
      const message = `cannot connect to the cluster: ${messageOf(cause)}`;
      throw new ImportError('IMPORT_INTERRUPTED', message, cause);
    });
    return await new SnapshotSession(null, connection).#setUp();
  }

  get isMariaDb(): boolean {
    return this.#source?.isMariaDb ?? false;
  }

  get isMySql5(): boolean {
    return this.#source?.version.startsWith('5.') ?? false;
  }

  /** With `latin1`, each value has one character for each byte. Rejects with an ImportError. */
  async ask(sql: string, encoding: 'utf8' | 'latin1' = 'utf8'): Promise<readonly NamedTextRow[]> {
    const [rows] = await this.#connection
      .query<RowDataPacket[]>({ sql: this.#encoded(sql), typeCast: false })
      .catch((cause: unknown) => Promise.reject(this.#failure(cause)));
    return (Array.isArray(rows) ? rows : []).map((row) =>
      Object.fromEntries(
        Object.entries<Buffer | null>(row).flatMap(([name, value]) =>
          value === null ? [] : [[name.toLowerCase(), value.toString(encoding)]],
        ),
      ),
    );
  }

  /** Like `ask`, but returns null if the server answers with one of these error numbers. */
  async askUnless(
    errors: readonly number[],
    ...query: Parameters<SnapshotSession['ask']>
  ): Promise<readonly NamedTextRow[] | null> {
    try {
      return await this.ask(...query);
    } catch (thrown) {
      if (errors.includes(refusalNumber(thrown))) return null;
      throw thrown;
    }
  }

  /** Runs several statements in one round trip, and returns the rows of all of them. */
  async query(sql: string): Promise<readonly (readonly string[])[]> {
    const results = await Array.fromAsync(this.stream(sql));
    return results.filter((row) => Array.isArray(row)).map((row) => row.map(String));
  }

  /** Reads the rows only as fast as they are taken. */
  async *stream(sql: string): AsyncGenerator<(Buffer | null)[]> {
    const { connection } = this.#connection as unknown as { connection: StreamingConnection };
    const query = { sql: this.#encoded(sql), typeCast: false, rowsAsArray: true };
    const rows = connection.query(query).stream({ highWaterMark: 4 });
    const fail = (error: Error): void => void rows.destroy(error);
    connection.on('error', fail);
    try {
      yield* rows;
    } catch (cause) {
      throw this.#failure(cause);
    } finally {
      connection.off('error', fail);
    }
  }

  [Symbol.dispose](): void {
    this.#connection.destroy();
  }

  async #setUp(): Promise<this> {
    using onFailure = new DisposableStack();
    onFailure.use(this);
    await this.ask(settingsSql);
    // Without a current schema, MySQL 5.7 cannot print a view that has a derived table.
    if (this.isMySql5) await this.ask('USE information_schema');
    await this.ask('SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ');
    for (const setting of newerSettings)
      await this.askUnless([ErrorNumber.unknownSystemVariable], `SET ${setting}`);
    onFailure.move();
    return this;
  }

  #encoded(sql: string): string {
    return this.#source === null ? wireText(Buffer.from(sql)) : sql;
  }

  #failure(cause: unknown): ImportError {
    const isLost = hasLostConnection(cause);
    const what = isLost
      ? `the connection to ${this.name} was lost`
      : `${this.name} refused a query`;
    const code = this.#source === null ? 'IMPORT_INTERRUPTED' : 'IMPORT_SOURCE_FAILED';
    return new ImportError(code, `${what}: ${messageOf(cause)}`, cause);
  }
}

/** MySQL's error number in a failure of a `SnapshotSession`; 0 if the server did not answer. */
export function refusalNumber(thrown: unknown): number {
  return thrown instanceof ImportError ? errorNumber(thrown.cause) : 0;
}
