import { kill } from './processes.ts';

/** Lets processes run for only a part of the time, as on hosts that are too weak. */
export class SlowedProcesses implements Disposable {
  readonly #pids: readonly number[];
  #timer: NodeJS.Timeout | undefined;

  /** A mysqld that is paused for longer than `mysql.probeTimeoutMs` is killed by its node. */
  constructor(
    pids: readonly number[],
    { runMs, pauseMs }: { readonly runMs: number; readonly pauseMs: number },
  ) {
    this.#pids = pids;
    const pause = (): void => {
      this.#signal('SIGSTOP');
      this.#timer = setTimeout(run, pauseMs);
    };
    const run = (): void => {
      this.#signal('SIGCONT');
      this.#timer = setTimeout(pause, runMs);
    };
    pause();
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    this.#signal('SIGCONT');
  }

  #signal(signal: NodeJS.Signals): void {
    for (const pid of this.#pids) kill(pid, signal);
  }
}
