import { numberText } from '../../base/latency-text.ts';
import { lastRelease, unnamedRelease } from './last-release.ts';
import { type RecoveryEvent, recoveryEvents } from './recovery.ts';
import type { Table } from './report.ts';
import { metric, p50, roundValues, type Statistic, type TurnSample } from './sample.ts';
import { type Spread, spreadOf } from './statistics.ts';

// The tables of `recovery`. All figures of a row come from the same events.

type Samples = readonly TurnSample[];

const ours = 'binraft';
const labels: Readonly<Record<RecoveryEvent, string>> = {
  switchover: 'switchover (`binraft transfer`)',
  restart: 'rolling restart (`binraft restart`)',
  crash: "the leader's node is killed",
};
const columns: readonly (readonly [title: string, statistic: Statistic, perSecond: number])[] = [
  // The distribution of an event has one value: its pause of writes, in milliseconds.
  ['until the first write', p50, 1000],
  ['until 90% of the throughput', metric('recoverySeconds'), 1],
  ['equivalent downtime', metric('lostSeconds'), 1],
];
const headers: readonly string[] = ['event', ...columns.map(([title]) => title)];

/** The medians, with those of the earlier release in parentheses. */
export function recoveryMedians(samples: Samples): Table {
  const rows = recoveryEvents.map((event) => {
    const earlier = secondsOf(samples, lastRelease.name, event);
    const cells = secondsOf(samples, ours, event).map(
      (spread, at) => `${medianText(spread)} (${medianText(earlier[at] ?? null)})`,
    );
    return [labels[event], ...cells];
  });
  return { headers, rows };
}

export function recoveryMediansNote(
  samples: Samples,
  earlierVersion: string = unnamedRelease,
): string {
  const count = roundsOf(samples);
  const source = count === 1 ? 'from one run' : `the median of ${count} runs`;
  return `Each figure is ${source}, with that of ${earlierVersion} in parentheses.`;
}

/** The medians with their ranges. The earlier release has a row below each event. */
export function recoveryRanges(samples: Samples, earlierVersion: string = unnamedRelease): Table {
  const rows = recoveryEvents.flatMap((event) => [
    [labels[event], ...secondsOf(samples, ours, event).map(rangeText)],
    [
      `the same on ${earlierVersion}`,
      ...secondsOf(samples, lastRelease.name, event).map(rangeText),
    ],
  ]);
  return { headers, rows };
}

export function recoveryRangesNote(samples: Samples): string {
  const count = roundsOf(samples);
  return count === 1
    ? 'Each figure is from one run.'
    : `Each figure is the median of ${count} runs, with their range.`;
}

function secondsOf(
  samples: Samples,
  contender: string,
  measure: RecoveryEvent,
): readonly (Spread | null)[] {
  return columns.map(([, statistic, perSecond]) => {
    const rounds = roundValues(samples, { contender, measure, x: 0 }, statistic);
    return spreadOf(rounds.map(({ value }) => value / perSecond));
  });
}

function roundsOf(samples: Samples): number {
  return new Set(samples.map(({ round }) => round)).size;
}

function medianText(spread: Spread | null): string {
  return spread === null ? '-' : `${numberText(spread.median)} s`;
}

function rangeText(spread: Spread | null): string {
  if (spread === null || spread.min === spread.max) return medianText(spread);
  return `${medianText(spread)} (${numberText(spread.min)} to ${numberText(spread.max)})`;
}
