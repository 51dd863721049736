import type { LockWait } from '../mysql-bridge/formats/protocol/holdings.ts';
import { sessionsWaitedFor, type UnheardSessions } from './core/lost-sessions.ts';

/** Main thread: tells each worker which of its lost sessions hold others up. */
export class LockWaiters {
  readonly #read: (blockers: readonly number[]) => Promise<readonly LockWait[]>;
  /** By worker. A waiter of the same lost node does not justify ending another worker's session. */
  readonly #silent = new Map<number, readonly number[]>();
  /** The query under way, which serves all workers. */
  #answer: Promise<ReadonlySet<number>> | null = null;

  /** `read` must not reject. */
  constructor(read: (blockers: readonly number[]) => Promise<readonly LockWait[]>) {
    this.#read = read;
  }

  async waitedFor(worker: number, { lost, silent }: UnheardSessions): Promise<readonly number[]> {
    this.#silent.set(worker, silent);
    if (lost.length === 0) return [];
    this.#answer ??= this.#ask();
    const found = await this.#answer;
    return lost.filter((id) => found.has(id));
  }

  async #ask(): Promise<ReadonlySet<number>> {
    const silent = [...this.#silent.values()].flat();
    const waits = await this.#read(silent);
    this.#answer = null;
    return sessionsWaitedFor(waits, new Set(silent));
  }
}
