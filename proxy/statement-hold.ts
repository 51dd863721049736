import { after, type Clock } from '../base/clock.ts';
import { scaledDeadline } from '../base/deadline.ts';
import { idlePollMs } from './core/idle-period.ts';
import type { BlockingSession, HoldOutcome } from './proxy-api.ts';
import type { SharedGate } from './shared-gate.ts';
import type { ToWorker } from './worker/worker-messages.ts';

/**
 * A hold that the node fails to end expires after this time, so that clients do not wait forever.
 */
const expiryMs = scaledDeadline(10_000);
/**
 * Running application requests get this long to finish before their statements are held too. Most
 * web pages need less. It is kept short, because new sessions wait meanwhile.
 */
const newcomersMs = 300;

interface Hold {
  readonly outcome: PromiseWithResolvers<HoldOutcome>;
  readonly busyWorkers: Set<number>;
  readonly pendingWorkers: Set<number>;
  readonly blocking: BlockingSession[];
  readonly activeWorkers: Set<number>;
  readonly stopPolling: () => void;
  /** The workers have been notified that the deadline passed, and would not move their sessions. */
  isPastDeadline: boolean;
  /** The timer runs first for the deadline, and then until the hold expires. */
  stopTimer: () => void;
}

export interface StatementHoldOptions {
  readonly gate: SharedGate;
  readonly clock: Clock;
  readonly workers: number;
  readonly postAll: (message: ToWorker) => void;
}

/**
 * Main thread: during a switchover, first holds new sessions and the health checks of pools
 * ("newcomers"), then all new statements, and reports when nothing runs any more.
 */
export class StatementHold {
  readonly #options: StatementHoldOptions;
  #hold: Hold | null = null;

  constructor(options: StatementHoldOptions) {
    this.#options = options;
  }

  get isOn(): boolean {
    return this.#hold !== null;
  }

  /** A hold that is still on is given up first. */
  begin(deadlineMs: number): Promise<HoldOutcome> {
    this.end({ isHandedOver: false });
    const { clock, gate, postAll } = this.#options;
    const workers = [...Array(this.#options.workers).keys()];
    const stopPolls = clock.every(idlePollMs, () => postAll({ kind: 'poll-idle' }));
    const stopWaiting = after(clock, Math.min(newcomersMs, deadlineMs / 2), () =>
      this.#holdStatements(hold),
    );
    const hold: Hold = {
      outcome: Promise.withResolvers<HoldOutcome>(),
      busyWorkers: new Set(workers),
      pendingWorkers: new Set(workers),
      blocking: [],
      isPastDeadline: false,
      activeWorkers: new Set(workers),
      stopPolling: () => {
        stopPolls();
        stopWaiting();
      },
      stopTimer: after(clock, deadlineMs, () => this.#askForBlocking()),
    };
    this.#hold = hold;
    gate.setHold('newcomers');
    return hold.outcome.promise;
  }

  idlePeriod(worker: number): void {
    const hold = this.#hold;
    if (hold === null || !hold.activeWorkers.delete(worker)) return;
    if (hold.activeWorkers.size === 0) this.#holdStatements(hold);
  }

  quiet(worker: number): void {
    const hold = this.#hold;
    if (hold === null || hold.isPastDeadline) return;
    hold.busyWorkers.delete(worker);
    if (hold.busyWorkers.size > 0) return;
    hold.outcome.resolve({ kind: 'quiet' });
    this.#expireLater(hold);
  }

  blocking(worker: number, sessions: readonly BlockingSession[]): void {
    const hold = this.#hold;
    if (hold === null || !hold.pendingWorkers.delete(worker)) return;
    hold.blocking.push(...sessions);
    if (hold.pendingWorkers.size === 0) {
      hold.outcome.resolve({ kind: 'blocked', sessions: hold.blocking });
    }
  }

  /** Does nothing if no hold is active. */
  end(options: { readonly isHandedOver: boolean }): void {
    const hold = this.#hold;
    if (hold === null) return;
    this.#hold = null;
    hold.stopPolling();
    hold.stopTimer();
    this.#options.gate.setHold('nothing');
    this.#options.postAll({ kind: 'hold-ended', isHandedOver: options.isHandedOver });
    hold.outcome.resolve({ kind: 'blocked', sessions: hold.blocking });
  }

  #holdStatements(hold: Hold): void {
    hold.stopPolling();
    this.#options.gate.setHold('statements');
    this.#options.postAll({ kind: 'hold' });
  }

  #askForBlocking(): void {
    this.#options.postAll({ kind: 'report-blocking' });
    if (this.#hold === null) return;
    this.#hold.isPastDeadline = true;
    this.#expireLater(this.#hold);
  }

  #expireLater(hold: Hold): void {
    hold.stopTimer();
    hold.stopTimer = after(this.#options.clock, expiryMs, () => {
      if (this.#hold === hold) this.end({ isHandedOver: false });
    });
  }
}
