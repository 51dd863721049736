import { distributionOf } from '../../../base/distribution.ts';
import { nearestRank } from '../../../base/nearest-rank.ts';
import { allChecksHeld, type Check } from '../checks/check.ts';
import type { CheckedRun } from '../checks/check-run.ts';
import type { Failover } from '../checks/failovers.ts';

interface Gaps {
  readonly median: number | null;
  readonly p99: number | null;
  readonly max: number | null;
}

/** A run in numbers. */
export interface RunSummary {
  /** Whether every check held. */
  readonly isSound: boolean;
  readonly seconds: number;
  readonly operations: { readonly ok: number; readonly failed: number; readonly unknown: number };
  readonly faultsByKind: Readonly<Record<string, number>>;
  readonly failovers: number;
  readonly writeGapMs: Gaps;
  /** The failovers during which a majority was running and connected. */
  readonly failoversOfMajority: number;
  readonly writeGapOfMajorityMs: Gaps;
  readonly anomalies: number;
}

export function summaryOf(run: CheckedRun): RunSummary {
  const count = (outcome: 'ok' | 'fail' | 'info'): number =>
    run.operations.reduce((sum, operation) => sum + Number(operation.outcome === outcome), 0);
  const ofMajority = run.failovers.filter(({ isMajorityWhole }) => isMajorityWhole);
  const faults = Map.groupBy(run.faults, ({ name }) => name);
  return {
    isSound: allChecksHeld(run.checks),
    seconds: run.stoppedMs / 1000,
    operations: { ok: count('ok'), failed: count('fail'), unknown: count('info') },
    faultsByKind: Object.fromEntries([...faults].sort().map(([name, all]) => [name, all.length])),
    failovers: run.failovers.length,
    writeGapMs: gapsOf(run.failovers),
    failoversOfMajority: ofMajority.length,
    writeGapOfMajorityMs: gapsOf(ofMajority),
    anomalies: run.checks.reduce((sum, { anomalies }) => sum + anomalies.length, 0),
  };
}

function gapsOf(failovers: readonly Failover[]): Gaps {
  const gaps = distributionOf(failovers.map(({ writeGapMs }) => writeGapMs));
  return {
    median: nearestRank(gaps, 0.5),
    p99: nearestRank(gaps, 0.99),
    max: nearestRank(gaps, 1),
  };
}

/** `median 311 ms, p99 17 s, max 33 s`. */
export function gapsText({ median, p99, max }: Gaps): string {
  return `median ${durationText(median)}, p99 ${durationText(p99)}, max ${durationText(max)}`;
}

/** How a check ended, in a word. */
export function outcomeWord({ outcome }: Check): string {
  return outcome === 'held' ? 'ok' : outcome === 'violated' ? 'VIOLATED' : 'undecided';
}

/** `250 ms`, `1.4 s`. */
export function durationText(ms: number | null): string {
  if (ms === null) return '–';
  return ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(ms < 10_000 ? 1 : 0)} s`;
}

/** `0:05`, `1:02:03`. */
export function clockText(ms: number): string {
  const total = Math.round(ms / 1000);
  const two = (value: number): string => String(value).padStart(2, '0');
  const [hours, minutes, seconds] = [
    Math.floor(total / 3600),
    Math.floor(total / 60) % 60,
    total % 60,
  ];
  return hours > 0 ? `${hours}:${two(minutes)}:${two(seconds)}` : `${minutes}:${two(seconds)}`;
}

export function countText(count: number): string {
  return count.toLocaleString('en');
}
