import type { BlockingSession, SessionList } from '../proxy-api.ts';
import { sessionsToList } from '../session-lists.ts';
import type { Session } from './session.ts';

/** The maximum number of sessions that a worker reports as blocking a switchover. */
const blockingMax = 20;

/** Describes a worker's sessions for operators. */
export class SessionListing {
  readonly #sinceMs = new WeakMap<Session, number>();

  began(session: Session, nowMs: number): void {
    this.#sinceMs.set(session, nowMs);
  }

  list(all: Iterable<Session>, nowMs: number): SessionList {
    const sessions = [...all].flatMap((session) => {
      const { listed } = session;
      const sinceMs = this.#sinceMs.get(session) ?? nowMs;
      return listed === null ? [] : [{ ...listed, ageMs: Math.round(nowMs - sinceMs) }];
    });
    return { sessions: sessionsToList(sessions), total: sessions.length };
  }
}

export function blockingSessions(all: Iterable<Session>): readonly BlockingSession[] {
  const busy = [...all].filter((session) => session.isBusyOnPrimary);
  return busy.slice(0, blockingMax).map((session) => session.describe());
}
