import { ByteWriter, latin1 } from '../../../base/bytes.ts';
import { CommandCode } from '../../formats/protocol/constants.ts';
import { readMsMax, type SampledRead } from '../../formats/protocol/sampled-read.ts';
import { readThreadBytes, readThreadUse } from '../../server/process/activity-meter.ts';
import type { ResponseEnd } from './core/response-end.ts';
import type { DiscardingConnection } from './discarding-connection.ts';

const yearSeconds = 365 * 24 * 60 * 60;
const sessionLimits = [
  // A view may call a function with its definer's privileges, and the server may become writable.
  'transaction_read_only = ON',
  'autocommit = ON',
  // Under SERIALIZABLE, a read may lock its rows.
  "transaction_isolation = 'READ-COMMITTED'",
  `max_execution_time = ${readMsMax}`,
  'lock_wait_timeout = 1',
  // A cold read is slow, and does not belong in the slow query log.
  `long_query_time = ${yearSeconds}`,
  // A session that has ended cannot be opened again.
  `wait_timeout = ${yearSeconds}`,
  `net_write_timeout = ${yearSeconds}`,
].join(', ');
/** COM_STMT_EXECUTE has the number of its parameters. */
const countIsSent = 0x08;
/** Compressed pages are the smallest. */
const pageBytesMin = 1024;
const usualPageBytes = 16 * 1024;

export interface SessionIds {
  /** The id that KILL takes. */
  readonly connectionId: number;
  /** The id of its thread in the operating system. */
  readonly threadId: string;
}

/** Repeats the primary's reads. Its methods reject only if its connection is lost. */
export class WarmingSession {
  readonly ids: SessionIds;
  readonly #connection: DiscardingConnection;
  #schema: string | null = null;
  #settings: string | null = null;
  /** The ids of its prepared statements, by their context and text. The oldest comes first. */
  readonly #prepared = new Map<string, number>();

  constructor(connection: DiscardingConnection, ids: SessionIds) {
    this.#connection = connection;
    this.ids = ids;
  }

  get isOpen(): boolean {
    return this.#connection.isOpen;
  }

  /** Since the session began. */
  async processorMs(): Promise<number> {
    return (await readThreadUse(this.ids.threadId)).processorMs;
  }

  /**
   * Returns the number of pages that the read took from the disk; null if that says nothing. The
   * session holds at most `statementsMax` prepared statements.
   */
  async repeat(read: SampledRead, statementsMax: number): Promise<number | null> {
    const before = readThreadBytes(this.ids.threadId);
    const end = (await this.#enterContextOf(read)) ? await this.#run(read, statementsMax) : null;
    const after = readThreadBytes(this.ids.threadId);
    if (before === null || after === null) return null;
    // Other amounts come from the temporary files of a sort, which no cache saves.
    const bytes = after - before;
    if (bytes > 0 && bytes % pageBytesMin === 0) return Math.ceil(bytes / usualPageBytes);
    // A read that no longer finds a row may depend on its session, as through a view.
    const isSameRead = end !== null && !end.hasFailed && (end.hasRows || !read.hasRows);
    return isSameRead && bytes < pageBytesMin ? 0 : null;
  }

  /** Frees the locks, variables and prepared statements that reads have left. */
  async reset(): Promise<void> {
    this.#schema = null;
    this.#settings = null;
    this.#prepared.clear();
    // A KILL QUERY that has missed its read can hit either command.
    for (let attempt = 1; attempt <= 3; attempt += 1) {
      const { hasFailed } = await this.#connection.run(CommandCode.resetConnection);
      if (!hasFailed && !(await this.#set(sessionLimits)).hasFailed) return;
    }
    this.close();
  }

  close(): void {
    this.#connection.close();
  }

  async #enterContextOf({ schema, settings }: SampledRead): Promise<boolean> {
    if (schema !== '' && schema !== this.#schema) {
      this.#schema = null;
      this.#settings = null;
      await this.#set('character_set_client = utf8mb4');
      if ((await this.#connection.run(CommandCode.initDb, latin1(schema))).hasFailed) return false;
      this.#schema = schema;
    }
    if (settings === this.#settings) return true;
    this.#settings = (await this.#set(settings)).hasFailed ? null : settings;
    return this.#settings !== null;
  }

  /** Returns null if the statement could not be prepared. */
  async #run(read: SampledRead, statementsMax: number): Promise<ResponseEnd | null> {
    const { sql, parameters } = read;
    if (parameters === null) return await this.#query(sql);
    const id = statementsMax === 0 ? 0 : await this.#prepare(read, statementsMax);
    if (id === 0) return null;
    const body = new ByteWriter().u32(id).u8(countIsSent).u32(1).bytes(latin1(parameters));
    return await this.#connection.run(CommandCode.stmtExecute, body.finish());
  }

  /** Returns 0 if the server refuses. */
  async #prepare({ schema, settings, sql }: SampledRead, statementsMax: number): Promise<number> {
    const key = `${schema}\0${settings}\0${sql}`;
    const known = this.#prepared.get(key);
    if (known !== undefined) return known;
    for (const [oldest, id] of this.#prepared) {
      if (this.#prepared.size < statementsMax) break;
      this.#connection.send(CommandCode.stmtClose, new ByteWriter().u32(id).finish());
      this.#prepared.delete(oldest);
    }
    const { statementId } = await this.#connection.run(CommandCode.stmtPrepare, latin1(sql));
    if (statementId !== 0) this.#prepared.set(key, statementId);
    return statementId;
  }

  #set(assignments: string): Promise<ResponseEnd> {
    return this.#query(`SET SESSION ${assignments}`);
  }

  /** The text follows the empty list of query attributes. */
  #query(sql: string): Promise<ResponseEnd> {
    return this.#connection.run(CommandCode.query, latin1(`\0\x01${sql}`));
  }
}
