import { fromLatin1, utf8 } from '../../base/bytes.ts';
import { CommandCode } from '../../mysql-bridge/formats/protocol/constants.ts';
import type { SampleRead } from '../../mysql-bridge/formats/protocol/sampled-read.ts';
import { isHarmlessRead } from './harmless-read.ts';
import type { LoginFacts } from './login/login-machine.ts';
import type { PreparedStatements } from './prepared-statements.ts';
import type { StatementKind } from './statement-kind.ts';
import type { ResponseStream } from './wire/response-stream.ts';
import type { StateChange } from './wire/state-report.ts';
import type { Run } from './wire/wire-cutter.ts';

/** The limit for a statement's text, and again for its parameters. */
const commandBytesMax = 16 * 1024;
const responseBytesMax = 1024 * 1024;
/** The characters of the names of character sets, SQL modes and time zones. */
const plainValue = /^[\w,:+/-]*$/;

/** Copies some of a session's reads, with which replicas warm their buffer pools. */
export class ReadCapture {
  readonly #sample: SampleRead;
  #schema = '';
  #serverCollation = 0;
  /** The variables that decide how a statement is read, with their values as SQL. */
  #settings = new Map<string, string>();
  #commit: (() => void) | null = null;
  #responseBytes = 0;

  constructor(sample: SampleRead) {
    this.#sample = sample;
  }

  /** A login or a change of user has begun. */
  logIn({ collation, schema, serverCollation }: LoginFacts): void {
    this.#schema = fromLatin1(utf8(schema));
    this.#serverCollation = serverCollation;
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
    this.#commit = null;
    // The kind `locking-read` is only a suspicion, for which a word in a string is enough.
    const isRead = command.kind === 'table-read' || command.kind === 'locking-read';
    const take = isRead ? this.#sample() : null;
    if (!take || !run.isLast || run.length > commandBytesMax) return;
    const statement =
      command.text === null ? prepared.executionOf(run) : { text: command.text, parameters: null };
    if (statement === null || statement.text.length > commandBytesMax) return;
    const sql = fromLatin1(statement.text);
    if (!isHarmlessRead(sql, this.#schema)) return;
    const settings = [...this.#settings].map(([name, value]) => `${name} = ${value}`).join(', ');
    const parameters = statement.parameters && fromLatin1(statement.parameters);
    const read = { schema: this.#schema, settings, sql, parameters };
    this.#commit = () => take(read);
    this.#responseBytes = 0;
  }

  /** The next bytes of the response. */
  answer(bytes: Uint8Array): void {
    this.#responseBytes += bytes.length;
  }

  answered({ hasFailed, isSeries }: Pick<ResponseStream, 'hasFailed' | 'isSeries'>): void {
    if (!hasFailed && !isSeries && this.#responseBytes <= responseBytesMax) this.#commit?.();
    this.cancel();
  }

  /** The command will get no response from this server. */
  cancel(): void {
    this.#commit = null;
  }

  /** MySQL takes the number of a collation for its character set too. */
  #restart(collation: number): void {
    this.#commit = null;
    this.#settings = new Map([
      ['character_set_client', String(collation)],
      ['character_set_connection', String(collation)],
      ['collation_connection', String(collation)],
      ['sql_mode', 'DEFAULT'],
      ['time_zone', 'DEFAULT'],
    ]);
  }
}
