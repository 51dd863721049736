import type { TableName } from '../../formats/sql/table-sql.ts';
import { ownNames } from '../../server/connection/session-settings.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import type { Ask } from './watched-connection.ts';

/** What the primary can tell about a session that waits in its commit. */
export class Primary {
  /** Reads what is committed, and so the definitions as they were before the waiting statement. */
  readonly ask: Ask;
  readonly #connectionId: number;

  constructor(ask: Ask, connectionId: number) {
    this.ask = ask;
    this.#connectionId = connectionId;
  }

  /** Reads the dictionary and the grant tables as the waiting statement has left them. */
  async askUncommitted(...question: Parameters<Ask>): Promise<readonly SqlRow[]> {
    await this.ask('SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED');
    return await this.ask(...question);
  }

  /** The user with whose privileges the statement runs, such as the definer of a procedure. */
  async actingUser(): Promise<string> {
    const rows = await this.ask('SHOW PROCESSLIST');
    const row = rows.find((one) => Number(one['Id']) === this.#connectionId);
    if (row === undefined) throw new Error(`connection ${this.#connectionId} is gone`);
    return textOf(row, 'User');
  }

  /** The session's value of a system variable. */
  async setting(name: string): Promise<string> {
    const [row] = await this.ask(
      `SELECT VARIABLE_VALUE AS value FROM performance_schema.variables_by_thread
        WHERE THREAD_ID = PS_THREAD_ID(?) AND VARIABLE_NAME = ?`,
      [this.#connectionId, name],
    );
    if (row === undefined) throw new Error(`connection ${this.#connectionId} is gone`);
    return textOf(row, 'value');
  }

  /**
   * The statement as it was sent, with one character for each byte. In a stored program or under
   * EXECUTE, it is the inner statement.
   */
  async sentText(): Promise<string> {
    await this.ask('SET character_set_results = binary');
    try {
      const rows = await this.ask('SHOW FULL PROCESSLIST');
      const text = rows.find((row) => Number(row['Id']) === this.#connectionId)?.['Info'];
      if (!Buffer.isBuffer(text)) throw new Error(`connection ${this.#connectionId} is gone`);
      return text.toString('latin1');
    } finally {
      await this.ask(ownNames);
    }
  }

  /** The tables and views that the session's transaction uses, without temporary ones. */
  async usedTables(): Promise<readonly (TableName & { readonly lock: string })[]> {
    const rows = await this.ask(
      `SELECT DISTINCT OBJECT_SCHEMA AS s, OBJECT_NAME AS t, LOCK_TYPE AS type
        FROM performance_schema.metadata_locks
        WHERE OWNER_THREAD_ID = PS_THREAD_ID(?) AND OBJECT_TYPE = 'TABLE'`,
      [this.#connectionId],
    );
    return rows.map((row) => ({
      schema: textOf(row, 's'),
      name: textOf(row, 't'),
      lock: textOf(row, 'type'),
    }));
  }
}
