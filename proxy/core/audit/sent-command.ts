import { fromLatin1, latin1 } from '../../../base/bytes.ts';
import { CommandCode } from '../../../mysql-bridge/formats/protocol/constants.ts';
import type { SqlDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { Script } from '../own-statements.ts';
import { kindOf, type StatementKind } from '../statement-kind.ts';
import { statementIdOf } from '../wire/execution.ts';
import type { Run } from '../wire/wire-cutter.ts';
import type { AuditEnding, AuditEvent } from './audit-event.ts';
import type { CommandFacts } from './audited-command.ts';
import {
  CommandReader,
  type ReadStatement,
  readStatement,
  readStatements,
  unrecorded,
} from './command-reader.ts';
import { syntaxError } from './endings.ts';
import type { ParsedStatement, PreparedTexts } from './prepared-texts.ts';
import { ellipsis } from './redacted-text.ts';

export interface CommandStart {
  readonly run: Run;
  /** The part of the SQL that is in `run`; null if the command has no SQL. */
  readonly text: Uint8Array | null;
  readonly kind: StatementKind;
  readonly dialect: SqlDialect;
  readonly recordsAll: boolean;
}

const semicolon = 0x3b;
const variableBytesMax = 1024 * 1024;
/** The commands without SQL that act on the server. */
const changingCommands: ReadonlySet<number> = new Set([
  CommandCode.refresh,
  CommandCode.processKill,
  CommandCode.debug,
]);

/** Reads one command of a client for the audit log. Most commands need no more than a glance. */
export class SentCommand {
  /** Nothing is recorded, unless the proxy refuses the command. */
  readonly isQuiet: boolean;
  isComplete = true;
  readonly #start: CommandStart;
  readonly #reader: CommandReader | null = null;
  /** Only for COM_STMT_EXECUTE. */
  readonly #executed: ParsedStatement | undefined;
  #isAmbiguous: boolean | undefined;

  constructor(start: CommandStart, prepared: PreparedTexts<number>) {
    const { dialect, recordsAll, run, text } = start;
    this.#start = start;
    if (run.code === CommandCode.stmtExecute) {
      this.#executed = prepared.get(statementIdOf(run));
      const known = this.#executed?.statement;
      this.isQuiet = known?.texts === null && known.verb !== 'call';
    } else if (text === null)
      this.isQuiet = run.code !== CommandCode.initDb && !changingCommands.has(run.code);
    else this.isQuiet = !recordsAll && run.isLast && this.#isOneOrdinaryStatement(text);
    if (text === null || this.isQuiet) return;
    this.#reader = new CommandReader(dialect, { keepsAll: recordsAll });
    // Query attributes fill the first run, so it is not known where the text begins.
    this.#reader.isCut = text.length === 0 && !run.isLast;
    this.#take(text, run);
  }

  get isPrepare(): boolean {
    return this.#start.run.code === CommandCode.stmtPrepare;
  }

  /** Null unless the command prepares a statement that could be read. */
  get preparedStatement(): ReadStatement | null {
    if (!this.isPrepare) return null;
    return this.isQuiet ? unrecorded(this.#start.dialect) : (this.#reader?.statements[0] ?? null);
  }

  get facts(): CommandFacts {
    const { recordsAll, run } = this.#start;
    const executed = this.#executed;
    const isAmbiguous = (): boolean => this.#mayBeSplitOtherwise();
    if (executed !== undefined) {
      const { context, statement } = executed;
      return { statements: [statement], isCut: false, recordsAll, context, isAmbiguous };
    }
    const isCut = this.#reader?.isCut ?? run.code === CommandCode.stmtExecute;
    const statements = this.#reader?.statements ?? (isCut ? [] : [this.#protocolCommand()]);
    return { statements, isCut, recordsAll, isAmbiguous };
  }

  /** Asks the server for the text of `PREPARE name FROM @variable`. Null for other commands. */
  get script(): Script | null {
    const [first, second] = this.#reader?.statements ?? [];
    const isAlone = this.#start.run.isLast && !this.isPrepare && (second?.texts ?? null) === null;
    if (!isAlone || first?.effect?.kind !== 'prepare' || first.effect.variable === null)
      return null;
    return readingVariable(first.effect.variable, first.effect, this.#start.dialect);
  }

  goOn(run: Run): void {
    this.#take(run.bytes.subarray(run.headerBytes), run);
  }

  /** Describes a command of which nothing was executed, in one event. */
  summary(
    { error }: AuditEnding,
    textExecutedBy: (run: Run) => Uint8Array | null,
  ): Pick<AuditEvent, 'kind' | 'text'> {
    const statements = this.#allStatements(textExecutedBy);
    const forms = statements.flatMap(({ texts }) => texts ?? []);
    // A semicolon may be part of a password whose quotes are wrong.
    const cutAt = forms.findIndex(({ parsed, unparsed }) => parsed !== unparsed);
    const shown = cutAt === -1 ? forms : forms.slice(0, cutAt + 1);
    const text =
      error === syntaxError ? forms[0]?.malformed : shown.map((one) => one.unparsed).join('; ');
    const isChange = statements.some((one) => one.isChange);
    return { kind: isChange ? 'change' : 'statement', text: text || null };
  }

  #allStatements(textExecutedBy: (run: Run) => Uint8Array | null): readonly ReadStatement[] {
    const { dialect, recordsAll, run, text } = this.#start;
    if (this.#executed?.statement.texts) return [this.#executed.statement];
    if (run.code === CommandCode.stmtExecute)
      return readStatements(textExecutedBy(run) ?? new Uint8Array(), dialect);
    if (text === null) return [this.#protocolCommand()];
    const head = readStatements(text, dialect);
    if (run.isLast) return head;
    // Of a long command, there are the statements of its first run and the changes after those.
    const streamed = this.#reader?.statements ?? [];
    const skipped = recordsAll ? head.length : head.filter((one) => one.isChange).length;
    const later = streamed.filter((one) => recordsAll || one.isChange).slice(skipped);
    return [...head, named(ellipsis, dialect), ...later];
  }

  #take(text: Uint8Array, { isLast }: Run): void {
    this.#reader?.push(text);
    if (isLast) this.#reader?.end();
    this.isComplete = isLast;
  }

  #isOneOrdinaryStatement(text: Uint8Array): boolean {
    const kind = this.isPrepare ? kindOf(text, true) : this.#start.kind;
    if (kind === 'other' || kind === 'set' || kind === 'prepare') return false;
    const end = text.indexOf(semicolon);
    return end === -1 || end === text.length - 1;
  }

  /**
   * The SQL mode and the character set, which can change unseen, matter only to backslashes and to
   * bytes above ASCII. The lexer does not know quotes of dollar signs.
   */
  #mayBeSplitOtherwise(): boolean {
    const { run, text } = this.#start;
    if (text === null) return false;
    this.#isAmbiguous ??= !run.isLast || /[\\\x80-\xff]|\$\w*\$/.test(fromLatin1(text));
    return this.#isAmbiguous;
  }

  #protocolCommand(): ReadStatement {
    const { dialect, run } = this.#start;
    if (run.code !== CommandCode.initDb)
      return { ...named(commandName(run.code), dialect), isChange: changingCommands.has(run.code) };
    const schema = fromLatin1(run.bytes.subarray(run.headerBytes + 1, run.headerBytes + 256));
    const use = named(`USE \`${schema.replaceAll('`', '``')}\``, dialect);
    return { ...use, effect: { kind: 'use', schema } };
  }
}

function* readingVariable(
  variable: string,
  prepare: { statement: ReadStatement | null },
  dialect: SqlDialect,
): Script {
  const name = `@${variable}`;
  const answer =
    yield `SELECT CAST(IF(LENGTH(${name}) < ${variableBytesMax}, ${name}, '') AS BINARY) LIMIT 1`;
  if (answer.error !== null) return answer;
  prepare.statement = readStatement(latin1(answer.rows[0]?.[0] ?? ''), dialect);
  return null;
}

function named(text: string, dialect: SqlDialect): ReadStatement {
  return { ...unrecorded(dialect), texts: { parsed: text, unparsed: text, malformed: text } };
}

/** The name in MySQL's manual, such as COM_BINLOG_DUMP. */
function commandName(code: number): string {
  const [name] = Object.entries(CommandCode).find(([, value]) => value === code) ?? [String(code)];
  return `COM_${name.replaceAll(/[A-Z]/g, '_$&').toUpperCase()}`;
}
