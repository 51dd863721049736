import { bytesEqual, fromLatin1 } from '../../base/bytes.ts';
import {
  Capability,
  CommandCode,
  wireHeaderBytes,
  wirePayloadBytesMax,
} from '../../mysql-bridge/formats/protocol/constants.ts';
import type { ProxyClientError } from './client-error.ts';
import { kindOf, type StatementKind } from './statement-kind.ts';
import { namesStatement } from './wire/command-table.ts';
import {
  type SentTypes,
  sentTypesOf,
  standaloneParameters,
  statementIdOf,
  withStatementId,
  withTypes,
} from './wire/execution.ts';
import type { StateChange } from './wire/state-report.ts';
import type { Run } from './wire/wire-cutter.ts';

/** As many statements as a server allows by default (`max_prepared_stmt_count`). */
const statementsMax = 16_382;
/** The limit on the total size of the COM_STMT_PREPARE packets that are kept. */
const keptBytesMax = 4 * 1024 * 1024;
/** A statement is parsed with the values that these variables have when it is prepared. */
const contextVariables: ReadonlySet<string> = new Set([
  'character_set_client',
  'character_set_connection',
  'collation_connection',
  'sql_mode',
]);
/** SET NAMES reports no collation, and a session may turn the reports of variables off. */
const textSetting = /\b(?:names|charset|character|collation_connection)/i;
const modeSetting = /\bsql_mode/i;
/** Matches the start of a SET statement anywhere in a text, but not a column's CHARACTER SET. */
const setStatement = /(?:^|;|\*\/|\/\*!\d*)\s*set\s/i;
const schemaUnreported = /session_track_schema\W{1,8}(?:0|off|false)\b/i;

/** Its SQLSTATE makes pools drop the connection, with the statement that they may have cached. */
const spoiled: ProxyClientError = {
  code: 'PROXY_NOT_EXECUTED',
  detail:
    'the statement was not executed, because the server has missed some of its parameters; prepare it again',
};

interface Prepared {
  readonly kind: StatementKind;
  /** The command that prepared it; null if it is not kept. */
  readonly packet: Uint8Array | null;
  readonly parameters: number;
  readonly context: string;
  /** The node of the server rewrites it, or runs statements of its own with it. */
  readonly isScripted: boolean;
  /** 0 if a new server could not prepare it, for example because its table is gone. */
  serverId: number;
  /** The parameter types that the client last sent; null before the first execution. */
  types: Uint8Array | 'unreadable' | null;
  /**
   * The server lacks `types`: the session has moved, or the execution that had them was refused.
   */
  lacksTypes: boolean;
  hasCursor: boolean;
  /** The server holds parameters that were sent ahead with COM_STMT_SEND_LONG_DATA. */
  hasLongData: boolean;
  /** An execution would run with other parameters than the client means. */
  isSpoiled: boolean;
}

export interface PreparedAnswer {
  readonly hasFailed: boolean;
  readonly hasCursor: boolean;
  readonly preparedId: number;
  readonly parameterCount: number;
}

/**
 * The statements that a session has prepared with COM_STMT_PREPARE, by the ids that its client
 * knows. After a move the server has other ids for them.
 */
export class PreparedStatements {
  readonly #statements = new Map<number, Prepared>();
  readonly #contextValues = new Map<string, string>();
  #context = '';
  #isSchemaUnreported = false;
  /** The command under way has set the character set, and with it a collation. */
  #hasSetNames = false;
  #hasAttributes = false;
  #keptBytes = 0;
  #hasForgotten = false;
  #highestId = 0;
  /** Added to the ids that the server gives out, so that they differ from all earlier ones. */
  #idOffset = 0;
  #preparing: StatementKind | null = null;
  #isScripted = false;
  #named: Prepared | undefined;

  /** Why the statements cannot be prepared again on another server; null if they can. */
  get obstacle(): string | null {
    if (this.#statements.size === 0 && !this.#hasForgotten) return null;
    const statements = [...this.#statements.values()];
    const isLost = ({ packet, types }: Prepared): boolean =>
      packet === null || types === 'unreadable';
    if (this.#hasForgotten || statements.some(isLost))
      return 'its prepared statements are too large';
    if (statements.some(({ hasCursor, hasLongData }) => hasCursor || hasLongData))
      return 'a prepared statement has an open cursor, or half of its parameters';
    if (statements.some(({ isScripted }) => isScripted))
      return 'it has prepared a statement that binraft rewrites';
    const isOtherContext = statements.some(
      ({ context }) => context !== this.#context || this.#isSchemaUnreported,
    );
    return isOtherContext
      ? 'it has prepared statements under another schema, SQL mode or character set'
      : null;
  }

  /** The commands that prepare the statements again. */
  get packets(): readonly Uint8Array[] {
    return [...this.#statements.values()].flatMap(({ packet }) => packet ?? []);
  }

  get countOnServer(): number {
    return [...this.#statements.values()].filter(({ serverId }) => serverId !== 0).length;
  }

  /** The command that must be sent again before the latest one; null if the server needs none. */
  get missingPacket(): Uint8Array | null {
    return this.#named?.serverId === 0 ? this.#named.packet : null;
  }

  /** The server has taken `missingPacket`. `preparedId` is as a client would get it. */
  preparedAgain(preparedId: number): void {
    if (this.#named !== undefined) this.#named.serverId = preparedId - this.#idOffset;
  }

  /** The command needs a statement that the server lacks, and that cannot be prepared for it. */
  isLostFor(run: Run): boolean {
    if (!namesStatement(run.code) || run.code === CommandCode.stmtClose) return false;
    const statement = this.#statements.get(statementIdOf(run));
    if (statement?.serverId !== 0) return false;
    const isSameContext = statement.context === this.#context && !this.#isSchemaUnreported;
    return !isSameContext || !run.isLast || run.code === CommandCode.stmtSendLongData;
  }

  /** A login or a change of user has begun. */
  logIn(capabilities: number): void {
    this.#hasAttributes = (capabilities & Capability.queryAttributes) !== 0;
    this.#clear();
  }

  report(change: StateChange): void {
    if (change.kind === 'schema') this.#setContext('schema', change.name);
    else if (contextVariables.has(change.name)) this.#setContext(change.name, change.value);
    this.#hasSetNames ||= change.kind === 'variable' && change.name === 'character_set_connection';
  }

  /** The session has run this statement. Several statements in one command count as `other`. */
  recordStatement(text: Uint8Array, kind: StatementKind): void {
    if (kind !== 'set' && kind !== 'other') return;
    const sql = fromLatin1(text);
    if (kind === 'other' && !this.#hasSetNames && !setStatement.test(sql)) return;
    if (this.#hasSetNames || textSetting.test(sql)) this.#setContext('text statement', sql);
    if (modeSetting.test(sql)) this.#setContext('mode statement', sql);
    this.#isSchemaUnreported ||= schemaUnreported.test(sql);
  }

  /** The command that has just begun does not reach the server as the client sent it. */
  recordScripted(): void {
    this.#isScripted = true;
  }

  /** Returns the kind of the statement that the command runs. `text` is its SQL, if it has any. */
  begin(run: Run, text: Uint8Array | null): StatementKind {
    const kind = text === null ? 'none' : kindOf(text, run.isLast);
    this.#preparing = run.code === CommandCode.stmtPrepare ? kind : null;
    this.#isScripted = false;
    this.#hasSetNames = false;
    this.#named = namesStatement(run.code) ? this.#statements.get(statementIdOf(run)) : undefined;
    if (run.code === CommandCode.resetConnection) this.#clear();
    if (run.code === CommandCode.stmtExecute) return this.#named?.kind ?? 'other';
    return run.code === CommandCode.query ? kind : 'none';
  }

  /** The kind that `begin` would return. */
  kindOf(run: Run, text: Uint8Array | null): StatementKind {
    if (run.code === CommandCode.stmtExecute) return this.#executedBy(run)?.kind ?? 'other';
    if (run.code !== CommandCode.query) return 'none';
    return text === null ? 'other' : kindOf(text, run.isLast);
  }

  /** Returns null if the command may pass. */
  refusalOf(run: Run): ProxyClientError | null {
    const statement = this.#executedBy(run);
    if (statement === undefined) return null;
    const isTooLarge = statement.lacksTypes && !this.#canCarryTypes(run, statement);
    return statement.isSpoiled || isTooLarge ? spoiled : null;
  }

  /**
   * The server will not see this command. If it brings types, the next execution must carry them.
   * Long data stays at the server, which would append the data of the next execution to it.
   */
  refused(run: Run): void {
    const statement = this.#executedBy(run);
    if (statement === undefined) return;
    const sent = this.#recordTypes(run, statement);
    statement.lacksTypes ||= sent.kind === 'sent';
    statement.isSpoiled ||= statement.hasLongData || sent.kind === 'unreadable';
  }

  /** The command that prepared the statement which the latest command names. */
  get namedPacket(): Uint8Array | null {
    return this.#named?.packet ?? null;
  }

  /** The text of the statement that the command executes; null if it is not kept. */
  textExecutedBy(run: Run): Uint8Array | null {
    return this.#executedBy(run)?.packet?.subarray(wireHeaderBytes + 1) ?? null;
  }

  /** What another connection needs to repeat this execution; null if it cannot. */
  executionOf(run: Run): { readonly text: Uint8Array; readonly parameters: Uint8Array } | null {
    const statement = this.#executedBy(run);
    if (statement === undefined) return null;
    const { hasLongData, packet, types } = statement;
    if (hasLongData || packet === null || types === 'unreadable') return null;
    const parameters = standaloneParameters(run, { ...statement, types }, this.#hasAttributes);
    return parameters && { text: packet.subarray(wireHeaderBytes + 1), parameters };
  }

  /** The first run of the command that has just begun, as the server must get it. */
  forServer(run: Run): Run {
    if (!namesStatement(run.code)) return run;
    const statement = this.#named;
    const id = statementIdOf(run);
    const serverId = statement?.serverId ?? Math.max(id - this.#idOffset, 0);
    const renamed = serverId === id ? run : withStatementId(run, serverId);
    if (statement === undefined) return renamed;
    if (run.code === CommandCode.stmtSendLongData) statement.hasLongData = true;
    if (run.code === CommandCode.stmtClose) {
      this.#statements.delete(id);
      this.#keptBytes -= statement.packet?.length ?? 0;
    }
    return run.code === CommandCode.stmtExecute ? this.#execution(renamed, statement) : renamed;
  }

  /** `packet` returns a copy of the whole command, or null if it was too large to keep. */
  answered(answer: PreparedAnswer, packet: () => Uint8Array | null): void {
    const kind = this.#preparing;
    if (this.#named !== undefined) {
      this.#named.hasCursor = answer.hasCursor;
      this.#named.hasLongData = false;
    }
    this.#named = undefined;
    this.#preparing = null;
    if (kind === null || answer.hasFailed) return;
    const { preparedId, parameterCount } = answer;
    this.#highestId = Math.max(this.#highestId, preparedId);
    this.#hasForgotten ||= this.#statements.size >= statementsMax;
    if (this.#statements.size >= statementsMax) return;
    const kept = this.#keptBytes < keptBytesMax ? packet() : null;
    this.#keptBytes += kept?.length ?? 0;
    this.#statements.set(preparedId, {
      kind,
      packet: kept,
      parameters: parameterCount,
      context: this.#context,
      isScripted: this.#isScripted,
      serverId: preparedId - this.#idOffset,
      types: null,
      lacksTypes: false,
      hasCursor: false,
      hasLongData: false,
      isSpoiled: false,
    });
  }

  /**
   * A new server has prepared `packets` under these ids. Returns what to add to the ids that it
   * gives out from now on.
   */
  moved(serverIds: readonly number[]): number {
    for (const [index, statement] of [...this.#statements.values()].entries()) {
      statement.serverId = serverIds[index] ?? 0;
      statement.lacksTypes = true;
    }
    this.#idOffset = this.#highestId;
    return this.#idOffset;
  }

  #executedBy(run: Run): Prepared | undefined {
    const isExecution = run.code === CommandCode.stmtExecute;
    return isExecution ? this.#statements.get(statementIdOf(run)) : undefined;
  }

  #canCarryTypes(run: Run, { parameters, types }: Prepared): boolean {
    const isOmitted = sentTypesOf(run, parameters, this.#hasAttributes).kind === 'omitted';
    return !isOmitted || run.length + (types?.length ?? 0) < wirePayloadBytesMax;
  }

  #execution(run: Run, statement: Prepared): Run {
    const sent = this.#recordTypes(run, statement);
    const { types, lacksTypes } = statement;
    statement.lacksTypes = false;
    const isNeeded = sent.kind === 'omitted' && lacksTypes && types instanceof Uint8Array;
    return isNeeded ? withTypes(run, sent.flagAt, types) : run;
  }

  #recordTypes(run: Run, statement: Prepared): SentTypes {
    const sent = sentTypesOf(run, statement.parameters, this.#hasAttributes);
    const { types } = statement;
    if (sent.kind === 'unreadable') statement.types = 'unreadable';
    if (sent.kind === 'sent' && !(types instanceof Uint8Array && bytesEqual(types, sent.types)))
      statement.types = new Uint8Array(sent.types);
    return sent;
  }

  #setContext(name: string, value: string): void {
    this.#contextValues.set(name, value);
    this.#context = JSON.stringify([...this.#contextValues]);
  }

  #clear(): void {
    this.#contextValues.clear();
    this.#context = '';
    this.#isSchemaUnreported = false;
    this.#statements.clear();
    this.#keptBytes = 0;
    this.#hasForgotten = false;
  }
}
