import { type HistogramSnapshot, quantileUs } from '../../base/histogram-snapshot.ts';
import { latencyBars, numberText, sessionsText } from '../../base/latency-text.ts';
import { nearestRank } from '../../base/nearest-rank.ts';
import { commitStages, type LatencyReport } from '../../node/cluster/status/latency-report.ts';
import { packageVersion } from '../../node/version.ts';
import { renderLatency } from '../latency/latency-table.ts';
import { renderTable } from '../text/table.ts';
import type { BenchResult, MeasuredLoad } from './run-bench.ts';

// The output of `binraft bench`, as text and as JSON.

const percentiles = [
  { field: 'p50', header: 'p50 ms', share: 0.5 },
  { field: 'p90', header: 'p90 ms', share: 0.9 },
  { field: 'p99', header: 'p99 ms', share: 0.99 },
  { field: 'p999', header: 'p99.9 ms', share: 0.999 },
  { field: 'max', header: 'max ms', share: 1 },
] as const;

export function renderBench(
  result: BenchResult,
  { colours }: { readonly colours: boolean },
): string {
  const { cluster, seconds, loads, notes } = result;
  const headers = ['sessions', 'commits', 'commits/s', ...percentiles.map(({ header }) => header)];
  const rows = loads.map(({ sessions, count, perSecond, latenciesMs }) => [
    String(sessions),
    String(count),
    numberText(perSecond),
    ...percentiles.map(({ share }) => numberText(nearestRank(latenciesMs, share) ?? Number.NaN)),
  ]);
  const bars = latencyBars(loads.map((load) => ({ ...load, name: sessionsText(load.sessions) })));
  const [lightest] = loads;
  const stages = lightest?.stages
    ? [
        `Where the time goes with ${sessionsText(lightest.sessions)}:`,
        renderLatency(lightest.stages, { seconds, colours }),
      ]
    : [];
  return [
    `\nCommit latency of one INSERT, on ${cluster}:`,
    renderTable(headers, rows, { colours }),
    bars.join('\n'),
    ...stages,
    ...notes.map((note) => `Note: ${note}`),
  ].join('\n\n');
}

/** Scripts read this, so fields are only added. */
export function benchJson({ cluster, seconds, loads, notes }: BenchResult): string {
  const report = { version: packageVersion, cluster, seconds, loads: loads.map(loadJson), notes };
  return JSON.stringify(report, null, 2);
}

function loadJson({ sessions, count, perSecond, latenciesMs, stages }: MeasuredLoad): object {
  return {
    sessions,
    commits: count,
    commitsPerSecond: Number(perSecond.toFixed(1)),
    latencyMs: percentilesOf((share) => nearestRank(latenciesMs, share)),
    nodes: (stages?.nodes ?? []).flatMap((member) =>
      member.kind === 'reached' ? [nodeJson(member.report)] : [],
    ),
  };
}

function nodeJson({ node, role, stages, logWrite }: LatencyReport): object {
  const stagesMs = Object.fromEntries(commitStages.map((name) => [name, inMs(stages[name])]));
  return { node, role, stagesMs, logWriteMs: inMs(logWrite) };
}

function inMs(histogram: HistogramSnapshot): object | null {
  if (histogram.count === 0) return null;
  return percentilesOf((share) => (quantileUs(histogram, share) ?? 0) / 1000);
}

function percentilesOf(valueAt: (share: number) => number | null): object {
  return Object.fromEntries(percentiles.map(({ field, share }) => [field, valueAt(share)]));
}
