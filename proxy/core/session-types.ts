import type { NodeQuestion } from '../../mysql-bridge/formats/protocol/definition-question.ts';
import type { HandshakeResponse } from '../../mysql-bridge/formats/protocol/handshake.ts';
import type { SampleRead } from '../../mysql-bridge/formats/protocol/sampled-read.ts';
import type { SqlDialect } from '../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { AuditListener } from './audit/audit-event.ts';
import type { ClientErrorCode, KillNotice, ProxyClientError } from './client-error.ts';
import type { ClientTls } from './login/client-tls.ts';
import type { LoginName } from './login/login-packet.ts';
import type { LoginVerifier } from './login/login-script.ts';
import type { SessionFacts } from './login/session-facts.ts';
import type { LogVerdict } from './outcome.ts';
import type { StatementKind } from './statement-kind.ts';
import type { SuspectStatements } from './suspect-statements.ts';
import type { Confirming, StepAnswer } from './transaction-steps.ts';
import type { Run } from './wire/wire-cutter.ts';

/**
 * The phases of a session.
 *
 * ```text
 * greeting ─▶ answer ─▶ turn (log-in) ─▶ idle ◀─▶ turn | silent | refused | gather ─▶ turn
 *                                          └──▶ quit                   any ─▶ ended
 * ```
 */
export type SessionPhase =
  /** The server has not greeted yet. */
  | 'greeting'
  /** The client has not answered the greeting yet. */
  | 'answer'
  | 'idle'
  /** A command is being sent to the server, or its response is awaited. */
  | 'turn'
  /** A command that has no response is being sent. */
  | 'silent'
  /** A refused command is read to its end and discarded. */
  | 'refused'
  /** A COM_CHANGE_USER is buffered completely, because its account decides whether it passes. */
  | 'gather'
  | 'quit'
  /** The server was lost during a command, and the log is searched for what became of it. */
  | 'inquiry'
  | 'ended';

/** An event for the session machine. */
export type SessionInput =
  | { readonly kind: 'server-bytes'; readonly bytes: Uint8Array }
  | { readonly kind: 'client-bytes'; readonly bytes: Uint8Array }
  /** Leadership is confirmed: the response that is held may leave. */
  | { readonly kind: 'confirmed' }
  /** New statements may start again on this server. */
  | { readonly kind: 'hold-ended' }
  /** The server closed the connection, or it broke. */
  | { readonly kind: 'server-lost' }
  /** The node of the server has sent these, ahead of the OK to a login or a reset. */
  | { readonly kind: 'facts'; readonly facts: SessionFacts }
  | { readonly kind: 'kill-notice'; readonly notice: KillNotice }
  /**
   * The session has left its server in a switchover. A command that it had sent was not executed.
   */
  | { readonly kind: 'left' }
  /** The session is ready on another server. */
  | ({ readonly kind: 'arrived' } & SessionArrival)
  | ({ readonly kind: 'reviewed' } & DefinitionVerdict)
  /** The answer to `inquire`. */
  | { readonly kind: 'verdict'; readonly verdict: LogVerdict }
  /** `unread` has bytes of the client that the machine has not been given yet. */
  | { readonly kind: 'end'; readonly cause: EndCause; readonly unread?: Uint8Array };

/** The answer to `review`, with the very question that it answers. */
export interface DefinitionVerdict {
  readonly question: NodeQuestion;
  readonly refusal: ProxyClientError | null;
}

export interface SessionArrival {
  /** The new server's ids for `CommandRecord.prepares`; 0 for one that it could not prepare. */
  readonly statementIds: readonly number[];
  /** The next statement must not use these: see `move/previous-statement.ts`. */
  readonly backwardPrograms: readonly string[];
  /** False if the previous statement is known to have left no warning or error. */
  readonly hadWarnings: boolean;
  /** The bound of a read-only session on staleness: see `SessionStaleness`. */
  readonly staleMs?: number | null;
}

/** The session's data for a new server, besides the state that is read from the old one. */
export interface SessionRecord extends CommandRecord {
  readonly user: string;
  /** The user name as the client has sent it. */
  readonly name: Uint8Array;
  /** The options of the client's login. */
  readonly choices: Pick<
    HandshakeResponse,
    'attributes' | 'capabilities' | 'characterSet' | 'database'
  >;
  /** The connection id on the server that the session leaves, and the id that the client knows. */
  readonly connectionId: number;
  readonly greetedId: number;
  /** See `KeptWarnings`. */
  readonly hasKeptWarnings: boolean;
}

/** The facts about a session's earlier commands that a move needs. */
export interface CommandRecord {
  /** Whole commands: those that prepare its statements, and then the others to send again. */
  readonly prepares: readonly Uint8Array[];
  readonly commands: readonly Uint8Array[];
  /** How many of its prepared statements the server has. */
  readonly statementsOnServer: number;
  /** See `SeenVariables`. */
  readonly variableNames: readonly string[];
  /** See `UnreportedState` for these three fields. */
  readonly mayHaveNamedObjects: boolean;
  readonly mayHaveSavepoint: boolean;
  readonly reportedVariables: readonly string[];
}

/** Why the proxy itself ends a session. */
export type EndCause =
  /** Another server serves the port now, or this one must not answer any more. */
  | 'moved'
  | 'idle-timeout'
  | 'login-timeout'
  | 'closing'
  /** A drill drops the answer to a commit. */
  | 'drill'
  /** The session has blocked the replica's applier for too long. */
  | 'in-the-way';

/** The state of the shared gate at the time of a step. */
export interface GateView {
  /** A response to the current command may leave. */
  readonly mayLeave: boolean;
  /** The work that must not start now outside a transaction. */
  readonly hold: Hold;
}

/**
 * The levels of a switchover's hold; each includes the previous one. `newcomers` holds new
 * sessions, and the health checks with which pools lend out a connection.
 */
export const holds = ['nothing', 'newcomers', 'statements'] as const;
export type Hold = (typeof holds)[number];

/** An action that the session machine requests. The shell must carry out effects in order. */
export type SessionEffect =
  | { readonly kind: 'to-server'; readonly bytes: Uint8Array }
  | { readonly kind: 'to-client'; readonly bytes: Uint8Array }
  /**
   * A command has arrived, so a quorum round that begins after now must confirm leadership. `head`:
   * see `headOf`. `isLogin`: the command is a login or a change of user. `isStep`: its response
   * needs no round of its own (see `TransactionSteps`).
   */
  | {
      readonly kind: 'turn-started';
      readonly head: number;
      readonly isLogin: boolean;
      readonly isStep: boolean;
    }
  | { readonly kind: 'turn-ended' }
  | { readonly kind: 'logged-in' }
  /** Pass these on to the node that has forwarded the session. */
  | { readonly kind: 'facts'; readonly facts: SessionFacts }
  /** The server has answered a statement that was suspected of crashing servers. */
  | { readonly kind: 'suspect-ended'; readonly digest: string }
  /** The server connection was lost while this statement ran. */
  | { readonly kind: 'statement-cut'; readonly digest: string }
  /** Drop the server's connection, and find out whether the command has committed anything. */
  | { readonly kind: 'inquire' }
  /** The end of a command waits for `reviewed`. */
  | { readonly kind: 'review'; readonly question: NodeQuestion }
  /** The first bytes of a response wait for `confirmed`. */
  | { readonly kind: 'held' }
  | { readonly kind: 'read-client'; readonly on: boolean }
  | { readonly kind: 'read-server'; readonly on: boolean }
  /** `detail` replaces the default text of the code. */
  | {
      readonly kind: 'error';
      readonly code: ClientErrorCode;
      readonly sequence: number;
      readonly detail?: string;
    }
  /**
   * Drop the server's connection. The client is idle, and `PartedClient` answers its next command.
   * Its connection is closed at once, unless its driver would not notice that (`isBlind`). This is
   * the last effect.
   */
  | { readonly kind: 'part'; readonly isBlind: boolean }
  /** Flush and close the client's connection, and drop the server's. This is the last effect. */
  | { readonly kind: 'close' }
  /** Destroy both connections, because no valid error can be sent. This is the last effect. */
  | { readonly kind: 'abort'; readonly reason: string };

/** An error refuses the command as not executed, and the session stays. */
export type AdmissionVerdict = 'pass' | 'wait' | ProxyClientError;

/** Decides when the commands of a session may begin: see `admission/admission-step.ts`. */
export interface Admission {
  /** `text` is the command's SQL, if any. After `wait`, the next step asks again. */
  admit(
    run: Run,
    text: Uint8Array | null,
    kind: () => StatementKind,
    dialect: SqlDialect,
  ): AdmissionVerdict;
  /** The latest command or login is over, also if it was refused after it had passed. */
  answered(answer: Omit<StepAnswer, 'isAnswered'>, kind: StatementKind): void;
}

export interface CommitCheck {
  /** Takes the GTID set of an OK. */
  report(gtids: string): void;
  /** The log may lack a reported transaction. The input `confirmed` follows when it has all. */
  readonly isPending: boolean;
}

export interface SessionMachineOptions {
  /** A read-only session cannot leave an outcome unknown. */
  readonly access: 'read-write' | 'read-only';
  /**
   * The client is another node. Unlike an application, it gets an error when it ends while idle.
   */
  readonly isForwarded?: boolean;
  /** Largest packet of a client that has not logged in (HAZARDS S6). */
  readonly preAuthPacketBytesMax: number;
  /** Reading from the client pauses while more pipelined bytes than this are queued. */
  readonly queuedBytesMax: number;
  /** Reading from the server pauses while this many bytes of a response are held. */
  readonly heldBytesMax: number;
  /** Accounts that may not log in through the proxy: those of the node itself. */
  readonly reservedUsers: readonly string[];
  /** The `mysql.options` that may affect results, by MySQL's names. */
  readonly serverSettings?: Readonly<Record<string, string>> | undefined;
  /** See `ProxyLimits`. */
  readonly alterTableBytesMax?: number | null;
  /** The user of `accounts.administrator`. */
  readonly administrator?: string | undefined;
  /** Whether the server is this node's own. The default is false. */
  readonly isLocal?: () => boolean;
  /** The user name that MySQL makes of a login name. It is read as UTF-8 if this is left out. */
  readonly userOf?: (name: LoginName) => string;
  /** Verifies the current login at the local server. */
  readonly loginVerifier?: () => LoginVerifier | null;
  /** When the transactions of this account are confirmed; `each` when this is left out. */
  readonly confirming?: (user: string) => Confirming;
  /**
   * The client's TLS identity, to be forwarded to another node, which presents it to its own
   * server. By default nothing is forwarded.
   */
  readonly forwardedTls?: () => ClientTls | null;
  /**
   * Which node can find out what became of a command whose server was lost: this one, or the one
   * that has forwarded the session. Nobody can when this is left out.
   */
  readonly inquirer?: () => 'this-node' | 'other-node' | 'nobody';
  /** Whether this user may log in although the port is full. All may when this is left out. */
  readonly hasCapacityFor?: ((user: string) => boolean) | undefined;
  /** Null unless the server is the local primary. */
  readonly commits?: () => CommitCheck | null;
  /** The node has not checked the server lately. The input `confirmed` follows when it has. */
  readonly isExpired?: () => boolean;
  /** Every command passes when this is left out. */
  readonly admission?: Admission;
  /** See `KillContext`. KILL passes as it is when this is left out. */
  readonly movedIdsOf?: (id: number) => readonly number[];
  readonly sampleRead?: SampleRead;
  /** Nothing is recorded when this is left out. */
  readonly audit?: AuditListener | undefined;
  /** The statements that may have crashed a server. The set changes during the session. */
  readonly suspects: SuspectStatements;
}
