import { fromLatin1, fromUtf8, utf8 } from '../../base/bytes.ts';
import {
  Capability,
  CommandCode,
  wireHeaderBytes,
} from '../../mysql-bridge/formats/protocol/constants.ts';
import type { CapturedRead, SampleRead } from '../../mysql-bridge/formats/protocol/sampled-read.ts';
import type { LoginFacts } from './login/login-machine.ts';
import type { PreparedStatements } from './prepared-statements.ts';
import { classifyRead } from './read-class.ts';
import type { StatementKind } from './statement-kind.ts';
import type { ResponseStream } from './wire/response-stream.ts';
import type { StateChange } from './wire/state-report.ts';
import type { Run } from './wire/wire-cutter.ts';

/** The limit for a statement's text, and again for its parameters. */
const commandBytesMax = 16 * 1024;
const responseBytesMax = 1024 * 1024;
/** A query inside a write begins early, and most long writes are lists of values. */
const writeBytesMax = 2048;
/** The characters of the names of character sets, SQL modes and time zones. */
const plainValue = /^[\w,:+/-]*$/;

interface RunningCommand {
  readonly run: Run;
  readonly kind: StatementKind;
  readonly text: Uint8Array;
  readonly prepared: PreparedStatements;
  readonly end: NonNullable<ReturnType<SampleRead>>;
  responseBytes: number;
  /** The first byte of the response. */
  columns: number;
}

type Response = Pick<ResponseStream, 'hasCursor' | 'hasFailed' | 'isSeries' | 'sequence'>;

/** Reports a session's reads, and copies those with which replicas warm their buffer pools. */
export class ReadCapture {
  readonly #sample: SampleRead;
  #schema = '';
  #serverCollation = 0;
  /** The variables that decide how a statement is read, with their values as SQL. */
  #settings = new Map<string, string>();
  #deprecatesEof = false;
  #running: RunningCommand | null = null;

  constructor(sample: SampleRead) {
    this.#sample = sample;
  }

  /** A login or a change of user has begun. */
  logIn({ capabilities, collation, schema, serverCollation }: LoginFacts): void {
    this.#schema = fromLatin1(utf8(schema));
    this.#serverCollation = serverCollation;
    this.#deprecatesEof = (capabilities & Capability.deprecateEof) !== 0;
    this.#restart(collation);
  }

  report(change: StateChange): void {
    if (change.kind === 'schema') {
      this.#schema = change.name;
      return;
    }
    if (!this.#settings.has(change.name) || !plainValue.test(change.value)) return;
    // A character set and a collation replace each other, so the later one must come last.
    this.#settings.delete(change.name);
    this.#settings.set(change.name, `'${change.value}'`);
  }

  /** The command goes to the server now. `text` is its SQL, if it has any. */
  begin(
    run: Run,
    command: { readonly kind: StatementKind; readonly text: Uint8Array | null },
    prepared: PreparedStatements,
  ): void {
    if (run.code === CommandCode.resetConnection) this.#restart(this.#serverCollation);
    const { kind } = command;
    const end = kind === 'none' ? null : this.#sample();
    const text = end && (command.text ?? prepared.textExecutedBy(run));
    this.#running = end && text && { run, kind, text, prepared, end, responseBytes: 0, columns: 0 };
  }

  /** The next bytes of the response. */
  answer(bytes: Uint8Array): void {
    const running = this.#running;
    if (running === null) return;
    if (running.responseBytes === 0) running.columns = bytes[wireHeaderBytes] ?? 0;
    running.responseBytes += bytes.length;
  }

  /** Call this before `PreparedStatements.answered`, which forgets how the command was sent. */
  answered(response: Response): void {
    const running = this.#running;
    this.cancel();
    if (running === null || response.hasFailed) return;
    const { run, text, end, responseBytes } = running;
    const kind = response.isSeries ? 'other' : running.kind;
    const report = end(kind === 'table-read' || kind === 'locking-read');
    if (report === null) return;
    // This is quicker than `fromLatin1`, and keeps the ASCII characters of any character set.
    const sql = fromUtf8(text.subarray(0, kind === 'write' ? writeBytesMax : commandBytesMax));
    const readClass = classifyRead(sql, kind, this.#schema);
    if (readClass === 'none') return;
    const isShort = run.isLast && Math.max(run.length, text.length) <= commandBytesMax;
    const isPlain = isShort && responseBytes <= responseBytesMax && !response.hasCursor;
    report(readClass === 'repeatable' && isPlain ? () => this.#copy(running, response) : null);
  }

  /** The command will get no response from this server. */
  cancel(): void {
    this.#running = null;
  }

  #copy(
    { run, text, prepared, columns }: RunningCommand,
    { sequence }: Response,
  ): CapturedRead | null {
    const execution = prepared.executionOf(run);
    if (run.code === CommandCode.stmtExecute && execution === null) return null;
    const settings = [...this.#settings].map(([name, value]) => `${name} = ${value}`).join(', ');
    const parameters = execution && fromLatin1(execution.parameters);
    // An empty result has the number of its columns, their definitions, and one or two ends.
    const hasRows = sequence > 1 + columns + (this.#deprecatesEof ? 1 : 2);
    return { schema: this.#schema, settings, sql: fromLatin1(text), parameters, hasRows };
  }

  /** MySQL takes the number of a collation for its character set too. */
  #restart(collation: number): void {
    this.cancel();
    this.#settings = new Map([
      ['character_set_client', String(collation)],
      ['character_set_connection', String(collation)],
      ['collation_connection', String(collation)],
      ['sql_mode', 'DEFAULT'],
      ['time_zone', 'DEFAULT'],
    ]);
  }
}
