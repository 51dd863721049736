import { codeOf, messageOf } from '../../base/errors.ts';
import { Capability } from '../../mysql-bridge/formats/protocol/constants.ts';
import type { SessionEnvironment } from '../../mysql-bridge/formats/protocol/holdings.ts';
import { messageWithoutValues } from '../../mysql-bridge/formats/sql/without-values.ts';
import { MySqlConnectionError } from '../../mysql-bridge/replication/client/errors.ts';
import { movedAnswer } from '../core/login/moved-login.ts';
import type { MoveQueue, QueuedMove } from '../core/move/move-queue.ts';
import { lockObstacle, unreported } from '../core/move/obstacles.ts';
import { beginTransaction, readPreviousStatement, readState } from '../core/move/read-state.ts';
import { finishState, restoreState, type SessionState } from '../core/move/session-state.ts';
import type { SessionMachine } from '../core/session-machine.ts';
import type { SessionArrival } from '../core/session-types.ts';
import { Backend } from './backend.ts';
import { type Binding, forwardedTlsOf } from './binding.ts';
import { movedLogin } from './moved-account.ts';
import { ServerDialogue } from './server-dialogue.ts';
import type { SessionClient } from './session-client.ts';
import type { SessionHost } from './session-host.ts';

/** Idle sessions stay where they are for this long, while the new primary is promoted. */
const idleDelayMs = 300;
/** This many moves take seconds anyway, so idle sessions also wait for the busy ones to arrive. */
export const crowdOfMoves = 100;
const crowdDelayMs = 1500;
const unknownPassword = 'its password has changed or is unknown';

export type MoveResult =
  /** The session is ready on the new primary. */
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
  readonly isForwarded: boolean;
  readonly isClientWaiting: () => boolean;
}

/**
 * Takes one session from the former primary to the new one after a switchover. The node of the
 * former primary reads the session's state, and the client's own node restores it.
 */
export class SessionMove implements QueuedMove {
  readonly #session: MovingSession;
  readonly #host: SessionHost;
  /** The conversation under way with the former or the new server. */
  #current: { readonly server: Backend; readonly dialogue: ServerDialogue } | null = null;
  #isEntering = false;
  #isCancelled = false;
  #wake: (() => void) | null = null;

  constructor(session: MovingSession, host: SessionHost) {
    this.#session = session;
    this.#host = host;
  }

  get isUrgent(): boolean {
    return this.#isCancelled || this.#session.isClientWaiting();
  }

  /** `from` is the connection to the former primary, or the state that its node has read there. */
  async run(from: Backend | SessionState): Promise<MoveResult> {
    try {
      const state = from instanceof Backend ? await this.#leave(from) : from;
      if (typeof state === 'string') return { kind: 'failed', reason: state };
      if (this.#session.isForwarded) return { kind: 'read', state };
      if (state.previous === undefined && this.#session.machine.record.mayHaveSetTransaction)
        return { kind: 'failed', reason: 'SET TRANSACTION may still be in effect' };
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
    const server = this.#isEntering ? this.#current?.server : undefined;
    if (server !== undefined) {
      if (server.hasPermission && this.#host.isStillWanted(server.binding, 'readWrite')) return;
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
    const holdings = await this.#host.main.ask('holdings', record.connectionId);
    return await dialogue.run(readState({ ...previous, environment, holdings, record }));
  }

  async #arrive(state: SessionState): Promise<MoveResult> {
    this.#isEntering = true;
    while (!this.#isCancelled) {
      const binding = this.#host.bind('readWrite');
      try {
        if (binding !== null) return await this.#enter(binding, state);
      } catch (thrown) {
        if (codeOf(thrown) !== 'MYSQL_CONNECTION_LOST') throw thrown;
      }
      // A connection that was given up for another target needs no pause.
      const isGivenUp = binding !== null && this.#current === null;
      this.#hangUp();
      if (!isGivenUp) await this.#nextWakeUp();
    }
    return { kind: 'failed', reason: 'no primary took it in time' };
  }

  async #enter(binding: Binding, state: SessionState): Promise<MoveResult> {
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
        if (!server.isLocal && !server.isFramed)
          throw new MySqlConnectionError('MYSQL_AUTH_UNSUPPORTED', 'the new primary is too old');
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
    const reason = await dialogue.run(restoreState(state));
    if (reason !== null) return { kind: 'failed', reason };
    const statementIds: number[] = [];
    for (const packet of record.prepares) statementIds.push(await dialogue.prepare(packet));
    for (const packet of record.commands) await dialogue.repeat(packet);
    await dialogue.run(finishState(state));
    if (dialogue.isBroken)
      throw new MySqlConnectionError('MYSQL_CONNECTION_LOST', 'it was cut off');
    this.#current = null;
    const backwardPrograms = state.previous?.backwardPrograms ?? ['found_rows'];
    const arrival = { backwardPrograms, hadWarnings: state.previous?.hadWarnings, statementIds };
    return { kind: 'arrived', server, connectionId, arrival };
  }

  #talkTo(server: Backend): ServerDialogue {
    const { capabilities } = this.#session.machine.login.facts;
    const dialogue = new ServerDialogue(server, capabilities | Capability.sessionTrack);
    this.#current = { server, dialogue };
    return dialogue;
  }

  #hangUp(): void {
    this.#current?.server.release({ connectionId: null, hasQuit: false });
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
