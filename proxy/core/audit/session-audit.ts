import { fromUtf8, latin1 } from '../../../base/bytes.ts';
import { CommandCode } from '../../../mysql-bridge/formats/protocol/constants.ts';
import type { SqlDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { ClientErrorCode } from '../client-error.ts';
import type { LoginMachine } from '../login/login-machine.ts';
import type { Script } from '../own-statements.ts';
import type { PreparedStatements } from '../prepared-statements.ts';
import type { StatementKind } from '../statement-kind.ts';
import { statementIdOf } from '../wire/execution.ts';
import type { ResponseStream } from '../wire/response-stream.ts';
import type { ResultEnd } from '../wire/response-tracker.ts';
import type { StateChange } from '../wire/state-report.ts';
import type { Run } from '../wire/wire-cutter.ts';
import type { AuditEnding, AuditEvent, AuditListener } from './audit-event.ts';
import { AuditedCommand, type AuditedSession } from './audited-command.ts';
import { endingOfCode, endingOfError, okEnding, unknownEnding } from './endings.ts';
import { PreparedTexts } from './prepared-texts.ts';
import { SentCommand } from './sent-command.ts';

/** The parts of the session machine that `SessionAudit` uses. */
export interface AuditedMachine {
  readonly login: Pick<LoginMachine, 'facts' | 'user'>;
  readonly prepared: Pick<PreparedStatements, 'textExecutedBy'>;
  dialect(): SqlDialect;
  response(): Pick<ResponseStream, 'heldBytes' | 'inTransaction' | 'isReleased' | 'preparedId'>;
  /** The server is answering a statement of the proxy's own. */
  isScripted(): boolean;
}

const gtidLengthMax = 1000;
/** `ER_UNSUPPORTED_PS`, after which a driver sends the statement again as text. */
const cannotBePrepared = '1295';

/** Turns the logins and commands of one session into events for the audit log. */
export class SessionAudit {
  readonly #listener: AuditListener;
  readonly #machine: AuditedMachine;
  readonly #session: AuditedSession = {
    context: { schema: '', characterSet: 0 },
    named: new PreparedTexts(),
  };
  readonly #prepared = new PreparedTexts<number>();
  #recordsAll = false;
  #isLoggingIn = false;
  #sent: SentCommand | null = null;
  /** Null until the command is sent completely, and if none of its statements is recorded. */
  #command: AuditedCommand | null = null;
  /** Set by an error that stands for the whole login or command. */
  #ending: AuditEnding | null = null;
  #gtid: string | undefined;
  #scriptGtids: string[] = [];
  /** Applies when the command is over, because a script reports changes before its results. */
  #reportedSchema: string | null = null;

  constructor(listener: AuditListener, machine: AuditedMachine) {
    this.#listener = listener;
    this.#machine = machine;
  }

  /** The events of the command under way, for the case that the node dies now. */
  get running(): readonly AuditEvent[] {
    return this.#eventsAfter(unknownEnding);
  }

  /** A login or a change of user has begun. */
  logIn(): void {
    const { collation, schema } = this.#machine.login.facts;
    this.#isLoggingIn = true;
    this.#session.context = { schema, characterSet: collation };
    this.#forgetPrepared();
    this.#listener.began();
  }

  /** Takes the first part of a command that the server will answer. */
  begin(run: Run, text: Uint8Array | null, kind: StatementKind): void {
    const sent = this.#read(run, text, kind);
    this.#sent = sent;
    if (run.code === CommandCode.resetConnection) this.#reset();
    if (sent.isQuiet) return;
    this.#listener.began();
    if (sent.isComplete) this.#start(sent);
  }

  /** Takes a part of the command, or of a file that it loads. */
  goOn(run: Run): void {
    const sent = this.#sent;
    if (sent === null || sent.isComplete || run.isFirst) return;
    sent.goOn(run);
    if (run.isLast) this.#start(sent);
  }

  /** See `SentCommand.script`. */
  get script(): Script | null {
    return this.#recordsAll ? (this.#sent?.script ?? null) : null;
  }

  refused(run: Run, text: Uint8Array | null, code: ClientErrorCode): void {
    this.#sent = this.#read(run, text, 'other');
    this.end(code);
  }

  /** Takes the first part of a command that has no response. */
  beginSilent(run: Run): void {
    if (run.code === CommandCode.stmtClose) this.#prepared.delete(statementIdOf(run));
  }

  report(change: StateChange): void {
    const session = this.#session;
    if (change.kind === 'schema') this.#reportedSchema = fromUtf8(latin1(change.name));
    else if (change.name === 'character_set_client')
      session.context = { ...session.context, characterSet: change.value };
  }

  committed(gtids: string): void {
    if (this.#command === null) return;
    if (this.#machine.isScripted()) this.#scriptGtids.push(gtids);
    else this.#gtid = gtids.slice(0, gtidLengthMax);
  }

  readonly result = (end: ResultEnd, packet: Uint8Array): void => {
    const command = this.#command;
    if ((command === null && end !== 'error') || this.#machine.isScripted()) return;
    if (command === null) {
      this.#ending = endingOfError(packet, { isOwn: false });
      return;
    }
    const { inTransaction } = this.#machine.response();
    const dialect = this.#machine.dialect();
    const ending = command.take({ end, packet, gtid: this.#gtid, inTransaction, dialect });
    if (ending?.outcome === 'unknown' || ending?.outcome === 'refused') this.#ending = ending;
    this.#gtid = undefined;
  };

  /** The client has the whole response. */
  answered(): void {
    const sent = this.#sent;
    const { context } = this.#session;
    if (this.#isLoggingIn) this.#endLogin(this.#ending ?? okEnding);
    else if (this.#ending !== null) this.#endCommand(this.#ending);
    else if (this.#command !== null) this.#finish(this.#withScriptGtids(this.#command.events));
    else {
      const statement = sent?.preparedStatement;
      if (statement)
        this.#prepared.set(this.#machine.response().preparedId, { statement, context });
      this.#finish([]);
    }
  }

  /** The client gets this error in place of a response. With null, it gets nothing. */
  end(code: ClientErrorCode | null): void {
    const ending = code === null ? unknownEnding : endingOfCode(code);
    if (this.#isLoggingIn) this.#endLogin(code === null ? (this.#ending ?? ending) : ending);
    else this.#endCommand(ending);
  }

  /** `refusal` is an error that the client got below the session, such as for its certificate. */
  clientGone(refusal: ClientErrorCode | null): void {
    if (refusal !== null && this.#sent === null) this.#isLoggingIn = true;
    this.end(refusal);
  }

  /** No server has executed the command, which will begin again. */
  cancel(): void {
    this.#finish([]);
  }

  #read(run: Run, text: Uint8Array | null, kind: StatementKind): SentCommand {
    return new SentCommand(
      { run, text, kind, dialect: this.#machine.dialect(), recordsAll: this.#recordsAll },
      this.#prepared,
    );
  }

  #start(sent: SentCommand): void {
    if (sent.isPrepare) return;
    this.#command = new AuditedCommand(sent.facts, this.#session);
    if (this.#command.mayChange) this.#listener.changeSent();
  }

  #endLogin({ outcome, error }: AuditEnding): void {
    const context = this.#session.context;
    this.#isLoggingIn = false;
    this.#recordsAll = this.#listener.recordsAllOf(this.#machine.login.user);
    // Which node or server has turned a client away makes no difference to an auditor.
    const ending = { outcome: outcome === 'refused' ? 'failed' : outcome, ...(error && { error }) };
    this.#finish([{ kind: 'login', ...context, text: null, ...ending }]);
  }

  #endCommand(ending: AuditEnding): void {
    const sent = this.#sent;
    if (sent === null) this.#finish([]);
    else if (ending.outcome === 'refused') this.#finish([this.#wholeEvent(sent, ending)]);
    else if (this.#command !== null) this.#finish(this.#eventsAfter(ending));
    else if (sent.isQuiet || ending.error === cannotBePrepared) this.#finish([]);
    else {
      // The command is a prepare, or the server has only a part of it. Either way nothing has run.
      const event = this.#wholeEvent(sent, { ...ending, outcome: 'failed' });
      this.#finish(event.kind === 'change' || this.#recordsAll ? [event] : []);
    }
  }

  #eventsAfter(ending: AuditEnding): readonly AuditEvent[] {
    const { heldBytes, isReleased } = this.#machine.response();
    return this.#command?.eventsAfter(ending, isReleased && heldBytes === 0) ?? [];
  }

  #wholeEvent(sent: SentCommand, ending: AuditEnding): AuditEvent {
    const summary = sent.summary(ending, (run) => this.#machine.prepared.textExecutedBy(run));
    return { ...summary, ...this.#session.context, ...ending };
  }

  /** The answer of a script does not say which of its commits belongs to which statement. */
  #withScriptGtids(events: readonly AuditEvent[]): readonly AuditEvent[] {
    if (this.#scriptGtids.length === 0) return events;
    const gtid = this.#scriptGtids.join(',').slice(0, gtidLengthMax);
    return events.map((event) =>
      event.outcome === 'ok' ? { ...event, gtid: event.gtid ?? gtid } : event,
    );
  }

  #finish(events: readonly AuditEvent[]): void {
    const hasBegun = events.length > 0 || this.#sent?.isQuiet === false;
    const lost = this.#command?.lost ?? 0;
    this.#sent = null;
    this.#command = null;
    this.#ending = null;
    this.#gtid = undefined;
    if (this.#scriptGtids.length > 0) this.#scriptGtids = [];
    if (this.#reportedSchema !== null)
      this.#session.context = { ...this.#session.context, schema: this.#reportedSchema };
    this.#reportedSchema = null;
    if (hasBegun) this.#listener.ended(events, lost);
  }

  #reset(): void {
    const characterSet = this.#machine.login.facts.serverCollation;
    this.#session.context = { ...this.#session.context, characterSet };
    this.#forgetPrepared();
  }

  #forgetPrepared(): void {
    this.#prepared.clear();
    this.#session.named.clear();
  }
}
