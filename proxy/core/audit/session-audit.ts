import { fromLatin1, fromUtf8, latin1 } from '../../../base/bytes.ts';
import { CommandCode } from '../../../mysql-bridge/formats/protocol/constants.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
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
import type { AuditEnding, AuditEvent, AuditedEnd, AuditListener } from './audit-event.ts';
import { AuditedCommand, type AuditedSession } from './audited-command.ts';
import { endingOfCode, endingOfError, isDenial, okEnding, unknownEnding } from './endings.ts';
import { PreparedTexts } from './prepared-texts.ts';
import { SentCommand } from './sent-command.ts';
import { UnknownVariables } from './session-reading.ts';

/** The parts of the session machine that `SessionAudit` uses. */
export interface AuditedMachine {
  readonly login: Pick<LoginMachine, 'facts' | 'user'>;
  readonly prepared: Pick<PreparedStatements, 'textExecutedBy'>;
  dialect(): SqlDialect;
  response(): Pick<ResponseStream, 'heldBytes' | 'isReleased' | 'preparedId'>;
  /** The server is answering a statement of the proxy's own. */
  isScripted(): boolean;
}

/** The third column in the result of ANALYZE, OPTIMIZE, REPAIR and CHECK TABLE. */
const maintenanceColumn = '\x08Msg_type';
/** After this error, a driver sends the statement again as text. */
const cannotBePrepared = String(ErrorNumber.cannotBePrepared);

/** Turns the logins and commands of one session into events for the audit log. */
export class SessionAudit {
  readonly #listener: AuditListener;
  readonly #machine: AuditedMachine;
  readonly #session: AuditedSession = {
    context: { schema: '', characterSet: 0 },
    named: new PreparedTexts(),
    unknown: new UnknownVariables(),
  };
  readonly #prepared = new PreparedTexts<number>();
  #recordsAll = false;
  #isLoggingIn = false;
  #isLoggedIn = false;
  /** The error with which the proxy ends the session. */
  #finalError: ClientErrorCode | null = null;
  #sent: SentCommand | null = null;
  /** Null until the command is sent completely, and if none of its statements is recorded. */
  #command: AuditedCommand | null = null;
  /** Set by an error that stands for the whole login or command. */
  #ending: AuditEnding | null = null;
  /** What the server has said about the result under way. */
  #gtids: string | undefined;
  #isMaintenance = false;
  /** Applies when the command is over, because a script reports changes before its results. */
  #reportedSchema: string | null = null;

  constructor(listener: AuditListener, machine: AuditedMachine) {
    this.#listener = listener;
    this.#machine = machine;
  }

  /** The events of the command under way, for the case that the node dies now. */
  get running(): AuditedEnd {
    return { events: this.#eventsAfter(unknownEnding), ran: this.#command?.ran };
  }

  /** A login or a change of user has begun. */
  logIn(): void {
    const { collation, schema } = this.#machine.login.facts;
    this.#isLoggingIn = true;
    this.#session.context = { schema, characterSet: collation };
    this.#restart();
    this.#listener.began();
  }

  /** Takes the first part of a command that the server will answer. */
  begin(run: Run, text: Uint8Array | null, kind: StatementKind): void {
    const sent = this.#read(run, text, kind);
    this.#sent = sent;
    this.#session.unknown.forgetReports();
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
    return this.#sent?.script ?? null;
  }

  refused(run: Run, text: Uint8Array | null, code: ClientErrorCode): void {
    this.#sent = this.#read(run, text, 'other');
    this.#endCommand(endingOfCode(code));
  }

  /** Takes the first part of a command that has no response. */
  beginSilent(run: Run): void {
    if (run.code === CommandCode.stmtClose) this.#prepared.delete(statementIdOf(run));
  }

  report(change: StateChange): void {
    const session = this.#session;
    if (change.kind === 'schema') {
      this.#reportedSchema = fromUtf8(latin1(change.name));
      return;
    }
    session.unknown.report(change.name);
    if (change.name === 'character_set_client')
      session.context = { ...session.context, characterSet: change.value };
  }

  committed(gtids: string): void {
    if (this.#command !== null && !this.#machine.isScripted()) this.#gtids = gtids;
  }

  readonly column = (definition: Uint8Array): void => {
    if (this.#command?.mayChange !== true || this.#machine.isScripted()) return;
    this.#isMaintenance ||= fromLatin1(definition).includes(maintenanceColumn);
  };

  readonly result = (end: ResultEnd, packet: Uint8Array): void => {
    const command = this.#command;
    if ((command === null && end !== 'error') || this.#machine.isScripted()) return;
    if (command === null) {
      this.#ending = endingOfError(packet, { isOwn: false });
      return;
    }
    const said = { gtids: this.#gtids, isMaintenance: this.#isMaintenance };
    const ending = command.take({ end, packet, ...said, dialect: this.#machine.dialect() });
    if (ending === null) return;
    if (ending.outcome === 'unknown' || ending.outcome === 'refused') this.#ending = ending;
    this.#gtids = undefined;
    this.#isMaintenance = false;
  };

  /** The client has the whole response. */
  answered(): void {
    const sent = this.#sent;
    const { context } = this.#session;
    if (this.#isLoggingIn) this.#endLogin(this.#ending ?? okEnding);
    else if (this.#ending !== null) this.#endCommand(this.#ending);
    else if (this.#command !== null) this.#finish(this.#command.events);
    else {
      const statement = sent?.preparedStatement;
      if (statement)
        this.#prepared.set(this.#machine.response().preparedId, { statement, context });
      this.#finish([]);
    }
  }

  /** The session ends, and its client gets this error in place of a response. */
  end(code: ClientErrorCode): void {
    this.#finalError = code;
    this.#endWork(endingOfCode(code));
  }

  /** The session is over. `byClient` is false if this node, another one or the server ends it. */
  closed({ byClient }: { readonly byClient: boolean }): void {
    this.#endWork((this.#isLoggingIn ? this.#ending : null) ?? unknownEnding);
    if (!this.#isLoggedIn) return;
    this.#isLoggedIn = false;
    const error = this.#finalError;
    const ending = byClient ? okEnding : ({ outcome: 'failed', ...(error && { error }) } as const);
    this.#finish([{ kind: 'logout', ...this.#session.context, schema: '', text: null, ...ending }]);
  }

  /** `refusal` is an error that the client got below the session, such as for its certificate. */
  clientGone(refusal: ClientErrorCode | null): void {
    if (refusal !== null && this.#sent === null) this.#isLoggingIn = true;
    if (refusal !== null) this.end(refusal);
    this.closed({ byClient: refusal === null });
  }

  /** No server has executed the command, which will begin again. */
  cancel(): void {
    this.#command = null;
    this.#finish([]);
  }

  #read(run: Run, text: Uint8Array | null, kind: StatementKind): SentCommand {
    const reading = { dialect: this.#machine.dialect(), unknown: this.#session.unknown.names };
    const start = { run, text, kind, reading, recordsAll: this.#recordsAll };
    return new SentCommand({ ...start, textExecutedBy: this.#textExecutedBy }, this.#prepared);
  }

  readonly #textExecutedBy = (run: Run): Uint8Array | null =>
    this.#machine.prepared.textExecutedBy(run);

  #start(sent: SentCommand): void {
    if (sent.isPrepare) return;
    this.#command = new AuditedCommand(sent.facts, this.#session);
    if (this.#command.mayChange) this.#listener.changeSent();
  }

  #endWork(ending: AuditEnding): void {
    if (this.#isLoggingIn) this.#endLogin(ending);
    else this.#endCommand(ending, { isAbandoned: true });
  }

  #endLogin({ outcome, error }: AuditEnding): void {
    const context = this.#session.context;
    this.#isLoggingIn = false;
    this.#isLoggedIn ||= outcome === 'ok';
    this.#recordsAll = this.#listener.recordsAllOf(this.#machine.login.user);
    // Which node or server has turned a client away makes no difference to an auditor.
    const ending = { outcome: outcome === 'refused' ? 'failed' : outcome, ...(error && { error }) };
    this.#finish([{ kind: 'login', ...context, text: null, ...ending }]);
  }

  #endCommand(ending: AuditEnding, { isAbandoned = false } = {}): void {
    const sent = this.#sent;
    if (sent === null) this.#finish([]);
    else if (ending.outcome === 'refused') {
      this.#command = null;
      this.#finish([this.#wholeEvent(sent, ending)]);
    } else if (this.#command !== null) this.#finish(this.#eventsAfter(ending), isAbandoned);
    else if (isDenial(ending)) this.#finish([this.#wholeEvent(sent, ending)]);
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
    return { ...sent.summary(ending), ...this.#session.context, ...ending };
  }

  #finish(events: readonly AuditEvent[], isAbandoned = false): void {
    const hasBegun = events.length > 0 || this.#sent?.isQuiet === false;
    const command = this.#command;
    this.#sent = null;
    this.#command = null;
    this.#ending = null;
    this.#gtids = undefined;
    this.#isMaintenance = false;
    if (this.#reportedSchema !== null)
      this.#session.context = { ...this.#session.context, schema: this.#reportedSchema };
    this.#reportedSchema = null;
    if (hasBegun)
      this.#listener.ended({ events, lost: command?.lost ?? 0, ran: command?.ran, isAbandoned });
  }

  #reset(): void {
    const characterSet = this.#machine.login.facts.serverCollation;
    this.#session.context = { ...this.#session.context, characterSet };
    this.#restart();
  }

  #restart(): void {
    this.#session.unknown.restart();
    this.#prepared.clear();
    this.#session.named.clear();
  }
}
