import { scaledDeadline } from '../../base/deadline.ts';
import type { SessionState } from '../core/move/session-state.ts';
import type { SessionMachine } from '../core/session-machine.ts';
import type { Hold, SessionInput } from '../core/session-types.ts';
import type { LinkNotice } from '../core/wire/link-frames.ts';
import type { Backend } from './backend.ts';
import type { Frontend } from './frontend.ts';
import type { SessionClient } from './session-client.ts';
import type { SessionHost } from './session-host.ts';
import { type MoveResult, SessionMove } from './session-move.ts';

/** A former leader has so long to say what became of a command that was forwarded to it. */
const lastWordMs = scaledDeadline(300);

/** What `LeaderChange` needs of its session. */
export interface LeaderChangeSession {
  readonly isForwarded: boolean;
  readonly machine: SessionMachine;
  readonly frontend: Frontend;
  readonly client: SessionClient;
  /** Null unless the session is open and has a server. */
  server(): Backend | null;
  /** The session goes on without a server. `isKept`: the connection to it stays open. */
  detach(options: { readonly isKept: boolean }): void;
  /** The session goes on with this server, after the machine has taken `input`. */
  adopt(server: Backend, input: SessionInput): void;
  /** Gives the machine an input, while nothing may pass. */
  tell(input: SessionInput): void;
  close(): void;
}

/**
 * What becomes of a read-write session when another node takes the lead. After a switchover it
 * moves to the new primary if it can. After a crash it learns the outcome of its last command.
 */
export class LeaderChange {
  readonly #session: LeaderChangeSession;
  readonly #host: SessionHost;
  #move: SessionMove | null = null;
  /** When the session ends, unless it has moved or heard from the former leader by then. */
  #dueMs: number | null = null;
  /** Until then, the node of the primary may send the state of the session. */
  #switchoverUntilMs = 0;
  /** Takes the session out of the table of moved sessions; null if it is not in there. */
  #forgetMovedId: (() => void) | null = null;
  /** What the session has done since the draining before a switchover began. */
  #latest: 'nothing' | 'command' | 'pause' = 'nothing';

  constructor(session: LeaderChangeSession, host: SessionHost) {
    this.#session = session;
    this.#host = host;
  }

  /** What may not begin now, because the session is about to leave its server, or has left. */
  get hold(): Hold {
    if (!this.#isOnPrimary) return this.#dueMs === null ? 'nothing' : 'statements';
    // The main thread may close the gate and lift its hold just after the session found it open.
    return this.#host.isHandingOver ? 'statements' : this.#host.gate.hold;
  }

  /** Why a switchover would end the session; null if this node knows of no reason. */
  get obstacle(): string | null {
    const { frontend, isForwarded, machine } = this.#session;
    if (isForwarded && !frontend.isFramed) return 'it comes through a node of an earlier version';
    return machine.moveObstacle;
  }

  /** See `SessionMachineOptions.inquirer`. */
  get inquirer(): 'this-node' | 'other-node' | 'nobody' {
    const { frontend, isForwarded } = this.#session;
    if (isForwarded) return frontend.isFramed ? 'other-node' : 'nobody';
    return (this.#session.server()?.mark ?? null) === null ? 'nobody' : 'this-node';
  }

  loggedIn(): void {
    this.#announceSwitchover();
    const { login } = this.#session.machine;
    const server = this.#session.server();
    login.connectionId = server?.otherConnectionId ?? login.connectionId;
    const { connectionId, greetedId } = login;
    if (connectionId === null || greetedId === null || greetedId === connectionId) return;
    if (server?.isLocal) this.#forgetMovedId = this.#host.movedIds.add(greetedId, connectionId);
  }

  commandBegun(): void {
    this.#latest = 'command';
  }

  /** The machine has taken an input. A session that waited only for an answer ends with it. */
  stepped(): void {
    this.#move?.reconsider();
    const isAnswered = this.#dueMs !== null && this.#session.machine.phase === 'idle';
    if (isAnswered && this.#move === null && !this.#mayMove) this.#end();
  }

  /**
   * Before a switchover, ends a session that cannot move in a pause between two commands, if its
   * client takes that for no error. One that was idle at the `first` look stays until the `last`,
   * because the switchover may still be given up.
   */
  part(look: 'first' | 'next' | 'last'): void {
    const { machine } = this.#session;
    if (look === 'first') this.#latest = 'nothing';
    if (!this.#isOnPrimary) return;
    if (look === 'last') this.#announceSwitchover();
    if (!machine.mayPart || this.#mayMove) return;
    if (look === 'last' || this.#latest === 'pause') this.#end();
    else if (this.#latest === 'command') this.#latest = 'pause';
  }

  /** Begins the move if the local primary has handed over. Returns whether it has begun. */
  leavesLocalPrimary(): boolean {
    const server = this.#host.isHandingOver ? this.#session.server() : null;
    if (server?.isLocalPrimary !== true || server.hasPermission) return false;
    if (this.#session.machine.phase !== 'idle' || !this.#mayMove) return false;
    this.#leave(server);
    return true;
  }

  /**
   * Another node leads now. Returns whether the session waits for the node that it was forwarded
   * to, which may still answer its command or send its state.
   */
  awaitsFormerLeader(): boolean {
    const isAsked = this.#session.server() !== null && this.#session.machine.phase === 'turn';
    if (!isAsked && !this.#mayMove) return false;
    this.#dueMs ??= this.#host.nowMs + lastWordMs;
    return true;
  }

  hear(notice: LinkNotice): void {
    if (notice.kind === 'switchover')
      this.#switchoverUntilMs = this.#host.nowMs + this.#host.limits.failoverWaitMs;
    else if (this.#mayMove) this.#leave(notice.state);
    else this.#session.tell({ kind: 'server-lost' });
  }

  /** The server was lost during a command. Asks the log what became of it. */
  inquire(): void {
    const session = this.#session;
    const question = session.server()?.question(session.machine.login.connectionId) ?? null;
    session.detach({ isKept: false });
    this.#host.settled();
    const verdict = question === null ? null : this.#host.main.ask('findCommit', question);
    void Promise.resolve(verdict).then((found) =>
      session.tell({ kind: 'verdict', verdict: found ?? 'unknown' }),
    );
  }

  /** The view or a permission has changed. */
  reconsider(): void {
    this.#move?.reconsider();
  }

  sweep(nowMs: number): void {
    this.#move?.reconsider();
    const isOverdue =
      this.#dueMs !== null && nowMs >= Math.max(this.#dueMs, this.#switchoverUntilMs);
    // A node that is cut off would search its log in vain.
    const isInquiring = this.#session.machine.phase === 'inquiry';
    if (isOverdue || (isInquiring && this.#host.refusalOf('readWrite') !== null)) this.#end();
  }

  /** The session has given up its server, or has ended. */
  release(): void {
    this.#move?.cancel();
    this.#move = null;
    this.#dueMs = null;
    this.#switchoverUntilMs = 0;
    this.#forgetMovedId?.();
    this.#forgetMovedId = null;
  }

  get #isOnPrimary(): boolean {
    return this.#session.server()?.isLocalPrimary === true;
  }

  get #mayMove(): boolean {
    const isServed = this.#isOnPrimary || this.#session.server()?.isFramed === true;
    return isServed && this.#session.machine.isAtMovablePoint && this.obstacle === null;
  }

  /** Makes the node that has forwarded the session wait for its state. */
  #announceSwitchover(): void {
    if (this.#host.isHandingOver && this.#mayMove)
      this.#session.frontend.notify({ kind: 'switchover' });
  }

  /** `from` is the local server, or the state that another node has read from its own. */
  #leave(from: Backend | SessionState): void {
    const { client, isForwarded, machine } = this.#session;
    this.#session.detach({ isKept: from === this.#session.server() });
    this.#session.tell({ kind: 'left' });
    const isClientWaiting = (): boolean => !machine.isClientSilent;
    const { record } = machine;
    const move = new SessionMove({ client, isForwarded, isClientWaiting, record }, this.#host);
    this.#move = move;
    this.#dueMs = this.#host.nowMs + this.#host.limits.failoverWaitMs;
    void move.run(from).then((result) => {
      if (move === this.#move) this.#moved(result);
      else if (result.kind === 'arrived')
        result.server.release({ connectionId: null, hasQuit: false });
    });
  }

  #moved(result: MoveResult): void {
    const session = this.#session;
    if (result.kind === 'failed') {
      this.#host.log('session-not-moved', { reason: result.reason, peer: session.frontend.peer });
      this.#end();
    } else if (result.kind === 'read') {
      session.frontend.notify({ kind: 'state', state: result.state });
      session.close();
    } else {
      this.release();
      session.machine.login.connectionId = result.connectionId;
      session.adopt(result.server, { kind: 'arrived', statementIds: result.statementIds });
    }
  }

  #end(): void {
    this.#session.tell({ kind: 'end', cause: 'moved' });
  }
}
