import {
  type Connection,
  createConnection,
  type ResultSetHeader,
  type RowDataPacket,
} from 'mysql2/promise';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { addressText } from '../../base/host.ts';
import { type DumpSettings, settingChange } from './core/dump-settings.ts';
import type { ImportStep } from './core/judge.ts';
import { ImportError } from './errors.ts';

/** The read-write port of a node, and who writes there. */
export interface ImportTarget {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  /** PEM: who must have signed the certificate of the node. Null: whoever answers is believed. */
  readonly authority: string | null;
}

/** What a transaction of rows writes into the notes of the import. */
export interface RowsNote {
  /**
   * Comes first, and changes no row if the cluster has these rows. Its lock makes it wait for an
   * earlier try whose commit is still under way.
   */
  readonly claim: string;
  /** Comes last. */
  readonly count?: (rows: number) => string;
}

const connectTimeoutMs = 30_000;
/** A cluster without a leader for so long needs somebody. */
const patienceMs = 300_000;
const pauseMs = 500;
/** The session of an import that has just ended is gone by then. */
const lockSeconds = 5;
/** A deadlock, a lock that was held for too long, and a server that hands leadership over. */
const passingErrors: ReadonlySet<number> = new Set([1205, 1213, 1290, 1836]);
/** That something is there already: the answer to the first try was lost. */
const repeatedErrors: ReadonlySet<number> = new Set([
  1007, 1050, 1061, 1304, 1359, 1396, 1537, 1826,
]);

/**
 * One session of an import. It outlives failovers: what was under way is repeated unless the
 * cluster has it, which rows tell by a note in their own transaction.
 */
export class ClusterSession {
  readonly #target: ImportTarget;
  readonly #clock: Clock;
  /** What each new connection says first. */
  #greeting: readonly string[] = [];
  #connection: Connection | null = null;
  #settings: DumpSettings = new Map();
  #schema = '';
  #isLocking = false;

  constructor(target: ImportTarget, clock: Clock) {
    this.#target = target;
    this.#clock = clock;
  }

  /** For this connection, if it has not said the same, and all later ones. */
  async greet(greeting: readonly string[]): Promise<void> {
    if (greeting.join() === this.#greeting.join()) return;
    this.#greeting = greeting;
    this.close();
    await this.#persist(() => Promise.resolve());
  }

  /** Tries once. From now on this session keeps other imports out: there is one set of notes. */
  async open(): Promise<void> {
    this.#isLocking = true;
    try {
      await this.#connected();
    } catch (thrown) {
      if (thrown instanceof ImportError) throw thrown;
      const { user, host, port } = this.#target;
      const message = `cannot write as ${user} at ${addressText(host, port)}: ${messageOf(thrown)}`;
      throw new ImportError('IMPORT_INTERRUPTED', message, thrown);
    }
  }

  /** Rejects with the server's own error when it refuses the statement. */
  async run(sql: string): Promise<readonly Record<string, unknown>[]> {
    return await this.#persist(async (connection) => {
      const [rows] = await connection.query(textOf(Buffer.from(sql)));
      return Array.isArray(rows) ? (rows as Record<string, unknown>[]) : [];
    });
  }

  /** `isRepeated`: an earlier import may have sent it. */
  async define(step: ImportStep, isRepeated = false): Promise<void> {
    let tries = Number(isRepeated);
    await this.#persist(async (connection) => {
      tries += 1;
      await this.#prepare(connection, step);
      try {
        await connection.query(textOf(step.sql));
      } catch (thrown) {
        if (tries === 1 || !repeatedErrors.has(numberOf(thrown))) throw thrown;
      }
    });
  }

  /** All rows or none, once. Answers how many. */
  async load(steps: readonly ImportStep[], note: RowsNote): Promise<number> {
    let mayBeThere = false;
    let rows = 0;
    await this.#persist(async (connection) => {
      await connection.query('BEGIN');
      const [claimed] = await connection.query<ResultSetHeader>(note.claim);
      if (claimed.affectedRows === 0) {
        await connection.query('ROLLBACK');
        if (mayBeThere) return;
        throw new ImportError('IMPORT_TARGET_TAKEN', 'another import runs: one at a time');
      }
      rows = 0;
      for (const step of steps) {
        await this.#prepare(connection, step);
        const [result] = await connection.query<ResultSetHeader>(textOf(step.sql));
        rows += result.affectedRows;
      }
      if (note.count !== undefined) await connection.query(note.count(rows));
      mayBeThere = true;
      await connection.query('COMMIT');
    });
    return rows;
  }

  close(): void {
    this.#connection?.destroy();
    this.#connection = null;
  }

  async #prepare(connection: Connection, { settings, schema }: ImportStep): Promise<void> {
    const change = settingChange(this.#settings, settings);
    if (change !== null) await connection.query(change);
    this.#settings = settings;
    if (schema !== '' && schema !== this.#schema) await connection.query(`USE ${schema}`);
    if (schema !== '') this.#schema = schema;
  }

  /** Tries again while the cluster is without a leader, or another session is in the way. */
  async #persist<Answer>(act: (connection: Connection) => Promise<Answer>): Promise<Answer> {
    const deadline = this.#clock.monotonicMs() + patienceMs;
    for (;;) {
      try {
        return await act(await this.#connected());
      } catch (thrown) {
        const isLost = hasLostConnection(thrown);
        if (isLost) this.close();
        else await this.#connection?.query('ROLLBACK').catch(() => this.close());
        if (!isLost && !passingErrors.has(numberOf(thrown))) throw thrown;
        if (this.#clock.monotonicMs() > deadline) {
          const message = `the cluster took nothing for ${patienceMs / 60_000} minutes: ${messageOf(thrown)}`;
          throw new ImportError('IMPORT_INTERRUPTED', message, thrown);
        }
        await this.#clock.delay(pauseMs);
      }
    }
  }

  async #connected(): Promise<Connection> {
    if (this.#connection !== null) return this.#connection;
    const { authority, ...login } = this.#target;
    const isNear = login.host.startsWith('127.') || login.host === '::1';
    const ssl = authority === null ? { rejectUnauthorized: false } : { ca: authority };
    const connection = await createConnection({
      ...login,
      connectTimeout: connectTimeoutMs,
      // One character for each byte: what a dump holds arrives as it is.
      charset: 'LATIN1_SWEDISH_CI',
      // Else the driver searches each megabyte for placeholders.
      queryFormat: (sql) => sql,
      flags: ['-SESSION_TRACK'],
      ...((!isNear || authority !== null) && { ssl }),
    });
    connection.on('error', () => undefined);
    await connection.query('SET NAMES utf8mb4');
    if (this.#isLocking) await lockOthersOut(connection);
    for (const sql of this.#greeting) await connection.query(sql);
    this.#connection = connection;
    this.#settings = new Map();
    this.#schema = '';
    return connection;
  }
}

async function lockOthersOut(connection: Connection): Promise<void> {
  const [[row]] = await connection.query<RowDataPacket[]>(
    `SELECT GET_LOCK('binraft import', ${lockSeconds}) AS got, IS_USED_LOCK('binraft import') AS holder`,
  );
  if (Number(row?.['got']) === 1) return;
  connection.destroy();
  const message = `another import runs: wait for it, or if its machine is gone, KILL ${row?.['holder']}`;
  throw new ImportError('IMPORT_TARGET_TAKEN', message);
}

function textOf(sql: Uint8Array | string): string {
  if (typeof sql === 'string') return sql;
  return Buffer.from(sql.buffer, sql.byteOffset, sql.length).toString('latin1');
}

function numberOf(thrown: unknown): number {
  const isNumbered = typeof thrown === 'object' && thrown !== null && 'errno' in thrown;
  return isNumbered ? Number(thrown.errno) : 0;
}

/** SQLSTATE class 08, or no answer of a server at all. A refused log-in is an answer. */
function hasLostConnection(thrown: unknown): boolean {
  if (typeof thrown !== 'object' || thrown === null || thrown instanceof ImportError) return false;
  const state = 'sqlState' in thrown ? String(thrown.sqlState) : '';
  return state === '' || state.startsWith('08') || numberOf(thrown) === 1053;
}
