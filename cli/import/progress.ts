import type { Clock } from '../../base/clock.ts';
import { spanText } from '../../base/span-text.ts';
import type { Terminal } from '../text/terminal.ts';

export interface ImportSize {
  readonly label: string;
  readonly unit: 'rows' | 'bytes';
  readonly total: number;
}

type Counts = Readonly<Record<ImportSize['unit'], number>>;
export type ProgressListener = (counts: Counts) => void;

const redrawMs = 200;
/** The total may be an underestimate, so the bar is never shown full. */
const shareMax = 0.99;

/** Draws the share done, the speed and the remaining time, at most five times a second. */
export function importProgress(
  terminal: Terminal,
  clock: Clock,
  { label, unit, total }: ImportSize,
): ProgressListener {
  const began = clock.monotonicMs();
  let drawn = began;
  return (counts) => {
    const now = clock.monotonicMs();
    if (now - drawn < redrawMs) return;
    drawn = now;
    const share = Math.min(shareMax, counts[unit] / Math.max(1, total));
    terminal.progress(label, share, progressDetail(counts, now - began, share));
  };
}

export function progressDetail({ rows, bytes }: Counts, ms: number, share: number): string {
  const rate = `${(bytes / 1e6 / (ms / 1000)).toFixed(1)} MB/s`;
  const left = share === 0 ? '' : `, ${spanText(ms / share - ms)} left`;
  const count = rows === 0 ? '' : `  ${rows.toLocaleString('en')} rows`;
  return `${count}  ${(bytes / 1e6).toFixed(0)} MB  ${rate}${left}`;
}
