import type { Clock } from '../../../base/clock.ts';
import { type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import type { ServerDiskFault } from '../../server/mysql-server.ts';
import { askUnpaused } from './ask-unpaused.ts';

/**
 * Polls whether the server's disk accepts writes. It is a task of its own, because the monitor must
 * keep running while the disk hangs.
 */
export class DiskWatch {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #onFault: (fault: ServerDiskFault | null) => void;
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

  /** Skips polls while `isWanted` returns false. */
  start(options: {
    readonly isWanted: () => boolean;
    readonly ask: (timeoutMs: number) => Promise<ServerDiskFault | null>;
  }): ScheduledTask {
    const clock = this.#clock;
    const run = async (): Promise<void> => {
      if (!options.isWanted()) return;
      this.#askedMs = clock.monotonicMs();
      const fault = await askUnpaused({
        clock,
        timeoutMs: this.#timeoutMs,
        ask: options.ask,
        isGood: (answer) => answer === null,
      });
      this.#askedMs = null;
      if (options.isWanted()) this.#onFault(fault);
    };
    return schedule({ clock }, 'diskProbe', { run, startsNow: true });
  }
}
