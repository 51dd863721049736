import { isUtf8 } from 'node:buffer';
import { messageOf } from '../../base/errors.ts';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import { errorNumber } from '../scratch/sql-target.ts';
import { serverError, wireText } from './cluster-connection.ts';
import type { ClusterSession } from './cluster-session.ts';
import { type ImportPlanner, type ImportStep, neutralSchema } from './core/planner.ts';
import type { TableDefinition } from './core/table-definition.ts';
import type { DefinitionCheck } from './definition-check.ts';
import { ImportError } from './errors.ts';
import type { PartBatch } from './input/read-statements.ts';
import type { ProgressListener } from './progress.ts';

export interface PreflightOptions {
  readonly batches: AsyncIterable<PartBatch>;
  readonly planner: ImportPlanner;
  /** A session of its own, because it takes on the settings of the input. */
  readonly session: ClusterSession;
  readonly definitions: DefinitionCheck;
  /** Also have the server parse the INSERT statements of a script, which doubles the traffic. */
  readonly parsesRows: boolean;
  readonly onProgress: ProgressListener;
}

/**
 * The errors of PREPARE that do not depend on which tables exist: syntax; an unknown character set,
 * collation, variable or time zone; a wrong value of a setting; a missing privilege.
 */
const parseErrors: ReadonlySet<number> = new Set([
  ErrorNumber.identifierTooLong,
  ErrorNumber.unknownCharacterSet,
  ErrorNumber.unknownSystemVariable,
  ErrorNumber.specificAccessDenied,
  ErrorNumber.wrongValueForVar,
  ErrorNumber.collationCharsetMismatch,
  ErrorNumber.unknownCollation,
  ErrorNumber.unknownTimeZone,
  ErrorNumber.parseError,
]);
/** The errors that a table gets only because it is temporary, or because of the trial's schema. */
const trialErrors: ReadonlySet<number> = new Set([
  ErrorNumber.unsupportedByEngine,
  ErrorNumber.dbAccessDenied,
  ErrorNumber.unknownDatabase,
  ErrorNumber.tableAccessDenied,
  ErrorNumber.createOptionUnsupportedByEngine,
  ErrorNumber.unsupportCompressedTemporaryTable,
  ErrorNumber.illegalPrivilegeLevel,
  ErrorNumber.nonBooleanExprForCheckConstraint,
]);
/** The errors that depend on the character set, which a table may take from its schema. */
const lengthErrors: ReadonlySet<number> = new Set([
  ErrorNumber.invalidDefault,
  ErrorNumber.tooLongKey,
  ErrorNumber.tooBigFieldLength,
  ErrorNumber.tooBigRowSize,
  ErrorNumber.collationCharsetMismatch,
  ErrorNumber.duplicatedValueInType,
]);
/** After this many problems the server is not asked any more. */
const problemsMax = 100;
const settingsRememberedMax = 1000;
/** So many temporary tables are kept, to try the INSERT statements of a script on them. */
const trialsKeptMax = 200;

/**
 * Reads the whole input before anything is written. The planner finds what it knows cannot work,
 * and the server is asked about the rest: it parses each statement, and creates each table as a
 * temporary one. Problems become findings of the planner.
 */
export class Preflight {
  readonly #options: PreflightOptions;
  /** A dump repeats the same few statements around each table. */
  readonly #parsed = new Set<string>();
  /** The temporary tables that have the current columns of the input's, by label in lower case. */
  readonly #trials = new Map<string, { readonly what: string; readonly name: string }>();
  #trialsKept = 0;
  #hasInvalidText = false;

  constructor(options: PreflightOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const { batches, planner, onProgress } = this.#options;
    let bytes = 0;
    for await (const batch of batches) {
      for (const part of batch.parts)
        for (const step of planner.plan(part)) await this.#check(step);
      bytes += batch.bytes;
      onProgress({ rows: 0, bytes });
    }
  }

  async #check(step: ImportStep): Promise<void> {
    const { definitions, planner, parsesRows } = this.#options;
    const isScript = planner.survey.firstScriptStatement !== null;
    if (isScript) this.#checkEncoding(step);
    if (step.kind === 'definition') this.#trials.delete(step.what.toLowerCase());
    if (planner.findings.missingCount >= problemsMax) return;
    if (step.kind === 'rows' && !(parsesRows && isScript)) return;
    if (step.kind !== 'rows' && !(await definitions.take(step))) return;
    if (step.kind === 'framing' && ((!isScript && step.what !== '') || this.#isKnown(step))) return;
    if ((await this.#parse(step)) && step.table !== undefined) await this.#try(step, step.table);
  }

  #isKnown({ sql }: ImportStep): boolean {
    if (sql.length > 256) return false;
    const text = wireText(sql);
    if (this.#parsed.has(text)) return true;
    if (this.#parsed.size < settingsRememberedMax) this.#parsed.add(text);
    return false;
  }

  /** A file from an old editor is often Latin-1, and does not say so. */
  #checkEncoding({ sql, settings, location }: ImportStep): void {
    if (this.#hasInvalidText || settings.has('character_set_client')) return;
    const bytes = typeof sql === 'string' ? Buffer.from(sql, 'latin1') : sql;
    if (isUtf8(bytes) || /_binary/i.test(wireText(sql))) return;
    this.#hasInvalidText = true;
    const why = 'the text is not UTF-8; name its encoding, as in --default-character-set latin1';
    this.#options.planner.findings.refuse(location, why);
  }

  /** Returns false if the server refuses the statement. */
  async #parse(step: ImportStep): Promise<boolean> {
    const { session, planner } = this.#options;
    const trial = this.#trials.get(step.what.toLowerCase());
    const isTried = trial?.what === step.what && planner.survey.hasTable(step.what);
    const sql = isTried && step.into !== undefined ? step.into(trial.name) : step.sql;
    try {
      await session.parse({ ...step, sql, schema: neutralSchema });
    } catch (thrown) {
      if (thrown instanceof ImportError) throw thrown;
      const isRefused =
        parseErrors.has(errorNumber(thrown)) ||
        /^PROXY_/.test(messageOf(thrown)) ||
        (sql !== step.sql && isColumnError(thrown));
      if (!isRefused || isSecondStatement(step, thrown)) return true;
      this.#refuse(step, thrown);
      return false;
    }
    return true;
  }

  async #try(step: ImportStep, table: TableDefinition): Promise<void> {
    const { session, planner, parsesRows } = this.#options;
    // Every server has the schema `sys`.
    const name = `sys.binraft_import_trial_${this.#trialsKept}`;
    try {
      await session.define({ ...step, sql: table.trial(name), schema: neutralSchema });
    } catch (thrown) {
      if (thrown instanceof ImportError) throw thrown;
      const number = errorNumber(thrown);
      const isDoubtful = lengthErrors.has(number) && !table.namesCharacterSet;
      if (!trialErrors.has(number) && !isDoubtful) this.#refuse(step, thrown);
      return;
    }
    const isScript = planner.survey.firstScriptStatement !== null;
    if (parsesRows && isScript && !table.mayHaveNamesake && this.#trialsKept < trialsKeptMax) {
      this.#trials.set(step.what.toLowerCase(), { what: step.what, name });
      this.#trialsKept += 1;
    } else await session.run(`DROP TEMPORARY TABLE IF EXISTS ${name}`);
  }

  #refuse({ what, location }: ImportStep, thrown: unknown): void {
    const subject = what === '' ? location : `${what} (${location})`;
    this.#options.planner.findings.refuse(subject, serverError(thrown));
  }
}

/** A wrong number of values, or an unknown column. `t.a` is unknown in any table but `t`. */
function isColumnError(thrown: unknown): boolean {
  const number = errorNumber(thrown);
  return (
    number === ErrorNumber.wrongValueCountOnRow ||
    (number === ErrorNumber.unknownColumn && !messageOf(thrown).includes('.'))
  );
}

/** In `… END; CALL p()$$` the server runs two statements, but PREPARE accepts only one. */
function isSecondStatement({ sql }: ImportStep, thrown: unknown): boolean {
  const [, near] = /near '((?:create|drop|call|grant)\b.{0,40})/is.exec(messageOf(thrown)) ?? [];
  if (errorNumber(thrown) !== ErrorNumber.parseError || near === undefined) return false;
  const text = wireText(sql);
  const at = text.lastIndexOf(near.replace(/' at line.*|'[ a-z]*$/s, ''));
  return at > 0 && text.slice(0, at).trimEnd().endsWith(';');
}
