import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { Capability } from '../../mysql-bridge/formats/protocol/constants.ts';
import type { SessionEnvironment } from '../../mysql-bridge/formats/protocol/holdings.ts';
import { messageWithoutValues } from '../../mysql-bridge/formats/sql/without-values.ts';
import { MySqlConnectionError } from '../../mysql-bridge/server/client/errors.ts';
import { restoredBound } from '../core/admission/stale-choice.ts';
import { movedAnswer } from '../core/login/moved-login.ts';
import type { MoveQueue, QueuedMove } from '../core/move/move-queue.ts';
import { lockObstacle, unreported } from '../core/move/obstacles.ts';
import { beginTransaction, readPreviousStatement, readState } from '../core/move/read-state.ts';
import { awaitSeenCommits, readSeenCommits } from '../core/move/seen-commits.ts';
import { finishState, restoreState, type SessionState } from '../core/move/session-state.ts';
import type { SessionMachine } from '../core/session-machine.ts';
import type { SessionArrival } from '../core/session-types.ts';
import type { PortName } from '../options.ts';
import { Backend } from './backend.ts';
import { accessOf, type Binding, forwardedTlsOf, isForwarding } from './binding.ts';
import { movedLogin } from './moved-account.ts';
import { ServerDialogue } from './server-dialogue.ts';
import type { SessionClient } from './session-client.ts';
import type { SessionHost } from './session-host.ts';

/** Idle sessions stay where they are for this long, while the new primary is promoted. */
const idleDelayMs = 300;
/** This many moves take seconds anyway, so idle sessions also wait for the busy ones to arrive. */
export const crowdOfMoves = 100;
const crowdDelayMs = 1500;
/**
 * A waiting client's move queues for this long at most. Moves that take longer are waiting for a
 * distant or slow server, and lose nothing by running together.
 */
export const queueMsMax = 300;
/** A replica that has not greeted after this long is given up if there is another. */
export const greetingMs: number = scaledDeadline(1_000);
const unknownPassword = 'its password has changed or is unknown';

export type MoveResult =
  /** The session is ready on its new server. */
  | {
      readonly kind: 'arrived';
      readonly server: Backend;
      readonly connectionId: number;
      readonly arrival: SessionArrival;
    }
  /** The node that has forwarded the session goes on with this state. */
  | { readonly kind: 'read'; readonly state: SessionState }
  | { readonly kind: 'failed'; readonly reason: string };

export interface MovingSession {
  readonly client: SessionClient;
  /** Its record does not change during the move, and is made only when it is needed. */
  readonly machine: Pick<SessionMachine, 'login' | 'record'>;
  readonly port: PortName;
  /** For how long the client has waited for this move; null if it is idle. */
  readonly waitedMs: () => number | null;
}

/**
 * Takes one session from the former primary to the new one, or from a promoted replica to another.
 * The node of the former server reads the session's state, and the client's own node restores it.
 */
export class SessionMove implements QueuedMove {
  readonly #session: MovingSession;
  readonly #host: SessionHost;
  /** The conversation under way with the former or the new server. */
  #current: { readonly server: Backend; readonly dialogue: ServerDialogue } | null = null;
  readonly #isReader: boolean;
  /** When the latest attempt to enter a server began; null before the first. */
  #enteredAtMs: number | null = null;
  #isCancelled = false;
  #wake: (() => void) | null = null;

  constructor(session: MovingSession, host: SessionHost) {
    this.#session = session;
    this.#host = host;
    this.#isReader = accessOf(session.port) === 'read-only';
  }

  get isUrgent(): boolean {
    return this.#isCancelled || this.#session.waitedMs() !== null;
  }

  get isOverdue(): boolean {
    return this.#isCancelled || (this.#session.waitedMs() ?? 0) >= queueMsMax;
  }

  /** `from` is the connection to the former primary, or the state that its node has read there. */
  async run(from: Backend | SessionState): Promise<MoveResult> {
    try {
      const state = from instanceof Backend ? await this.#leave(from) : from;
      if (typeof state === 'string') return { kind: 'failed', reason: state };
      if (isForwarding(this.#session.port)) return { kind: 'read', state };
      return await this.#inTurn(this.#host.arrivals, () => this.#arrive(state));
    } catch (thrown) {
      return { kind: 'failed', reason: messageWithoutValues(messageOf(thrown)) };
    } finally {
      this.#hangUp();
    }
  }

  /**
   * Called when time has passed, the client has sent bytes, or the view or a permission changed.
   */
  reconsider(): void {
    const host = this.#host;
    if (this.#enteredAtMs !== null && this.#current !== null) {
      const { dialogue, server } = this.#current;
      const isWanted = host.isStillWanted(server.binding, this.#session.port, this.#isReader);
      const isLate = !dialogue.isGreeted && host.nowMs >= this.#enteredAtMs + greetingMs;
      if (server.hasPermission && isWanted && !(isLate && this.#triesNext(server.binding))) return;
      this.#hangUp();
    }
    this.#wake?.();
  }

  cancel(): void {
    this.#isCancelled = true;
    // MySQL counts a login that is broken off as a failed one, which could lock the account.
    if (this.#current?.dialogue.isLoggingIn)
      this.#current.server.socket.setTimeout(this.#host.limits.loginTimeoutMs, () =>
        this.#hangUp(),
      );
    else this.#hangUp();
    this.#wake?.();
  }

  async #inTurn<Result>(queue: MoveQueue, work: () => Promise<Result>): Promise<Result> {
    try {
      await this.#until(() => queue.admits(this));
      return await work();
    } finally {
      queue.remove(this);
    }
  }

  async #leave(server: Backend): Promise<SessionState | string> {
    const dialogue = this.#talkTo(server);
    const leftAtMs = this.#host.nowMs;
    const survey = await this.#host.survey();
    if (survey === null) return unreported;
    const locks = survey.locks.get(this.#session.machine.login.connectionId ?? 0);
    // A session with a lock ends without waiting, because the lock could hold up replication.
    if (locks !== undefined) return lockObstacle(locks);
    const dueMs =
      leftAtMs + (this.#host.gate.moves.moving < crowdOfMoves ? idleDelayMs : crowdDelayMs);
    await this.#until(() => this.isUrgent || this.#host.nowMs >= dueMs);
    const state = await this.#inTurn(this.#host.departures, () =>
      this.#read(dialogue, survey.environment),
    );
    const secret = (await server.socket.login?.secretForMove()) ?? undefined;
    this.#hangUp();
    if (typeof state === 'string') return state;
    return secret === 'no-login' ? unknownPassword : { ...state, secret };
  }

  async #read(
    dialogue: ServerDialogue,
    environment: SessionEnvironment,
  ): Promise<SessionState | string> {
    const { record } = this.#session.machine;
    const previous = await dialogue.run(readPreviousStatement());
    // An error has no status, so it can hide a transaction that a procedure has begun.
    if (dialogue.inTransaction) return 'it has an open transaction';
    await dialogue.run(beginTransaction());
    // Only an OK carries reports, so a query or a failed statement can leave some behind.
    if (dialogue.hasWatchedReport)
      return 'its last statement has set a seed of RAND(), innodb_strict_mode or session tracking';
    const holdings = await this.#host.main.ask('holdings', record.connectionId);
    const state = await dialogue.run(readState({ ...previous, environment, holdings, record }));
    if (typeof state === 'string' || !this.#isReader) return state;
    return { ...state, seenCommits: await dialogue.run(readSeenCommits()) };
  }

  async #arrive(state: SessionState): Promise<MoveResult> {
    while (!this.#isCancelled) {
      const binding = this.#host.bind(this.#session.port);
      const result = binding === null ? null : await this.#tryToEnter(binding, state);
      if (result !== null) return result;
      // A connection that was given up for another target needs no pause.
      const isGivenUp = binding !== null && (this.#current === null || this.#triesNext(binding));
      this.#hangUp();
      if (!isGivenUp) await this.#nextWakeUp();
    }
    return { kind: 'failed', reason: 'no server took it in time' };
  }

  /** The server has not let this session in. Returns whether another replica is tried. */
  #triesNext(binding: Binding): boolean {
    return this.#isReader && this.#host.replicaFailed(binding);
  }

  /** Null if another attempt may succeed. */
  async #tryToEnter(binding: Binding, state: SessionState): Promise<MoveResult | null> {
    this.#enteredAtMs = this.#host.nowMs;
    try {
      return await this.#enter(binding, state);
    } catch (thrown) {
      const isRefused = this.#isReader && this.#current?.dialogue.isGreeted === false;
      if (isRefused || codeOf(thrown) === 'MYSQL_CONNECTION_LOST') return null;
      throw thrown;
    }
  }

  /** Null if the replica lacks what the session has seen. */
  async #enter(binding: Binding, state: SessionState): Promise<MoveResult | null> {
    const { client } = this.#session;
    const { record } = this.#session.machine;
    const login = movedLogin(record, state.secret, this.#host);
    if (login === null) return { kind: 'failed', reason: unknownPassword };
    const server = new Backend({ binding, client }, this.#host);
    const dialogue = this.#talkTo(server);
    const connectionId = await dialogue.logIn({
      ...login,
      choices: record.choices,
      answer: (payload, sequence) => {
        const greetedId = server.isLocal ? null : record.greetedId;
        return movedAnswer({
          payload,
          sequence,
          greetedId,
          tls: forwardedTlsOf(binding, client.tls()),
        });
      },
    });
    if (this.#isCancelled) return { kind: 'failed', reason: 'it has ended' };
    if (state.seenCommits !== undefined) {
      if (!(await dialogue.run(awaitSeenCommits(state.seenCommits)))) return null;
      this.#host.replicaGreeted(binding);
    }
    const reason = await dialogue.run(restoreState(state));
    if (reason !== null) return { kind: 'failed', reason };
    const statementIds: number[] = [];
    for (const packet of record.prepares) statementIds.push(await dialogue.prepare(packet));
    for (const packet of record.commands) await dialogue.repeat(packet);
    await dialogue.run(finishState(state));
    if (dialogue.isBroken)
      throw new MySqlConnectionError('MYSQL_CONNECTION_LOST', 'it was cut off');
    this.#current = null;
    const { backwardPrograms, hadWarnings } = state.previous;
    const staleMs = this.#isReader ? restoredBound(state.statements) : null;
    const arrival = { backwardPrograms, hadWarnings, staleMs, statementIds };
    return { kind: 'arrived', server, connectionId, arrival };
  }

  #talkTo(server: Backend): ServerDialogue {
    const { capabilities } = this.#session.machine.login.facts;
    const dialogue = new ServerDialogue(server, capabilities | Capability.sessionTrack);
    this.#current = { server, dialogue };
    return dialogue;
  }

  #hangUp(): void {
    this.#current?.server.hangUp();
    this.#current?.dialogue.onLost();
    this.#current = null;
  }

  /** The condition is tested now, and at each call of `reconsider` until it holds. */
  #until(condition: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = (): void => {
        if (!condition()) return;
        this.#wake = null;
        resolve();
      };
      this.#wake();
    });
  }

  #nextWakeUp(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}
