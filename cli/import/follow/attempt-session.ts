import { type Connection, format, type ResultSetHeader } from 'mysql2/promise';
import { messageOf } from '../../../base/errors.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { ownSessionSettings } from '../../../mysql-bridge/server/connection/session-settings.ts';
import type { SqlRow } from '../../../mysql-bridge/server/connection/sql-session.ts';
import { MySqlServerError } from '../../../mysql-bridge/server/errors.ts';
import { errorNumber } from '../../scratch/sql-target.ts';
import {
  connectToCluster,
  hasLostConnection,
  type ImportTarget,
  serverError,
} from '../cluster-connection.ts';
import { transientErrors } from '../cluster-session.ts';
import { ConnectionLost } from './interruptions.ts';

/**
 * One connection to the cluster, which the first statement opens. Unlike a `ClusterSession`, it
 * repeats nothing. A statement rejects with `ConnectionLost`, or with `MySqlServerError` if the
 * server has refused it.
 */
export class AttemptSession implements Disposable {
  readonly #target: ImportTarget;
  readonly #statements: 'bytes' | 'text';
  #connection: Promise<Connection> | null = null;
  #isClosed = false;

  constructor(target: ImportTarget, statements: 'bytes' | 'text') {
    this.#target = target;
    this.#statements = statements;
  }

  readonly run = async (
    sql: string,
    values: readonly (string | number)[] = [],
  ): Promise<readonly SqlRow[]> => {
    const result = await this.#query(values.length === 0 ? sql : format(sql, [...values]));
    return Array.isArray(result) ? result : [];
  };

  /** Runs several statements, and returns how many rows the last one has changed. */
  async change(statements: readonly string[]): Promise<number> {
    const results = [await this.#query(statements.join(';'))].flat() as ResultSetHeader[];
    return results.at(-1)?.affectedRows ?? 0;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#connection?.then((connection) => connection.destroy()).catch(() => undefined);
  }

  async #query(sql: string): Promise<unknown> {
    if (this.#isClosed) throw new ConnectionLost('cluster', 'the connection was closed');
    try {
      if (this.#connection === null) {
        this.#connection = connectToCluster(this.#target, this.#statements);
        await (await this.#connection).query(ownSessionSettings);
      }
      const [result] = await (await this.#connection).query(sql);
      return result;
    } catch (thrown) {
      const number = errorNumber(thrown);
      if (
        hasLostConnection(thrown) ||
        transientErrors.has(number) ||
        number === ErrorNumber.queryInterrupted
      )
        throw new ConnectionLost('cluster', messageOf(thrown));
      throw new MySqlServerError('MYSQL_STATEMENT_FAILED', serverError(thrown), {
        serverErrorNumber: number,
      });
    }
  }
}
