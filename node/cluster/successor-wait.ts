import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import type { Logger } from '../../base/logger.ts';
import type { PendingStop } from './status/node-status.ts';
import { pendingStopText } from './status/notices.ts';
import type { AwaitedSuccessor } from './status/successor.ts';

export interface SuccessorWaitOptions {
  /** `drain.successorWaitMs`. */
  readonly waitMsMax: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Who waits for a stop. */
export interface StopObserver {
  /** Ends the wait. */
  readonly signal: AbortSignal;
  readonly onProgress: (text: string) => void;
}

const pollMs = 250;
const reportEveryMs = 10_000;
/**
 * Under a heavy load, replicas may stay a few seconds behind for ever. One that has been this close
 * for `closeForMsMax` is as ready as it will get.
 */
const closeMsMax = scaledDeadline(10_000);
const closeForMsMax = scaledDeadline(15_000);

/** Postpones the planned stop of a primary until a replica can take over. It serves meanwhile. */
export class SuccessorWait {
  readonly #options: SuccessorWaitOptions;
  #status: PendingStop | null = null;

  constructor(options: SuccessorWaitOptions) {
    this.#options = options;
  }

  /** Null unless a stop is waiting. */
  get status(): PendingStop | null {
    return this.#status;
  }

  /** `awaited` returns null when there is nothing to wait for. */
  async run(
    awaited: () => Promise<AwaitedSuccessor | null>,
    { signal, onProgress }: StopObserver,
  ): Promise<void> {
    const { waitMsMax, clock, logger } = this.#options;
    const begunMs = clock.monotonicMs();
    let farMs = begunMs;
    let reportMs = begunMs;
    try {
      while (!signal.aborted && waitMsMax > 0) {
        const successor = await awaited();
        const nowMs = clock.monotonicMs();
        if (successor === null) return;
        if (successor.takeOverMs > closeMsMax) farMs = nowMs;
        if (nowMs - farMs >= closeForMsMax) return;
        const leftMs = begunMs + waitMsMax - nowMs;
        this.#status = { reason: successor.reason, secondsLeft: Math.ceil(leftMs / 1000) };
        if (leftMs <= 0) {
          logger.warn('stop-without-successor', { reason: successor.reason });
          return;
        }
        if (nowMs >= reportMs) {
          reportMs = nowMs + reportEveryMs;
          logger.info('stop-waits', { ...this.#status });
          onProgress(pendingStopText(this.#status));
        }
        await clock.delay(pollMs, { signal }).catch(() => undefined);
      }
    } finally {
      this.#status = null;
    }
  }
}
