import type { Connection, ResultSetHeader } from 'mysql2/promise';
import {
  connectToCluster,
  hasLostConnection,
  type ImportTarget,
  readWarnings,
  serverError,
  useSchema,
  wireText,
} from './cluster-connection.ts';
import { showsLoss } from './core/loss-warnings.ts';
import type { ImportPlanner, ImportStep } from './core/planner.ts';
import type { PartBatch } from './input/read-statements.ts';
import type { ProgressListener } from './progress.ts';

export interface ScriptOptions {
  readonly batches: AsyncIterable<PartBatch>;
  readonly planner: ImportPlanner;
  readonly target: ImportTarget;
  readonly characterSet: string | null;
  /** The statement by which the log shows that the session is the import's. */
  readonly note: string;
  /** Continue after an error, as `mysql --force` does. */
  readonly isForced: boolean;
  readonly onProgress: ProgressListener;
}

/** `stopped`: at an error. `disconnected`: the session and its state were lost. */
export type ScriptOutcome = 'finished' | 'stopped' | 'disconnected';

/** SERVER_STATUS_IN_TRANS of the protocol. */
const inTransaction = 1;

/**
 * Runs the input in one session and in order, as the `mysql` client does. No statement is ever
 * repeated, because it may depend on variables, temporary tables or an open transaction. Errors
 * become findings of the planner.
 */
export class ScriptRun {
  readonly #options: ScriptOptions;
  /** The kinds of warning that were reported, with their tables. */
  readonly #warnings = new Set<string>();
  readonly #enumTables = new Set<string>();
  #connection: Connection | null = null;
  #schema = '';
  #rows = 0;
  /** The location of the first write of the open transaction; null if it has none. */
  #uncommitted: string | null = null;

  constructor(options: ScriptOptions) {
    this.#options = options;
  }

  async run(): Promise<ScriptOutcome> {
    const { batches, planner, onProgress } = this.#options;
    let bytes = 0;
    try {
      for await (const batch of batches) {
        for (const [index, part] of batch.parts.entries()) {
          const outcome = await this.#runSteps(planner.plan(part));
          if (outcome !== 'finished') return outcome;
          onProgress({
            rows: this.#rows,
            bytes: bytes + (batch.bytes * index) / batch.parts.length,
          });
        }
        bytes += batch.bytes;
      }
    } finally {
      this.#connection?.destroy();
    }
    if (this.#uncommitted !== null) {
      const why = 'the input ends without COMMIT, so the writes from here on were rolled back';
      planner.findings.refuse(this.#uncommitted, why);
    }
    return 'finished';
  }

  async #runSteps(steps: readonly ImportStep[]): Promise<ScriptOutcome> {
    for (const step of steps) {
      try {
        await this.#execute(step);
      } catch (thrown) {
        if (hasLostConnection(thrown)) return 'disconnected';
        this.#options.planner.findings.refuse(step.location, serverError(thrown));
        if (!this.#options.isForced) return 'stopped';
      }
    }
    return 'finished';
  }

  async #execute(step: ImportStep): Promise<void> {
    const connection = await this.#connected();
    if (step.schema !== '' && step.schema !== this.#schema)
      this.#schema = await useSchema(connection, step.schema);
    // A session whose schema is dropped has none, even after the schema is created again.
    if (step.what.startsWith('schema ')) this.#schema = '';
    const [result] = await connection.query<ResultSetHeader>(wireText(step.sql));
    if (Array.isArray(result)) return;
    if ((result.serverStatus & inTransaction) === 0) this.#uncommitted = null;
    else if (result.affectedRows > 0 && step.what !== '') this.#uncommitted ??= step.location;
    if (step.table?.hasEnum) this.#enumTables.add(step.what);
    if (step.kind !== 'rows') return;
    this.#rows += result.affectedRows;
    if (result.warningStatus > 0) await this.#reportWarnings(connection, step);
  }

  /** Reports the first warning of each kind for each table. */
  async #reportWarnings(connection: Connection, { what, location }: ImportStep): Promise<void> {
    for (const { code, message } of await readWarnings(connection)) {
      if (this.#warnings.has(`${code} ${what}`)) continue;
      this.#warnings.add(`${code} ${what}`);
      const { findings, origin } = this.#options.planner;
      const warning = `warning ${code}: ${message}`;
      if (origin.isOfTool && showsLoss(code, this.#enumTables.has(what)))
        findings.refuse(location, `values differ from the dump (${warning})`);
      else findings.note(location, warning);
    }
  }

  async #connected(): Promise<Connection> {
    if (this.#connection !== null) return this.#connection;
    const { target, characterSet, note } = this.#options;
    this.#connection = await connectToCluster(target);
    await this.#connection.query(note);
    if (characterSet !== null) await this.#connection.query(`SET NAMES ${characterSet}`);
    return this.#connection;
  }
}
