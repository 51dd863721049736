import { fromLatin1, latin1 } from '../../../base/bytes.ts';
import { CommandCode } from '../../../mysql-bridge/formats/protocol/constants.ts';
import type { SqlDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { ReadingVariable } from '../login/session-facts.ts';
import type { Script } from '../own-statements.ts';
import { kindOf, type StatementKind } from '../statement-kind.ts';
import { statementIdOf } from '../wire/execution.ts';
import type { Run } from '../wire/wire-cutter.ts';
import type { AuditEnding, AuditEvent } from './audit-event.ts';
import type { CommandFacts } from './audited-command.ts';
import {
  CommandReader,
  checkedStatements,
  readStatements,
  soleStatement,
} from './command-reader.ts';
import { syntaxError } from './endings.ts';
import type { ParsedStatement, PreparedTexts } from './prepared-texts.ts';
import { asRead, type ReadStatement, unrecorded, withText } from './read-statement.ts';
import { ellipsis } from './redacted-text.ts';
import type { Reading } from './session-reading.ts';

export interface CommandStart {
  readonly run: Run;
  /** The part of the SQL that is in `run`; null if the command has no SQL. */
  readonly text: Uint8Array | null;
  readonly kind: StatementKind;
  readonly reading: Reading;
  readonly recordsAll: boolean;
  /** Returns the SQL of the prepared statement that the run executes. */
  textExecutedBy(run: Run): Uint8Array | null;
}

const semicolon = 0x3b;
const variableBytesMax = 1024 * 1024;
/** The bytes at which a variable decides where a string, a name or a comment ends. */
const shiftingBytes = {
  sql_mode: /\\['"]/,
  character_set_client: /[\x81-\xfe][\\`]|--[\x80-\xff]|[\x80-\xff[\\\]^{}~]\$|!\d{6}[\x80-\xff]/,
};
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
  readonly #shifts = new Map<RegExp, boolean>();

  constructor(start: CommandStart, prepared: PreparedTexts<number>) {
    const { reading, recordsAll, run, text } = start;
    this.#start = start;
    if (run.code === CommandCode.stmtExecute) {
      this.#executed = prepared.get(statementIdOf(run));
      const known = this.#executed?.statement;
      this.isQuiet = known?.texts === null && known.assigns.length === 0;
    } else if (text === null)
      this.isQuiet = run.code !== CommandCode.initDb && !changingCommands.has(run.code);
    else this.isQuiet = !recordsAll && run.isLast && this.#isOneOrdinaryStatement(text);
    if (text === null || this.isQuiet) return;
    this.#reader = new CommandReader(reading.dialect, { keepsAll: recordsAll });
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
    const { reading } = this.#start;
    const statement = this.isQuiet ? unrecorded(reading.dialect) : this.#reader?.statements[0];
    return statement === undefined ? null : asRead(statement, reading);
  }

  get facts(): CommandFacts {
    const { reading, recordsAll, run, text } = this.#start;
    const executed = this.#executed;
    const common = {
      reading,
      recordsAll,
      hasSemicolon: text !== null && (!run.isLast || hasInnerSemicolon(text)),
      maySplitOtherwise: (variables: readonly ReadingVariable[]) => this.#maySplitBy(variables),
      statementAt: (position: number) => this.#firstStatements()[position],
    };
    if (executed !== undefined)
      return {
        ...common,
        statements: [executed.statement],
        isCut: false,
        context: executed.context,
      };
    const isCut = this.#reader?.isCut ?? run.code === CommandCode.stmtExecute;
    const statements = this.#reader?.statements ?? (isCut ? [] : [this.#protocolCommand()]);
    return { ...common, statements, isCut };
  }

  /** Asks the server for the text of `PREPARE name FROM @variable`. Null for other commands. */
  get script(): Script | null {
    const [first, second] = this.#reader?.statements ?? [];
    const isAlone = this.#start.run.isLast && !this.isPrepare && (second?.texts ?? null) === null;
    if (!isAlone || first?.effect?.kind !== 'prepare' || first.effect.variable === null)
      return null;
    return readingVariable(first.effect.variable, first.effect, this.#start.reading.dialect);
  }

  goOn(run: Run): void {
    this.#take(run.bytes.subarray(run.headerBytes), run);
  }

  /** Describes a command of which nothing was executed, in one event. */
  summary({ error }: AuditEnding): Pick<AuditEvent, 'isUnread' | 'kind' | 'text'> {
    const statements = this.#allStatements();
    const forms = statements.flatMap(({ texts }) => texts ?? []);
    // A semicolon may be part of a password whose quotes are wrong.
    const cutAt = forms.findIndex(({ parsed, unparsed }) => parsed !== unparsed);
    const shown = cutAt === -1 ? forms : forms.slice(0, cutAt + 1);
    const text =
      error === syntaxError ? forms[0]?.malformed : shown.map((one) => one.unparsed).join('; ');
    const isChange = [...statements, ...(this.#reader?.statements ?? [])].some(
      (one) => one.isChange,
    );
    const isUnread = statements.some((one) => one.isPartial);
    return { kind: isChange ? 'change' : 'statement', text: text || null, isUnread };
  }

  /** The statements in the first run of the command, each with its text. */
  #firstStatements(): readonly ReadStatement[] {
    const { reading, run, text, textExecutedBy } = this.#start;
    const executed = this.#executed?.statement;
    if (executed?.texts) return [executed];
    if (run.code !== CommandCode.stmtExecute)
      return text === null ? [this.#protocolCommand()] : readStatements(text, reading);
    const dialect = executed?.dialect ?? reading.dialect;
    return readStatements(textExecutedBy(run) ?? new Uint8Array(), { ...reading, dialect });
  }

  #allStatements(): readonly ReadStatement[] {
    const { reading, recordsAll, run, text } = this.#start;
    const head = this.#firstStatements();
    if (run.isLast || text === null || head.at(-1)?.isPartial) return head;
    // Of a long command, there are the statements of its first run and the changes after those.
    const streamed = checkedStatements(this.#reader?.statements ?? [], reading);
    const skipped = recordsAll ? head.length : head.filter((one) => one.isChange).length;
    const later = streamed.filter((one) => recordsAll || one.isChange).slice(skipped);
    return [...head, withText(ellipsis, reading.dialect), ...later];
  }

  #take(text: Uint8Array, { isLast }: Run): void {
    this.#reader?.push(text);
    if (isLast) this.#reader?.end();
    this.isComplete = isLast;
  }

  #isOneOrdinaryStatement(text: Uint8Array): boolean {
    const kind = this.isPrepare ? kindOf(text, true) : this.#start.kind;
    if (kind === 'other' || kind === 'set' || kind === 'prepare') return false;
    return !hasInnerSemicolon(text);
  }

  /** A long command is not searched, so it may have any bytes. */
  #maySplitBy(variables: readonly ReadingVariable[]): boolean {
    const { run, text } = this.#start;
    if (text === null) return false;
    if (!run.isLast && variables.length > 0) return true;
    return variables.some((name) => {
      const bytes = shiftingBytes[name];
      const isFound = this.#shifts.get(bytes) ?? bytes.test(fromLatin1(text));
      this.#shifts.set(bytes, isFound);
      return isFound;
    });
  }

  #protocolCommand(): ReadStatement {
    const {
      run,
      reading: { dialect },
    } = this.#start;
    if (run.code !== CommandCode.initDb)
      return {
        ...withText(commandName(run.code), dialect),
        isChange: changingCommands.has(run.code),
      };
    const schema = fromLatin1(run.bytes.subarray(run.headerBytes + 1, run.headerBytes + 256));
    const use = withText(`USE \`${schema.replaceAll('`', '``')}\``, dialect);
    return { ...use, effect: { kind: 'use', schema } };
  }
}

function hasInnerSemicolon(text: Uint8Array): boolean {
  const at = text.indexOf(semicolon);
  return at !== -1 && at < text.length - 1;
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
  prepare.statement = soleStatement(latin1(answer.rows[0]?.[0] ?? ''), dialect);
  return null;
}

/** The name in MySQL's manual, such as COM_BINLOG_DUMP. */
function commandName(code: number): string {
  const [name] = Object.entries(CommandCode).find(([, value]) => value === code) ?? [String(code)];
  return `COM_${name.replaceAll(/[A-Z]/g, '_$&').toUpperCase()}`;
}
