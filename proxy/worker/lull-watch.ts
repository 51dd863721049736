import { Lull } from '../core/lull.ts';

/** A switchover is announced to few idle sessions at a time, so that busy ones are not delayed. */
const announcedPerLookMax = 50;

/** What `LullWatch` needs of a session. */
export interface WatchedSession {
  readonly isBusyOnPrimary: boolean;
  readonly isLoggingInOnPrimary: boolean;
  readonly leaderChange: {
    part(look: 'first' | 'next'): void;
    announceEarly(): void;
  };
}

/**
 * Looks at the sessions of a worker every millisecond while a switchover waits for them to rest.
 * Only the first look visits all of them, because thousands may be idle.
 */
export class LullWatch {
  readonly #sessions: ReadonlySet<WatchedSession>;
  readonly #nowMs: () => number;
  readonly #lull = new Lull();
  /** The sessions that have been at work since the first look; null before it. */
  #active: Set<WatchedSession> | null = null;
  #unannounced: WatchedSession[] = [];

  constructor(sessions: ReadonlySet<WatchedSession>, nowMs: () => number) {
    this.#sessions = sessions;
    this.#nowMs = nowMs;
  }

  commandBegun(session: WatchedSession): void {
    this.#active?.add(session);
  }

  /** `commandsEver` counts the commands that have begun. True once, when the lull is there. */
  look(commandsEver: number): boolean {
    const look = this.#lull.begin(this.#nowMs());
    if (look === null) return false;
    if (look === 'first') this.#unannounced = [...this.#sessions];
    this.#active ??= new Set(this.#unannounced.filter(isAtWork));
    for (const { leaderChange } of look === 'first' ? this.#unannounced : this.#active)
      leaderChange.part(look);
    for (const { leaderChange } of this.#unannounced.splice(-announcedPerLookMax))
      leaderChange.announceEarly();
    this.#lull.end(this.#nowMs());
    return this.#lull.look(commandsEver, this.#active.values().some(isAtWork));
  }
}

function isAtWork(session: WatchedSession): boolean {
  return session.isBusyOnPrimary || session.isLoggingInOnPrimary;
}
