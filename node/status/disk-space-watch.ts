import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { CheckReporting } from '../../base/failing-checks.ts';
import type { Logger } from '../../base/logger.ts';
import { type ScheduledTask, schedule } from '../../base/scheduler.ts';
import type { DiskStatus } from '../cluster/status/node-status.ts';
import { DiskForecast } from './disk-forecast.ts';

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
  readonly #forecast = new DiskForecast();
  readonly #task: ScheduledTask | undefined;
  #status: DiskStatus | null = null;

  constructor(options: DiskSpaceWatchOptions) {
    const { clock, logger, read } = options;
    this.#task =
      read &&
      schedule(options, 'diskUse', {
        run: async () => this.#take(await read(), clock.monotonicMs()),
        startsNow: true,
        onFailure: (thrown) => logger.debug('disk-not-read', { reason: messageOf(thrown) }),
      });
  }

  /** Null before the first measurement. */
  get status(): DiskStatus | null {
    return this.#status;
  }

  close(): void {
    void this.#task?.stop();
  }

  #take(use: DiskUse, atMs: number): void {
    const sample = { ...use, atMs };
    this.#forecast.record(sample);
    const fullInMs = this.#forecast.fullInMs(sample);
    const fullInHours = fullInMs === null ? null : Math.round(fullInMs / 3_600_000);
    this.#status = { ...use, fullInHours };
  }
}
