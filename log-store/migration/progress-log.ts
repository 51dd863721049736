import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';

const pauseMsMin = 5000;

export interface MigrationContext {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** `share` is an estimate of how much of this step is done. */
export type OnProgress = (step: 'check' | 'copy' | 'delete', share: number) => void;

/** Logs the progress from time to time. A small log is done before the first line. */
export function progressLog({ clock, logger }: MigrationContext): OnProgress {
  let loggedMs = clock.monotonicMs();
  return (step, share) => {
    if (clock.monotonicMs() - loggedMs < pauseMsMin) return;
    loggedMs = clock.monotonicMs();
    const percent = Math.floor(100 * Math.min(1, Math.max(0, share || 0)));
    logger.info('log-store-migrating', { step, percent });
  };
}
