import type { ListedSession, SessionList } from './proxy-api.ts';

/** The maximum number of listed sessions. Further sessions are only counted. */
export const listedMax = 1000;

/** The oldest first. Idle sessions are left out first, because busy ones can block a switchover. */
export function sessionsToList(sessions: readonly ListedSession[]): readonly ListedSession[] {
  const byAge = (left: ListedSession, right: ListedSession): number => right.ageMs - left.ageMs;
  return sessions
    .toSorted((left, right) => (right.busyMs ?? -1) - (left.busyMs ?? -1) || byAge(left, right))
    .slice(0, listedMax)
    .sort(byAge);
}

interface Question {
  readonly answer: PromiseWithResolvers<SessionList>;
  readonly sessions: ListedSession[];
  readonly pendingWorkers: Set<number>;
  total: number;
}

/** Main thread: collects the sessions of all workers. Concurrent callers share one request. */
export class SessionLists {
  readonly #workers: number;
  readonly #ask: () => void;
  #question: Question | null = null;

  /** `ask` requests the list from every worker. */
  constructor(workers: number, ask: () => void) {
    this.#workers = workers;
    this.#ask = ask;
  }

  read(): Promise<SessionList> {
    if (this.#question === null) {
      const pendingWorkers = new Set(Array(this.#workers).keys());
      const answer = Promise.withResolvers<SessionList>();
      this.#question = { answer, sessions: [], pendingWorkers, total: 0 };
      this.#ask();
    }
    return this.#question.answer.promise;
  }

  receive(worker: number, { sessions, total }: SessionList): void {
    const question = this.#question;
    if (question === null || !question.pendingWorkers.delete(worker)) return;
    question.sessions.push(...sessions);
    question.total += total;
    if (question.pendingWorkers.size === 0) this.end();
  }

  /** Resolves the request with the sessions received so far. */
  end(): void {
    const question = this.#question;
    this.#question = null;
    question?.answer.resolve({
      sessions: sessionsToList(question.sessions),
      total: question.total,
    });
  }
}
