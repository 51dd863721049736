import type { Clock } from '../../../base/clock.ts';
import { pollUntilAborted } from '../../../base/poll.ts';
import type { ServerDiskFault } from '../server/mysql-server.ts';
import { askUnpaused } from './ask-unpaused.ts';

const pollMs = 1000;

/**
 * Polls whether the server's disk accepts writes. It has its own loop, because the monitor must
 * keep running while the disk hangs.
 */
export class DiskWatch {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #onFault: (fault: ServerDiskFault | null) => void;
  readonly #stop = new AbortController();
  #askedMs: number | null = null;

  /** `onFault` receives the result of each poll, which is null if the disk is healthy. */
  constructor(options: {
    readonly clock: Clock;
    readonly timeoutMs: number;
    readonly onFault: (fault: ServerDiskFault | null) => void;
  }) {
    this.#clock = options.clock;
    this.#timeoutMs = options.timeoutMs;
    this.#onFault = options.onFault;
  }

  /** For how long the current probe has been waiting; 0 between probes. */
  get waitingMs(): number {
    return this.#askedMs === null ? 0 : this.#clock.monotonicMs() - this.#askedMs;
  }

  /** Runs until stopped, and skips polls while `isWanted` returns false. */
  async run(options: {
    readonly isWanted: () => boolean;
    readonly ask: (timeoutMs: number) => Promise<ServerDiskFault | null>;
  }): Promise<void> {
    const { signal } = this.#stop;
    await pollUntilAborted(this.#clock, { pauseMs: pollMs, signal }, async () => {
      if (options.isWanted()) {
        this.#askedMs = this.#clock.monotonicMs();
        const fault = await askUnpaused({
          clock: this.#clock,
          timeoutMs: this.#timeoutMs,
          ask: options.ask,
          isGood: (answer) => answer === null,
        });
        this.#askedMs = null;
        if (!signal.aborted && options.isWanted()) this.#onFault(fault);
      }
    });
  }

  stop(): void {
    this.#stop.abort();
  }
}
