import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { type CheckReporting, RepeatedCheck } from '../../base/failing-checks.ts';
import type { Logger } from '../../base/logger.ts';
import { poll } from '../../base/poll.ts';
import type { DiskStatus } from '../../cluster/status/node-status.ts';
import { DiskForecast } from './disk-forecast.ts';

const periodMs = 60_000;

export interface DiskUse {
  readonly freeBytes: number;
  readonly logBytes: number;
  /** Tables, binlogs and whatever else MySQL keeps. */
  readonly mysqlBytes: number;
  readonly snapshotBytes: number;
  readonly replacedRowsBytes: number;
}

interface DiskSpaceWatchOptions extends CheckReporting {
  /** Measures the disk. Undefined in the simulation. */
  readonly read: (() => Promise<DiskUse>) | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Measures how much disk space this node uses, and predicts when the disk will be full. */
export class DiskSpaceWatch {
  readonly #check: RepeatedCheck;
  readonly #options: DiskSpaceWatchOptions;
  readonly #forecast = new DiskForecast();
  readonly #stop: () => void;
  #status: DiskStatus | null = null;

  constructor(options: DiskSpaceWatchOptions) {
    this.#options = options;
    this.#check = new RepeatedCheck('the measurement of disk space', periodMs, options);
    const { clock, read } = options;
    this.#stop =
      read === undefined
        ? () => undefined
        : poll(clock, { everyMs: periodMs, startsNow: true }, () => this.#measure(read));
  }

  /** Null before the first measurement. */
  get status(): DiskStatus | null {
    return this.#status;
  }

  close(): void {
    this.#stop();
  }

  async #measure(read: () => Promise<DiskUse>): Promise<void> {
    const { clock, logger } = this.#options;
    try {
      const use = await this.#check.run(read);
      const sample = { ...use, atMs: clock.monotonicMs() };
      this.#forecast.record(sample);
      const fullInMs = this.#forecast.fullInMs(sample);
      const fullInHours = fullInMs === null ? null : Math.round(fullInMs / 3_600_000);
      this.#status = { ...use, fullInHours };
    } catch (thrown) {
      logger.debug('disk-not-read', { reason: messageOf(thrown) });
    }
  }
}
