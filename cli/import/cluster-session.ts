import type { Connection, ResultSetHeader, RowDataPacket } from 'mysql2/promise';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { addressText } from '../../base/host.ts';
import { lockConflicts } from '../../mysql-bridge/formats/protocol/error-classes.ts';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import { stalePasswordAdvice } from '../client/administrator.ts';
import { errorNumber } from '../scratch/sql-target.ts';
import {
  connectToCluster,
  hasLostConnection,
  type ImportTarget,
  readWarnings,
  type ServerWarning,
  useSchema,
  wireText,
} from './cluster-connection.ts';
import { type DumpSettings, settingChange } from './core/dump-settings.ts';
import { ClusterOutage, patienceMs } from './core/outage.ts';
import type { ImportStep } from './core/planner.ts';
import { ImportError } from './errors.ts';

/** A statement, and the session state that it needs. */
export type SessionStep = Pick<ImportStep, 'sql' | 'schema' | 'settings'>;

export interface LoadedRows {
  readonly rows: number;
  readonly warnings: readonly ServerWarning[];
}

/** The statements with which a transaction of rows records itself in the import's progress. */
export interface RowsNote {
  /**
   * Runs first, and changes no row if the cluster has these rows. Its lock makes it wait for an
   * earlier attempt whose commit is still in progress.
   */
  readonly claim: string;
  /** Runs last. */
  readonly count?: (rows: number) => string;
}

const pauseMs = 500;
/** Long enough for the session of an import that was just killed to end. */
const lockSeconds = 5;
/**
 * A conflict of locks, and a server that is read-only during a switchover. `temporaryRefusals` are
 * left out: an import's own sessions can use up an account's limit, and waiting would not help.
 */
export const transientErrors: ReadonlySet<number> = new Set([
  ...lockConflicts,
  ErrorNumber.optionPreventsStatement,
  ErrorNumber.readOnlyMode,
]);
/** "Already exists": on a retry, this means that only the first attempt's answer was lost. */
const duplicateErrors: ReadonlySet<number> = new Set([
  ErrorNumber.dbCreateExists,
  ErrorNumber.tableExists,
  ErrorNumber.dupKeyName,
  ErrorNumber.routineAlreadyExists,
  ErrorNumber.triggerAlreadyExists,
  ErrorNumber.accountOperationFailed,
  ErrorNumber.eventAlreadyExists,
  ErrorNumber.fkDupName,
]);

/**
 * A session that survives failovers. An interrupted statement is repeated unless the cluster has
 * its effect; for rows, a record written in the same transaction shows that.
 */
export class ClusterSession implements Disposable {
  readonly #target: ImportTarget;
  readonly #clock: Clock;
  /** The statements that each new connection runs first. */
  #setup: readonly string[] = [];
  #connection: Connection | null = null;
  #settings: DumpSettings = new Map();
  #schema = '';
  #isLocking = false;

  constructor(target: ImportTarget, clock: Clock) {
    this.#target = target;
    this.#clock = clock;
  }

  /** Sets the statements that each connection runs first, and reconnects if they are new. */
  async setUp(setup: readonly string[]): Promise<void> {
    if (setup.join() === this.#setup.join()) return;
    this.#setup = setup;
    this.close();
    await this.#retrying(() => Promise.resolve());
  }

  /** Connects without retrying, and locks other imports out, as they would share one record. */
  async open(): Promise<void> {
    this.#isLocking = true;
    try {
      await this.#connected();
    } catch (thrown) {
      if (thrown instanceof ImportError) throw thrown;
      const { user, host, port } = this.#target;
      const advice =
        errorNumber(thrown) === ErrorNumber.accessDenied ? `. ${stalePasswordAdvice}` : '';
      const message = `cannot write as ${user} at ${addressText(host, port)}: ${messageOf(thrown)}${advice}`;
      throw new ImportError('IMPORT_INTERRUPTED', message, thrown);
    }
  }

  /** Rejects with the server's own error when it refuses the statement. */
  async run(sql: string): Promise<readonly Record<string, unknown>[]> {
    return await this.#retrying(async (connection) => {
      const [rows] = await connection.query(wireText(Buffer.from(sql)));
      return Array.isArray(rows) ? (rows as Record<string, unknown>[]) : [];
    });
  }

  /**
   * `isRepeated` says that an interrupted import may have run the statement. `note` runs before it
   * on the same connection.
   */
  async define(step: SessionStep, isRepeated = false, note?: string): Promise<void> {
    let attempts = Number(isRepeated);
    await this.#retrying(async (connection) => {
      if (note !== undefined) await connection.query(note);
      attempts += 1;
      await this.#enterState(connection, step);
      try {
        await connection.query(wireText(step.sql));
      } catch (thrown) {
        if (attempts === 1 || !duplicateErrors.has(errorNumber(thrown))) throw thrown;
      }
    });
  }

  /** Has the server parse a statement without running it. Rejects with the server's error. */
  async parse(step: SessionStep): Promise<void> {
    await this.#retrying(async (connection) => {
      await this.#enterState(connection, step);
      const statement = await connection.prepare(wireText(step.sql));
      await statement.close();
    });
  }

  /** Writes all rows or none, exactly once. */
  async load(steps: readonly SessionStep[], note: RowsNote): Promise<LoadedRows> {
    let mayBeCommitted = false;
    let rows = 0;
    let warnings: ServerWarning[] = [];
    await this.#retrying(async (connection) => {
      await connection.query('BEGIN');
      const [claimed] = await connection.query<ResultSetHeader>(note.claim);
      if (claimed.affectedRows === 0) {
        await connection.query('ROLLBACK');
        if (mayBeCommitted) return;
        throw new ImportError(
          'IMPORT_TARGET_TAKEN',
          'another import is running; run one at a time',
        );
      }
      rows = 0;
      warnings = [];
      for (const step of steps) {
        await this.#enterState(connection, step);
        const [result] = await connection.query<ResultSetHeader>(wireText(step.sql));
        rows += result.affectedRows;
        if (result.warningStatus > 0) warnings.push(...(await readWarnings(connection)));
      }
      if (note.count !== undefined) await connection.query(note.count(rows));
      mayBeCommitted = true;
      await connection.query('COMMIT');
    });
    return { rows, warnings };
  }

  close(): void {
    this.#connection?.destroy();
    this.#connection = null;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  async #enterState(connection: Connection, { settings, schema }: SessionStep): Promise<void> {
    const change = settingChange(this.#settings, settings);
    if (change !== null) await connection.query(change);
    this.#settings = settings;
    if (schema !== '' && schema !== this.#schema)
      this.#schema = await useSchema(connection, schema);
  }

  /** Retries while the cluster has no leader, or while another session holds a lock. */
  async #retrying<Answer>(act: (connection: Connection) => Promise<Answer>): Promise<Answer> {
    const outage = new ClusterOutage();
    for (;;) {
      try {
        return await act(await this.#connected());
      } catch (thrown) {
        const isLost = hasLostConnection(thrown);
        if (isLost) this.close();
        else await this.#connection?.query('ROLLBACK').catch(() => this.close());
        if (!isLost && !transientErrors.has(errorNumber(thrown))) throw thrown;
        if (outage.isTooLongAt(this.#clock.monotonicMs())) {
          const message = `the cluster accepted no statement for ${patienceMs / 60_000} minutes: ${messageOf(thrown)}`;
          throw new ImportError('IMPORT_INTERRUPTED', message, thrown);
        }
        await this.#clock.delay(pauseMs);
      }
    }
  }

  async #connected(): Promise<Connection> {
    if (this.#connection !== null) return this.#connection;
    const connection = await connectToCluster(this.#target);
    if (this.#isLocking) await lockOthersOut(connection);
    for (const sql of this.#setup) await connection.query(sql);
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
  const message = `another import is running; wait for it, or, if its machine is gone, run KILL ${row?.['holder']}`;
  throw new ImportError('IMPORT_TARGET_TAKEN', message);
}
