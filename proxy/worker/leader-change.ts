import { scaledDeadline } from '../../base/deadline.ts';
import { CommandCode } from '../../mysql-bridge/formats/protocol/constants.ts';
import { encodePacket } from '../../mysql-bridge/formats/protocol/packet-writer.ts';
import type { SessionState } from '../core/move/session-state.ts';
import type { SessionMachine } from '../core/session-machine.ts';
import type { Hold, SessionInput } from '../core/session-types.ts';
import type { LinkNotice } from '../core/wire/link-frames.ts';
import type { PortName } from '../options.ts';
import type { ListedSession } from '../proxy-api.ts';
import type { Backend } from './backend.ts';
import { accessOf, isForwarding } from './binding.ts';
import type { Frontend } from './frontend.ts';
import type { SessionClient } from './session-client.ts';
import type { SessionHost } from './session-host.ts';
import { crowdOfMoves, type MoveResult, SessionMove } from './session-move.ts';

/** A former leader has this long to report the outcome of a command that was forwarded to it. */
const finalResponseMs = scaledDeadline(300);
/** If many sessions move, the postponed moves begin after this time, one per millisecond. */
const postponedMs = 500;
const ping = encodePacket(Uint8Array.of(CommandCode.ping), 0);

/** The parts of a session that `LeaderChange` uses. */
export interface LeaderChangeSession {
  readonly port: PortName;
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
  step(input: SessionInput): void;
  close(): void;
}

/**
 * Handles a change of leader for a session. After a switchover, a read-write session moves to the
 * new primary if it can. After a crash, it learns the outcome of its last command. A read-only
 * session whose replica is promoted moves to another replica.
 */
export class LeaderChange {
  readonly #session: LeaderChangeSession;
  readonly #host: SessionHost;
  readonly #isForwarded: boolean;
  readonly #isReader: boolean;
  #move: SessionMove | null = null;
  /** The move has not begun yet, which keeps its cost out of the pause of the busy sessions. */
  #postponed: { readonly from: Backend; readonly untilMs: number } | null = null;
  /**
   * Null unless the session has lost its primary. It then waits for the former leader's final
   * response (`last-word`), for its session state, or for its move.
   */
  #wait: 'last-word' | 'state' | 'move' | null = null;
  /** When the wait ends the session. In a switchover, only a client that waits sets a deadline. */
  #dueMs: number | null = null;
  /** Until then, the node of the primary has promised to send the state of the session. */
  #switchoverUntilMs = 0;
  /** When this node has last made that promise to the node that has forwarded the session. */
  #announcedAtMs = Number.NEGATIVE_INFINITY;
  /** Takes the session out of the table of moved sessions; null if it is not in there. */
  #forgetMovedId: (() => void) | null = null;
  /** The session's latest activity since the drain before a switchover began. */
  #latest: 'nothing' | 'command' | 'pause' = 'nothing';

  constructor(session: LeaderChangeSession, host: SessionHost) {
    this.#session = session;
    this.#host = host;
    this.#isForwarded = isForwarding(session.port);
    this.#isReader = accessOf(session.port) === 'read-only';
  }

  /** The work that must not begin now, because the session is leaving its server or has left it. */
  get hold(): Hold {
    if (this.#session.server()?.isPromoted) return 'statements';
    if (!this.#isOnPrimary()) return this.#wait === null ? 'nothing' : 'statements';
    // The main thread may close the gate and lift its hold just after the session found it open.
    return this.#host.isHandingOver ? 'statements' : this.#host.gate.hold;
  }

  /** The replica is being promoted, but still serves the statement or transaction under way. */
  get isFinishing(): boolean {
    return this.#session.server()?.isPromoted === true && this.#host.readers.stage !== 'ending';
  }

  /** Why a switchover would end the session; null if this node knows of no reason. */
  get obstacle(): string | null {
    const { frontend, machine } = this.#session;
    if (this.#isForwarded && !frontend.isFramed) return 'it comes through a binlog or gRPC port';
    return machine.moveObstacle;
  }

  /** The facts for a dry run of a switchover. */
  get forecast(): Pick<
    ListedSession,
    'endsBecause' | 'preparedStatements' | 'mayHaveNamedObjects'
  > {
    const { statementsOnServer, mayHaveNamedObjects } = this.#session.machine.record;
    return {
      endsBecause: this.obstacle,
      preparedStatements: statementsOnServer,
      mayHaveNamedObjects,
    };
  }

  /** See `SessionMachineOptions.inquirer`. */
  get inquirer(): 'this-node' | 'other-node' | 'nobody' {
    if (this.#isForwarded) return this.#session.frontend.isFramed ? 'other-node' : 'nobody';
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
    if (this.#isReader && this.#leavesReplica() === 'ends') this.#end();
    if (this.#wait === null) return;
    this.#hurryIfClientWaits();
    const isAnswered = this.#session.machine.phase === 'idle' && !this.#isReadingTransaction;
    if (isAnswered && this.#move === null && !this.#mayMove) this.#end();
  }

  /**
   * Before a switchover, ends a session that cannot move between two commands, if its driver
   * tolerates that. A session that was idle at the `first` poll stays until the `last`, because the
   * switchover may still be aborted.
   */
  part(poll: 'first' | 'next' | 'last'): void {
    const { machine } = this.#session;
    if (poll === 'first') this.#latest = 'nothing';
    if (!this.#isOnPrimary() || (poll !== 'last' && this.#latest === 'nothing')) return;
    if (poll === 'last') this.#announceSwitchover();
    if (!machine.mayPart || this.#mayMove) return;
    if (poll === 'last' || this.#latest === 'pause') this.#giveUp(this.#whyNotMovable);
    else if (this.#latest === 'command') this.#latest = 'pause';
  }

  /**
   * Announces a switchover for an idle session before statements are held, which keeps that work
   * out of the pause.
   */
  announceEarly(): void {
    const isDue = this.#isAnnouncementDue() && this.#latest === 'nothing' && this.#isOnPrimary();
    if (isDue && this.#mayMove) this.#announce();
  }

  /**
   * Begins the move if the local server has changed its role. Returns whether the move has begun,
   * or will begin when the session is idle.
   */
  leavesLocalServer(): boolean {
    if (this.#isReader) return this.#leavesReplica() === 'moves';
    const server = this.#host.isHandingOver ? this.#session.server() : null;
    if (server?.isLocalPrimary !== true || server.hasPermission) return false;
    const { isLoggedIn, phase } = this.#session.machine;
    const moves = phase === 'idle' && this.#mayMove;
    if (moves) this.#leave(server);
    else if (isLoggedIn && phase !== 'quit') this.#reportEnd(this.#whyNotMovable);
    return moves;
  }

  /**
   * Another node leads now. Returns whether the session waits for the node that it was forwarded
   * to, which may still answer its command or send its state.
   */
  awaitsFormerLeader(): boolean {
    if (this.#wait === 'state') return true;
    const isAsked = this.#session.server() !== null && this.#session.machine.phase === 'turn';
    const isAnnounced = this.#host.nowMs < this.#switchoverUntilMs;
    if (!isAsked && !this.#mayMove && !this.#isReadingTransaction) {
      if (isAnnounced) this.#reportEnd(this.#whyNotMovable);
      return false;
    }
    if (this.#wait === null) this.#beginWait(isAnnounced ? 'state' : 'last-word');
    return true;
  }

  receive(notice: LinkNotice): void {
    if (notice.kind === 'switchover') {
      this.#switchoverUntilMs = this.#host.nowMs + this.#host.limits.failoverWaitMs;
      if (this.#wait === 'last-word') this.#beginWait('state');
    } else if (this.#mayMove) this.#leave(notice.state);
    else {
      this.#reportEnd(this.#whyNotMovable);
      this.#session.step({ kind: 'server-lost' });
    }
  }

  serverLost(): void {
    // The other node has counted the end of such a transaction.
    if (this.#isReadingTransaction) return;
    if (this.#wait === 'state' || this.#postponed !== null)
      this.#reportEnd('its former server went away before its turn');
  }

  /** The server was lost during a command. Asks the log what became of it. */
  inquire(): void {
    const session = this.#session;
    const question = session.server()?.question(session.machine.login.connectionId) ?? null;
    session.detach({ isKept: false });
    this.#host.settled();
    const verdict = question === null ? null : this.#host.main.ask('findCommit', question);
    void Promise.resolve(verdict).then((found) =>
      session.step({ kind: 'verdict', verdict: found ?? 'unknown' }),
    );
  }

  /** The view or a permission has changed. */
  reconsider(): void {
    this.#move?.reconsider();
  }

  sweep(nowMs: number): void {
    if (this.#postponed !== null && nowMs >= this.#postponed.untilMs)
      this.#runMove(this.#postponed.from);
    this.#move?.reconsider();
    if (this.#move !== null && this.#isAnnouncementDue()) this.#announce();
    const isOverdue =
      this.#dueMs !== null && nowMs >= Math.max(this.#dueMs, this.#switchoverUntilMs);
    if (isOverdue && this.#wait !== 'last-word') this.#reportEnd('its client has waited too long');
    // A node that is cut off would search its log in vain.
    const isInquiring = this.#session.machine.phase === 'inquiry';
    if (isOverdue || (isInquiring && this.#host.refusalOf('readWrite') !== null)) this.#end();
  }

  /** The session has given up its server, or has ended. */
  release(): void {
    if (this.#move !== null) this.#host.gate.countMove('moving', -1);
    this.#postponed?.from.hangUp();
    this.#postponed = null;
    this.#move?.cancel();
    this.#move = null;
    this.#wait = null;
    this.#dueMs = null;
    this.#switchoverUntilMs = 0;
    this.#forgetMovedId?.();
    this.#forgetMovedId = null;
  }

  #isOnPrimary(): boolean {
    return this.#session.server()?.isLocalPrimary === true;
  }

  get #mayMove(): boolean {
    const isServed = this.#session.server() !== null;
    return isServed && this.#session.machine.isAtMovablePoint && this.obstacle === null;
  }

  /** The node of its replica decides whether this transaction may finish. */
  get #isReadingTransaction(): boolean {
    const isRemote = this.#session.server()?.isLocal === false;
    return this.#isReader && isRemote && this.#session.machine.inTransaction;
  }

  /** Null unless the session is on the local replica, and that is being promoted. */
  #leavesReplica(): 'moves' | 'ends' | null {
    const server = this.#session.server();
    const { stage } = this.#host.readers;
    if (stage === 'none' || server?.isPromoted !== true) return null;
    const { inTransaction, isLoggedIn, phase } = this.#session.machine;
    if (phase === 'quit') return 'ends';
    const isBusy = phase !== 'idle' || inTransaction;
    if (isBusy ? stage === 'ending' : !this.#mayMove) {
      const busyReason = 'its statement or transaction has outlasted the wait of the promotion';
      if (isLoggedIn) this.#reportEnd(isBusy ? busyReason : this.#whyNotMovable);
      return 'ends';
    }
    if (isLoggedIn && this.#isAnnouncementDue()) this.#announce();
    if (!isBusy) {
      this.#leave(server);
      this.#host.settled();
    }
    return 'moves';
  }

  get #whyNotMovable(): string {
    return this.obstacle ?? 'it was in the middle of a command that cannot be sent again';
  }

  /** The deadline of a move is set when its client begins to wait. */
  get #waitedMs(): number | null {
    const { limits, nowMs } = this.#host;
    return this.#dueMs === null ? null : nowMs - (this.#dueMs - limits.failoverWaitMs);
  }

  #isClientWaiting(): boolean {
    const { isClientSilent, phase } = this.#session.machine;
    return !isClientSilent || phase === 'turn';
  }

  /** An announcement is repeated well before it expires. */
  #isAnnouncementDue(): boolean {
    const { limits, nowMs } = this.#host;
    return this.#isForwarded && nowMs - this.#announcedAtMs >= limits.failoverWaitMs / 4;
  }

  #announceSwitchover(): void {
    const isHandingOver = this.#host.isHandingOver && this.#isOnPrimary();
    if (isHandingOver && this.#isAnnouncementDue() && this.#mayMove) this.#announce();
  }

  /** Makes the node that has forwarded the session wait for its state. */
  #announce(): void {
    this.#announcedAtMs = this.#host.nowMs;
    this.#session.frontend.notify({ kind: 'switchover' });
  }

  #beginWait(wait: 'last-word' | 'state' | 'move'): void {
    this.#wait = wait;
    this.#dueMs = wait === 'last-word' ? this.#host.nowMs + finalResponseMs : null;
    this.#hurryIfClientWaits();
  }

  #hurryIfClientWaits(): void {
    if (this.#dueMs !== null || !this.#isClientWaiting()) return;
    const { limits, nowMs } = this.#host;
    this.#dueMs = nowMs + (this.#wait === 'move' ? limits.failoverWaitMs : finalResponseMs);
    if (this.#postponed !== null) this.#runMove(this.#postponed.from);
    this.#move?.reconsider();
    // The client's command stays here. The former primary's node never answers the ping, but it
    // sends the state of a session at once when a command waits.
    const { inTransaction, phase } = this.#session.machine;
    if (phase === 'idle' && !inTransaction) this.#session.server()?.socket.write(ping);
  }

  /** `from` is the local server, or the state that another node has read from its own. */
  #leave(from: Backend | SessionState): void {
    const { client, machine, port } = this.#session;
    const server = this.#session.server();
    this.#session.detach({ isKept: from === server });
    if (machine.phase !== 'idle') this.#session.step({ kind: 'left' });
    const waitedMs = (): number | null => this.#waitedMs;
    this.#move = new SessionMove({ client, machine, port, waitedMs }, this.#host);
    this.#host.gate.countMove('moving');
    this.#beginWait('move');
    const { moving } = this.#host.gate.moves;
    if (from !== server || moving < crowdOfMoves || this.#dueMs !== null) this.#runMove(from);
    else this.#postponed = { from: server, untilMs: this.#host.nowMs + postponedMs + moving };
  }

  #runMove(from: Backend | SessionState): void {
    const move = this.#move;
    this.#postponed = null;
    void move?.run(from).then((result) => {
      if (move === this.#move) this.#moved(result);
      else if (result.kind === 'arrived') result.server.hangUp();
    });
  }

  #moved(result: MoveResult): void {
    const session = this.#session;
    if (result.kind === 'failed') this.#giveUp(result.reason);
    else if (result.kind === 'read') {
      session.frontend.notify({ kind: 'state', state: result.state });
      session.close();
    } else {
      this.#host.gate.countMove('moved');
      this.release();
      session.machine.login.connectionId = result.connectionId;
      session.adopt(result.server, { kind: 'arrived', ...result.arrival });
    }
  }

  #giveUp(reason: string): void {
    this.#reportEnd(reason);
    this.#end();
  }

  #reportEnd(reason: string): void {
    const { frontend, machine } = this.#session;
    this.#host.gate.countMove('ended');
    this.#host.log('session-not-moved', { reason, peer: frontend.peer, user: machine.login.user });
  }

  #end(): void {
    this.#session.step({ kind: 'end', cause: 'moved' });
  }
}
