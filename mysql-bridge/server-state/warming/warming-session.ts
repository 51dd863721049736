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
  /** The ids of the statements that were prepared in the present schema and settings. */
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

  /** Returns the number of pages that the read took from the disk; null if that says nothing. */
  async repeat(read: SampledRead): Promise<number | null> {
    const before = readThreadBytes(this.ids.threadId);
    const hasSucceeded = (await this.#enterContextOf(read)) && (await this.#run(read));
    const after = readThreadBytes(this.ids.threadId);
    if (before === null || after === null) return null;
    // Other amounts come from the temporary files of a sort, which no cache saves.
    const bytes = after - before;
    if (bytes > 0 && bytes % pageBytesMin === 0) return Math.ceil(bytes / usualPageBytes);
    return hasSucceeded && bytes < pageBytesMin ? 0 : null;
  }

  /** Frees the locks, variables, prepared statements and temporary files that reads have left. */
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
    this.#prepared.clear();
    this.#settings = (await this.#set(settings)).hasFailed ? null : settings;
    return this.#settings !== null;
  }

  async #run({ sql, parameters }: SampledRead): Promise<boolean> {
    if (parameters === null) return !(await this.#query(sql)).hasFailed;
    const id =
      this.#prepared.get(sql) ??
      (await this.#connection.run(CommandCode.stmtPrepare, latin1(sql))).statementId;
    if (id === 0) return false;
    this.#prepared.set(sql, id);
    const body = new ByteWriter().u32(id).u8(countIsSent).u32(1).bytes(latin1(parameters));
    return !(await this.#connection.run(CommandCode.stmtExecute, body.finish())).hasFailed;
  }

  #set(assignments: string): Promise<ResponseEnd> {
    return this.#query(`SET SESSION ${assignments}`);
  }

  /** The text follows the empty list of query attributes. */
  #query(sql: string): Promise<ResponseEnd> {
    return this.#connection.run(CommandCode.query, latin1(`\0\x01${sql}`));
  }
}
