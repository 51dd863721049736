import { createHash } from 'node:crypto';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import { errorNumber } from '../scratch/sql-target.ts';
import { serverError } from './cluster-connection.ts';
import type { ClusterSession } from './cluster-session.ts';
import { showsLoss } from './core/loss-warnings.ts';
import type { ImportPlanner, ImportStep } from './core/planner.ts';
import type { CopyPiece, PieceAction, Resumption } from './core/resumption.ts';
import { ImportError } from './errors.ts';
import type { ImportRecord } from './import-record.ts';
import type { PartBatch } from './input/read-statements.ts';
import type { ProgressListener } from './progress.ts';

/**
 * The size of one transaction. A larger one saves little; smaller ones wait for the quorum more.
 */
const pieceBytesMax = 4 * 1024 * 1024;
/**
 * A view that uses a function or another view needs their definers, with their privileges. Unlike
 * `missingPrivilegeErrors`, this leaves out what only the importing account can lack.
 */
const definerErrors: ReadonlySet<number> = new Set([
  ErrorNumber.accessDenied,
  ErrorNumber.tableAccessDenied,
  ErrorNumber.columnAccessDenied,
  ErrorNumber.viewInvalid,
  ErrorNumber.routineAccessDenied,
  ErrorNumber.noSuchUser,
]);

export interface ParallelLoadOptions {
  readonly batches: AsyncIterable<PartBatch>;
  readonly planner: ImportPlanner;
  /** Rows use all sessions at once, and definitions use the first. */
  readonly sessions: readonly ClusterSession[];
  readonly record: ImportRecord;
  readonly resumption: Resumption;
  readonly onProgress: ProgressListener;
  /** True if all values are compared later. A warning does not prove that a value has changed. */
  readonly isCompared: boolean;
  /** Creates the accounts, with the privileges that can be granted so far. */
  readonly createDefiners: () => Promise<void>;
}

/**
 * Loads a dump through several sessions. What the cluster refuses becomes a finding of the planner,
 * and the load continues with the rest.
 */
export class ParallelLoad {
  readonly #options: ParallelLoadOptions;
  readonly #free: ClusterSession[];
  readonly #busy = new Set<Promise<void>>();
  #piece: ImportStep[] = [];
  #pieceBytes = 0;
  #pieces = 0;
  #isChanged = false;
  #rows = 0;
  readonly #tableRows = new Map<string, number>();
  readonly #enumTables = new Set<string>();
  readonly #warnings = new Set<string>();
  #failure: unknown = null;

  constructor(options: ParallelLoadOptions) {
    this.#options = options;
    this.#free = [...options.sessions];
  }

  /**
   * Returns the number of rows that the dump has for each table; null if the interrupted load that
   * it was to resume was of another dump. Rejects if the dump or the cluster fails.
   */
  async run(): Promise<ReadonlyMap<string, number> | null> {
    const { batches, planner, resumption, onProgress } = this.#options;
    let bytes = 0;
    try {
      for await (const batch of batches) {
        for (const part of batch.parts)
          for (const step of planner.plan(part)) await this.#take(step);
        if (this.#isChanged) return null;
        bytes += batch.bytes;
        onProgress({ rows: this.#rows, bytes });
      }
      for (const step of planner.end()) await this.#take(step);
      await this.#settle();
    } finally {
      // A partial piece is not sent, because the next import would split the dump differently.
      await Promise.all(this.#busy);
    }
    return this.#isChanged || !resumption.isExhausted ? null : this.#tableRows;
  }

  async #take(step: ImportStep): Promise<void> {
    if (step.kind === 'framing') return;
    if (step.kind === 'definition') {
      await this.#settle();
      await this.#define(step);
      return;
    }
    if (this.#piece.length > 0 && this.#piece[0]?.what !== step.what) await this.#send();
    this.#piece.push(step);
    this.#pieceBytes += step.sql.length;
    if (this.#pieceBytes >= pieceBytesMax) await this.#send();
  }

  async #define(step: ImportStep): Promise<void> {
    if (step.table?.hasEnum) this.#enumTables.add(step.what);
    const { piece, action } = this.#number(step, [step]);
    if (action !== 'send' && action !== 'repeat') return;
    const { record, sessions, createDefiners } = this.#options;
    const note = record.noteOfDefinition(piece);
    const define = (): Promise<void> | undefined =>
      sessions[0]?.define(step, action === 'repeat', note);
    try {
      await define()?.catch(async (thrown: unknown) => {
        if (!definerErrors.has(errorNumber(thrown))) throw thrown;
        await createDefiners();
        await define();
      });
    } catch (thrown) {
      await this.#refused(step, thrown);
    }
  }

  /** Makes the next piece of these steps, and finds out whether the cluster needs it. */
  #number(
    { kind, what }: ImportStep,
    steps: readonly ImportStep[],
  ): { readonly piece: CopyPiece; readonly action: PieceAction['kind'] } {
    this.#pieces += 1;
    const piece: CopyPiece = {
      number: this.#pieces,
      kind: kind === 'rows' ? kind : 'definition',
      what,
      digest: digestOf(steps),
    };
    const action = this.#options.resumption.actionFor(piece);
    if (action.kind === 'skip') this.#count(piece, action.rows);
    this.#isChanged ||= action.kind === 'changed';
    return { piece, action: this.#isChanged ? 'changed' : action.kind };
  }

  /** Waits until every step so far is committed or refused. */
  async #settle(): Promise<void> {
    await this.#send();
    await Promise.all(this.#busy);
    if (this.#failure !== null) throw this.#failure;
  }

  /** Returns when a session has begun to load the current piece. */
  async #send(): Promise<void> {
    const steps = this.#piece;
    this.#piece = [];
    this.#pieceBytes = 0;
    if (steps[0] === undefined) return;
    const { piece, action } = this.#number(steps[0], steps);
    if (action !== 'send') return;
    while (this.#free.length === 0) await Promise.race(this.#busy);
    if (this.#failure !== null) throw this.#failure;
    const session = this.#free.pop();
    if (session === undefined) return;
    const load = this.#load(session, piece, steps).finally(() => {
      this.#free.push(session);
      this.#busy.delete(load);
    });
    this.#busy.add(load);
  }

  async #load(
    session: ClusterSession,
    piece: CopyPiece,
    steps: readonly ImportStep[],
  ): Promise<void> {
    try {
      const { rows, warnings } = await session.load(steps, this.#options.record.noteOfRows(piece));
      this.#count(piece, rows);
      for (const { code, message } of warnings) await this.#warned(piece.what, code, message);
    } catch (thrown) {
      await this.#refused(piece, thrown);
    }
  }

  #count({ kind, what }: CopyPiece, rows: number): void {
    this.#rows += rows;
    if (kind === 'rows') this.#tableRows.set(what, (this.#tableRows.get(what) ?? 0) + rows);
  }

  /** Reports the first warning of each kind for each table. */
  async #warned(what: string, code: number, message: string): Promise<void> {
    const { planner, record, isCompared } = this.#options;
    const key = `${code} ${what}`;
    if (isCompared || this.#warnings.has(key)) return;
    this.#warnings.add(key);
    if (!showsLoss(code, this.#enumTables.has(what)))
      planner.findings.note(what, `warning ${code}: ${message}`);
    else {
      planner.findings.refuse(what, `values differ from the dump (warning ${code}: ${message})`);
      await record.forbidResuming();
    }
  }

  /** Never rejects. */
  async #refused({ what }: Pick<ImportStep, 'what'>, thrown: unknown): Promise<void> {
    if (thrown instanceof ImportError) {
      this.#failure ??= thrown;
      return;
    }
    this.#options.planner.refuse(what, serverError(thrown));
    // The record does not say what was refused, so a resumed import would not report it.
    await this.#options.record.forbidResuming().catch((failure: unknown) => {
      this.#failure ??= failure;
    });
  }
}

function digestOf(steps: readonly ImportStep[]): string {
  const hash = createHash('sha256');
  for (const { schema, settings, sql } of steps)
    hash.update(JSON.stringify([schema, [...settings], sql.length])).update(sql);
  return hash.digest('base64');
}
