import { IdlePeriod } from '../core/idle-period.ts';

/** A switchover is announced to few idle sessions at a time, so that busy ones are not delayed. */
const announcedPerPollMax = 50;

/** The parts of a session that `IdleWatch` uses. */
export interface WatchedSession {
  readonly isBusyOnPrimary: boolean;
  readonly isLoggingInOnPrimary: boolean;
  readonly leaderChange: {
    part(poll: 'first' | 'next'): void;
    announceEarly(): void;
  };
}

/**
 * Polls the sessions of a worker every millisecond while a switchover waits for an idle period.
 * Only the first poll visits all sessions, because thousands may be idle.
 */
export class IdleWatch {
  readonly #sessions: ReadonlySet<WatchedSession>;
  readonly #nowMs: () => number;
  readonly #idlePeriod = new IdlePeriod();
  /** The sessions that have been active since the first poll; null before it. */
  #active: Set<WatchedSession> | null = null;
  #unannounced: WatchedSession[] = [];

  constructor(sessions: ReadonlySet<WatchedSession>, nowMs: () => number) {
    this.#sessions = sessions;
    this.#nowMs = nowMs;
  }

  commandBegun(session: WatchedSession): void {
    this.#active?.add(session);
  }

  /** `commandsTotal` counts all commands begun. Returns true once, when an idle period is found. */
  poll(commandsTotal: number): boolean {
    const poll = this.#idlePeriod.begin(this.#nowMs());
    if (poll === null) return false;
    if (poll === 'first') this.#unannounced = [...this.#sessions];
    this.#active ??= new Set(this.#unannounced.filter(isAtWork));
    for (const { leaderChange } of poll === 'first' ? this.#unannounced : this.#active)
      leaderChange.part(poll);
    for (const { leaderChange } of this.#unannounced.splice(-announcedPerPollMax))
      leaderChange.announceEarly();
    this.#idlePeriod.end(this.#nowMs());
    return this.#idlePeriod.poll(commandsTotal, this.#active.values().some(isAtWork));
  }
}

function isAtWork(session: WatchedSession): boolean {
  return session.isBusyOnPrimary || session.isLoggingInOnPrimary;
}
