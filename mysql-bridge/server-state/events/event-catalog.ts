import { escapeId, escape as quote } from 'mysql2';
import { splitAccount } from '../../../base/account-name.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { cutoverComment } from '../../consumers/way-back.ts';
import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import { ownNames } from '../../server/connection/session-settings.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { MySqlServerError } from '../../server/errors.ts';
import type { EventStatus } from './event-statement.ts';
import type { RecordedEvent, ScheduledEvent } from './former-status.ts';

/** A write waits for a quorum. */
const timeoutMs = scaledDeadline(30_000);
/** mysql2 sends no further statement once the server has reported one of these character sets. */
const unknownToDriver = /^(?:armscii8|dec8|eucjpms|geostd8|hp8|keybcs2|swe7)$/;

const eventsSql = `
  SELECT EVENT_SCHEMA AS event_schema, EVENT_NAME AS event_name, STATUS AS status,
    UNIX_TIMESTAMP(LAST_ALTERED) AS altered, UNIX_TIMESTAMP(CREATED) AS created,
    UNIX_TIMESTAMP(CONVERT_TZ(EXECUTE_AT, TIME_ZONE, '+00:00')) AS due, DEFINER AS definer,
    UNIX_TIMESTAMP(CONVERT_TZ(STARTS, TIME_ZONE, '+00:00')) AS starts,
    CHARACTER_SET_CLIENT AS client_character_set, COLLATION_CONNECTION AS connection_collation
  FROM information_schema.EVENTS`;

const recordsSql = `
  SELECT event_schema, event_name, status, UNIX_TIMESTAMP(last_altered) AS altered
  FROM mysql.binraft_events`;

const createRecordsSql = `CREATE TABLE IF NOT EXISTS mysql.binraft_events (
  event_schema VARCHAR(64) NOT NULL,
  event_name VARCHAR(64) NOT NULL,
  status VARCHAR(32) NOT NULL,
  last_altered DATETIME NOT NULL,
  PRIMARY KEY (event_schema, event_name)
) ENGINE=InnoDB ROW_FORMAT=DYNAMIC CHARSET=utf8mb4 COLLATE=utf8mb4_bin`;

/** The statements about scheduled events on a primary, over a connection of their own. */
export class EventCatalog {
  readonly #connection: SqlConnection;
  #hasRecordsTable = false;

  constructor(connection: SqlConnection) {
    this.#connection = connection;
  }

  async events(): Promise<readonly ScheduledEvent[]> {
    return (await this.#run(eventsSql)).map((row) => ({
      ...recordOf(row),
      createdMs: millisecondsOf(row, 'created'),
      dueMs: row['due'] === null ? null : millisecondsOf(row, 'due'),
      startsMs: row['starts'] === null ? null : millisecondsOf(row, 'starts'),
      definer: textOf(row, 'definer'),
      clientCharacterSet: textOf(row, 'client_character_set'),
      connectionCollation: textOf(row, 'connection_collation'),
    }));
  }

  async records(): Promise<readonly RecordedEvent[]> {
    try {
      const rows = await this.#run(recordsSql);
      this.#hasRecordsTable = true;
      return rows.map(recordOf);
    } catch (thrown) {
      const isMissing =
        thrown instanceof MySqlServerError && thrown.serverErrorNumber === ErrorNumber.noSuchTable;
      if (!isMissing) throw thrown;
      this.#hasRecordsTable = false;
      return [];
    }
  }

  /** Removes and adds records in one transaction. Call `records` first. */
  async changeRecords(change: {
    readonly removed: readonly RecordedEvent[];
    readonly added: readonly RecordedEvent[];
  }): Promise<void> {
    if (!this.#hasRecordsTable) await this.#run(createRecordsSql);
    const statements = [
      ...change.removed.map(
        ({ schema, name }) =>
          `DELETE FROM mysql.binraft_events WHERE event_schema = ${quote(schema)} AND event_name = ${quote(name)}`,
      ),
      ...change.added.map(
        ({ schema, name, status, lastAlteredMs }) =>
          `INSERT INTO mysql.binraft_events VALUES (${quote([schema, name, status])}, FROM_UNIXTIME(${lastAlteredMs / 1000}))`,
      ),
    ];
    try {
      for (const sql of ['START TRANSACTION', ...statements, 'COMMIT']) await this.#run(sql);
    } catch (thrown) {
      await this.#run('ROLLBACK');
      throw thrown;
    }
  }

  /**
   * `ALTER EVENT` gives an event the definer and the character sets of its session. So the definer
   * is named, and the session takes the event's character sets; mysql2 then encodes in those.
   */
  async setStatus(event: ScheduledEvent, status: 'ENABLED' | 'DISABLED'): Promise<void> {
    const { user, host } = splitAccount(event.definer);
    const definer = [user, host].map(quotedName);
    const name = [event.schema, event.name].map(quotedName);
    const clause = status === 'ENABLED' ? 'ENABLE' : 'DISABLE';
    const tracked = unknownToDriver.test(event.clientCharacterSet) ? '' : 'character_set_client';
    await this.#run(`SET session_track_system_variables = '${tracked}'`);
    await this.#run(
      `SET character_set_client = ${quote(event.clientCharacterSet)}, collation_connection = ${quote(event.connectionCollation)}`,
    );
    try {
      // On the old server of a move, the statement would disable the event.
      await this.#run(
        `${cutoverComment} ALTER DEFINER = ${definer.join('@')} EVENT ${name.join('.')} ${clause}`,
      );
    } finally {
      await this.#run(ownNames);
    }
  }

  async ignoresSchemaCase(): Promise<boolean> {
    const [row] = await this.#run('SELECT @@lower_case_table_names AS setting');
    return textOf(row, 'setting') !== '0';
  }

  /** The text of a statement that a client sent in the character set of this collation. */
  async decode(statement: Uint8Array, collationId: number): Promise<string> {
    const bytes = Buffer.from(statement);
    if (bytes.every((byte) => byte < 0x80)) return bytes.toString();
    const [collation] = await this.#run(
      `SELECT CHARACTER_SET_NAME AS name FROM information_schema.COLLATIONS WHERE ID = ${collationId}`,
    );
    const name = textOf(collation, 'name');
    if (name === '' || name === 'binary' || name.startsWith('utf8')) return bytes.toString();
    const [row] = await this.#run(
      `SELECT CONVERT(x'${bytes.toString('hex')}' USING ${name}) AS text`,
    );
    // The conversion gives NULL if the statement has bytes that are invalid in the character set.
    return textOf(row, 'text') || bytes.toString();
  }

  close(): void {
    this.#connection.close();
  }

  #run(sql: string): Promise<readonly SqlRow[]> {
    return this.#connection.query(sql, { timeoutMs });
  }
}

function recordOf(row: SqlRow): RecordedEvent {
  return {
    schema: textOf(row, 'event_schema'),
    name: textOf(row, 'event_name'),
    status: statusOf(textOf(row, 'status')),
    lastAlteredMs: millisecondsOf(row, 'altered'),
  };
}

/** MySQL 8.0 calls the third status SLAVESIDE_DISABLED. */
function statusOf(text: string): EventStatus {
  return text === 'ENABLED' || text === 'DISABLED' ? text : 'REPLICA_SIDE_DISABLED';
}

function millisecondsOf(row: SqlRow, column: string): number {
  return Number(textOf(row, column)) * 1000;
}

function quotedName(name: string): string {
  return escapeId(name, true);
}
