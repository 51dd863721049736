import { after, type Clock } from '../base/clock.ts';
import { scaledDeadline } from '../base/deadline.ts';
import type { ToWorker } from './worker/worker-messages.ts';

/** A promotion waits this long for the statements and transactions of read-only sessions. */
const graceMs = scaledDeadline(100);

export interface ReaderExitOptions {
  readonly clock: Clock;
  readonly workers: number;
  readonly postAll: (message: ToWorker) => void;
}

interface Exit {
  readonly done: PromiseWithResolvers<void>;
  readonly workers: Set<number>;
  readonly stopTimer: () => void;
}

/** Main thread: waits until no command of a read-only session can reach the local server. */
export class ReaderExit {
  readonly #options: ReaderExitOptions;
  #exit: Exit | null = null;

  constructor(options: ReaderExitOptions) {
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#exit !== null;
  }

  /** Sessions move as soon as they are idle. Those that are still busy after `graceMs` end. */
  run(): Promise<void> {
    const { clock, postAll, workers } = this.#options;
    if (this.#exit === null) {
      this.#exit = {
        done: Promise.withResolvers<void>(),
        workers: new Set(Array(workers).keys()),
        stopTimer: after(clock, graceMs, () => postAll({ kind: 'end-read-only' })),
      };
      postAll({ kind: 'move-read-only' });
    }
    return this.#exit.done.promise;
  }

  receive(worker: number): void {
    this.#exit?.workers.delete(worker);
    if (this.#exit?.workers.size === 0) this.end();
  }

  end(): void {
    this.#exit?.stopTimer();
    this.#exit?.done.resolve();
    this.#exit = null;
  }
}
