import type { SqlConnection, StatementDeadline } from '../connection/sql-connection.ts';
import { briefWait, textOf } from '../control/server-facts.ts';

const lastSetSql = `SELECT ${briefWait} SET_TIME AS at, SET_USER AS user, SET_HOST AS host
  FROM performance_schema.variables_info WHERE VARIABLE_NAME = 'sql_log_bin'`;
const sessionsSql = `SELECT ${briefWait} PROCESSLIST_ID AS id FROM performance_schema.threads
  WHERE PROCESSLIST_USER = ?`;

/**
 * Notices that a session may have written with its binlog off. MySQL records who last set a
 * variable, and when. It refuses `sql_log_bin` to accounts without the privilege, so these can
 * neither forge nor erase the record. The record has no value, and does not show any write.
 */
export class BinlogSwitch {
  readonly #connection: SqlConnection;
  readonly #ownUser: string;
  #last = { at: '', user: '', host: '' };
  /** The sessions that the user had after the SET. One of them may still be writing. */
  #sessions: ReadonlySet<string> = new Set();

  /** `ownUser` turns the binlog off for row repairs, which verify their own result. */
  constructor(connection: SqlConnection, ownUser: string) {
    this.#connection = connection;
    this.#ownUser = ownUser;
  }

  /**
   * Returns a reason to compare the data: once after a SET, and again when a session that may have
   * sent it has ended. Otherwise null.
   */
  async poll(deadline: StatementDeadline): Promise<string | null> {
    const [row] = await this.#connection.query(lastSetSql, deadline);
    const set = { at: textOf(row, 'at'), user: textOf(row, 'user'), host: textOf(row, 'host') };
    const isNew = set.at !== this.#last.at && set.user !== '' && set.user !== this.#ownUser;
    if (!isNew && this.#sessions.size === 0) return null;

    const last = isNew ? set : this.#last;
    const rows = await this.#connection.query(sessionsSql, { ...deadline, values: [last.user] });
    const open = new Set(rows.map((session) => textOf(session, 'id')));
    if (!isNew && this.#sessions.isSubsetOf(open)) return null;
    this.#last = last;
    this.#sessions = isNew ? open : this.#sessions.intersection(open);
    return `MYSQL_BINLOG_OFF: ${last.user}@${last.host} set sql_log_bin at ${last.at} UTC, and may have written to this server alone`;
  }
}
