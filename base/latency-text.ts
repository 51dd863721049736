import type { Distribution } from './distribution.ts';
import { nearestRank } from './nearest-rank.ts';

// The figures and bars that `binraft bench` and the comparisons in bench/ print.

export interface NamedLatencies {
  readonly name: string;
  readonly latenciesMs: Distribution;
}

const barLengthMax = 40;
const quantiles = [
  { name: 'median', share: 0.5, mark: '█' },
  { name: '99th percentile', share: 0.99, mark: '░' },
] as const;

/** Draws a bar for the median and one for the 99th percentile of each row, all on one scale. */
export function latencyBars(rows: readonly NamedLatencies[]): readonly string[] {
  const nameWidth = Math.max(0, ...rows.map(({ name }) => name.length));
  const bars = rows.flatMap((row) =>
    quantiles.flatMap(({ name, share, mark }, position) => {
      const ms = nearestRank(row.latenciesMs, share);
      const label = `${(position === 0 ? row.name : '').padEnd(nameWidth)}  ${name.padEnd(15)}`;
      return ms === null ? [] : [{ label, ms, mark }];
    }),
  );
  const longestMs = Math.max(...bars.map(({ ms }) => ms));
  return bars.map(({ label, ms, mark }) => {
    const bar = mark.repeat(Math.ceil((ms / longestMs) * barLengthMax));
    return `  ${label} ${numberText(ms).padStart(5)} ms  ${bar}`;
  });
}

/** Rounds to about three significant digits. */
export function numberText(value: number): string {
  if (!Number.isFinite(value)) return '-';
  if (Math.abs(value) >= 100) return String(Math.round(value));
  return value.toFixed(Math.abs(value) >= 10 ? 1 : 2);
}

export function sessionsText(count: number): string {
  return count === 1 ? '1 session' : `${count} sessions`;
}
