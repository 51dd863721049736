import type { HandshakeResponse } from '../../mysql-bridge/formats/protocol/handshake.ts';
import type { ClientErrorCode, ToldError } from './client-error.ts';
import type { ClientTls } from './login/client-tls.ts';
import type { LoginName } from './login/login-packet.ts';
import type { LoginJudge } from './login/login-script.ts';
import type { LogVerdict } from './outcome.ts';
import type { StatementKind } from './statement-kind.ts';
import type { Suspects } from './suspects.ts';
import type { Confirming, StepAnswer } from './transaction-steps.ts';
import type { Run } from './wire/wire-cutter.ts';

/**
 * Where a session stands.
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
  /** A command is on its way to the server, or its response on the way back. */
  | 'turn'
  /** A command without response is on its way. */
  | 'silent'
  /** A command is read to its end and not passed. */
  | 'refused'
  /** COM_CHANGE_USER, read whole, as its account decides whether it passes. */
  | 'gather'
  | 'quit'
  /** The server was lost during a command, and the log is searched for what became of it. */
  | 'inquiry'
  | 'ended';

/** What happens to a session, told to its machine. */
export type SessionInput =
  | { readonly kind: 'server-bytes'; readonly bytes: Uint8Array }
  | { readonly kind: 'client-bytes'; readonly bytes: Uint8Array }
  /** Leadership is confirmed: the response that is held may leave. */
  | { readonly kind: 'confirmed' }
  /** New statements may start again on this server. */
  | { readonly kind: 'hold-ended' }
  /** The server closed the connection, or it broke. */
  | { readonly kind: 'server-lost' }
  /**
   * The session has left its server in a switchover. A command that it had sent was not executed.
   */
  | { readonly kind: 'left' }
  /** It is ready on another server. */
  | ({ readonly kind: 'arrived' } & SessionArrival)
  /** The answer to `inquire`. */
  | { readonly kind: 'verdict'; readonly verdict: LogVerdict }
  /** `unread`: what the client has sent and this machine was not given. */
  | { readonly kind: 'end'; readonly cause: EndCause; readonly unread?: Uint8Array };

export interface SessionArrival {
  /** The new server's ids for `CommandRecord.prepares`; 0 for one that it could not prepare. */
  readonly statementIds: readonly number[];
  /** The next statement must not use these: see `move/previous-statement.ts`. */
  readonly backwardPrograms?: readonly string[];
}

/** What a session brings to a new server, besides the state that is read from the old one. */
export interface SessionRecord extends CommandRecord {
  readonly user: string;
  /** The user name as the client has sent it. */
  readonly name: Uint8Array;
  /** What the client chose when it logged in. */
  readonly choices: Pick<
    HandshakeResponse,
    'attributes' | 'capabilities' | 'characterSet' | 'database'
  >;
  /** Its id on the server that it leaves, and the one that the client knows. */
  readonly connectionId: number;
  readonly greetedId: number;
}

/** What a move must know of the commands that a session has sent. */
export interface CommandRecord {
  /** Whole commands: those that prepare its statements, and then the others to send again. */
  readonly prepares: readonly Uint8Array[];
  readonly commands: readonly Uint8Array[];
  /** How many of its prepared statements the server has. */
  readonly statementsOnServer: number;
  /** See `SeenVariables`. */
  readonly variableNames: readonly string[];
  /** See `UnreportedState` for both. */
  readonly mayHaveSavepoint: boolean;
  readonly untrackedCalls: readonly string[];
  readonly mayHaveSetTransaction: boolean;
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
  /** A reader that the replica's applier has waited for too long. */
  | 'in-the-way';

/** What the shared memory says in the moment of a step. */
export interface GateView {
  /** A response to the current command may leave. */
  readonly mayLeave: boolean;
  /** What must not be started now outside a transaction. */
  readonly hold: Hold;
}

/**
 * Each includes what is before it. `newcomers`: new sessions, and those that a pool checks before
 * it gives them to somebody.
 */
export const holds = ['nothing', 'newcomers', 'statements'] as const;
export type Hold = (typeof holds)[number];

/** What a machine orders its shell to do, in this order. */
export type SessionEffect =
  | { readonly kind: 'to-server'; readonly bytes: Uint8Array }
  | { readonly kind: 'to-client'; readonly bytes: Uint8Array }
  /**
   * A command has arrived: leadership must be confirmed by what begins after now. `head`: see
   * `headOf`. `isLogin`: it is a log-in or a change of user. `isStep`: its answer may leave before.
   */
  | {
      readonly kind: 'turn-started';
      readonly head: number;
      readonly isLogin: boolean;
      readonly isStep: boolean;
    }
  | { readonly kind: 'turn-ended' }
  | { readonly kind: 'logged-in' }
  /** A suspect statement was carried out, or refused by the server. */
  | { readonly kind: 'suspect-ended'; readonly digest: string }
  /** The server went away while it carried this out. */
  | { readonly kind: 'statement-cut'; readonly digest: string }
  /** Drop the server's connection, and find out whether the command has committed anything. */
  | { readonly kind: 'inquire' }
  /** The first bytes of a response wait for `confirmed`. */
  | { readonly kind: 'held' }
  | { readonly kind: 'read-client'; readonly on: boolean }
  | { readonly kind: 'read-server'; readonly on: boolean }
  /** `detail`: in place of the text that the code has. */
  | {
      readonly kind: 'error';
      readonly code: ClientErrorCode;
      readonly sequence: number;
      readonly detail?: string;
    }
  /**
   * Drop the server's connection. The client is idle, and hears of it when it speaks: see
   * `PartedClient`. Its connection ends soon, unless it is blind to that. Nothing follows.
   */
  | { readonly kind: 'part'; readonly isBlind: boolean }
  /**
   * End the client's connection behind what was written to it, and drop the server's. Nothing
   * follows.
   */
  | { readonly kind: 'close' }
  /**
   * Destroy both connections: nothing that the client could read would be true. Nothing follows.
   */
  | { readonly kind: 'abort'; readonly reason: string };

/** An error refuses the command as not executed, and the session stays. */
export type AdmissionVerdict = 'pass' | 'wait' | ToldError;

/** Decides when the commands of a session may begin: see `admission/admission-step.ts`. */
export interface Admission {
  /** `text` is the command's SQL, if any. After `wait`, the next step asks again. */
  admit(run: Run, text: Uint8Array | null, kind: () => StatementKind): AdmissionVerdict;
  /** The latest command or login is over, also if it was refused after it had passed. */
  answered(answer: Omit<StepAnswer, 'isAnswered'>, kind: StatementKind): void;
}

export interface SessionMachineOptions {
  /** A read-only session cannot leave an outcome unknown. */
  readonly access: 'read-write' | 'read-only';
  /** The client is another node. It is told why an idle session ends, an application is not. */
  readonly isForwarded?: boolean;
  /** Largest packet of a client that has not logged in (HAZARDS S6). */
  readonly preAuthPacketBytesMax: number;
  /** Bytes a client may send ahead of the response it waits for, before it is not read any more. */
  readonly queuedBytesMax: number;
  /** Bytes of a held response, before the server is not read any more. */
  readonly heldBytesMax: number;
  /** Accounts that may not log in through the proxy: those of the node itself. */
  readonly reservedUsers: readonly string[];
  /** The `mysql.options` that are equal on all nodes, by MySQL's names. */
  readonly serverSettings?: Readonly<Record<string, string>> | undefined;
  /** See `ProxyLimits`. */
  readonly alterTableBytesMax?: number | null;
  /** The user of `accounts.administrator`. */
  readonly administrator?: string | undefined;
  /** Whether the server is this node's own. It is not when this is left out. */
  readonly isLocal?: () => boolean;
  /** The user name that MySQL makes of a login name. It is read as UTF-8 if this is left out. */
  readonly userOf?: (name: LoginName) => string;
  /** Judges the login under way at the local server. */
  readonly loginJudge?: () => LoginJudge | null;
  /** When the transactions of this account are confirmed; `each` when this is left out. */
  readonly confirming?: (user: string) => Confirming;
  /**
   * What the server is to hear of the client's TLS: another node is, which then answers for it to
   * its own server. None does when this is left out.
   */
  readonly tellsTls?: () => ClientTls | null;
  /**
   * Which node can find out what became of a command whose server was lost: this one, or the one
   * that has forwarded the session. Nobody can when this is left out.
   */
  readonly inquirer?: () => 'this-node' | 'other-node' | 'nobody';
  /** Whether this user may log in although the port is full. All may when this is left out. */
  readonly hasRoomFor?: ((user: string) => boolean) | undefined;
  /** Every command passes when this is left out. */
  readonly admission?: Admission;
  /** See `KillContext`. KILL passes as it is when this is left out. */
  readonly movedIdsOf?: (id: number) => readonly number[];
  /** Statements that may have killed a server; they change while the session lives. */
  readonly suspects: Suspects;
}
