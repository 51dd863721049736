import { sessionsText } from '../../base/latency-text.ts';
import type { Bar } from '../core/bars.ts';
import { lastRelease } from '../core/last-release.ts';
import { loginClients } from '../core/login-plan.ts';
import { idleMeasure, type Metric, metric, metricFormats } from '../core/sample.ts';
import { inSlices, type Load, measureOf } from '../slices/loads.ts';
import { startLastRelease, startThreeNodes } from '../systems/binraft.ts';
import type { StartSystem } from '../systems/system.ts';
import type { Comparison, ComparisonOptions, Contender } from './comparison.ts';

const ours = 'binraft';
const twin = 'same-build';
/** A loss of 5% shows only in this many times as many slices as other comparisons have. */
const lengthFactor = 4;
const transactions: Load = { test: 'oltp_read_write', threads: 16 };
const login: Load = { test: 'login', threads: loginClients };
/** The reads come last, so that MySQL has written its pages when the idle time is measured. */
const loads: readonly Load[] = [
  login,
  { ...login, isForwarded: true },
  transactions,
  { ...transactions, isolation: 'READ COMMITTED' },
  { ...transactions, link: 'tls' },
  { test: 'oltp_insert', threads: 16 },
  { test: 'oltp_insert', threads: 1 },
  { test: 'oltp_point_select', threads: 16 },
  { test: 'oltp_point_select', threads: 16, isForwarded: true },
  { test: 'oltp_point_select', threads: 1 },
];

/** Compares this checkout with the last release, and fails if it is surely worse. */
export function releaseComparison({
  rounds,
  seconds,
  warmUpSeconds,
}: ComparisonOptions): Comparison {
  const plan = { loads, seconds: lengthFactor * seconds, warmUpSeconds: 2 * warmUpSeconds };
  const contender = (name: string, title: string, start: StartSystem): Contender => ({
    name,
    title,
    isOurs: name === ours,
    isOnRequest: name === twin,
    ...inSlices({ ...plan, start, measuresIdle: true }, rounds),
  });
  return {
    name: 'release',
    title: 'this checkout beside the last release',
    tools: ['sysbench'],
    contenders: [
      contender(ours, 'this checkout, 3 nodes', startThreeNodes),
      contender(lastRelease.name, `binraft ${lastRelease.version}`, startLastRelease),
      contender(twin, 'a second cluster of this checkout, which shows the noise', (turn) =>
        startThreeNodes(turn),
      ),
    ],
    bars: [lastRelease.name, twin].flatMap((peer) => [
      ...loads.flatMap((load) => [
        bar(peer, load, 'throughput', { kind: 'at least', value: 0.95 }),
        // MySQL's time for a login includes the node's queries, so saving one raises the overhead.
        ...(load.test === 'login'
          ? []
          : [bar(peer, load, 'overhead', { kind: 'at most', value: 1.05 })]),
        bar(peer, load, 'cpuMicroseconds', { kind: 'at most', value: 1.05 }),
      ]),
      bar(peer, transactions, 'memoryMiB', { kind: 'at most', value: 1.2 }),
      bar(peer, null, 'cpuPercent', { kind: 'at most', value: 1.1 }),
    ]),
    hasBindingBars: true,
    charts: [],
    table: { x: 'threads', distribution: 'latency', ratioOf: metric('throughput') },
  };
}

/** A null load is the idle cluster. */
function bar(peer: string, load: Load | null, name: Metric, limit: Bar['limit']): Bar {
  const series =
    load === null ? { measure: idleMeasure, x: 0 } : { measure: measureOf(load), x: load.threads };
  return {
    title: `${series.measure}, ${sessionsText(series.x)}: ${metricFormats[name].title}, to ${peer}`,
    subject: {
      kind: 'ratio',
      statistic: metric(name),
      ours: { ...series, contender: ours },
      theirs: { ...series, contender: peer },
    },
    limit,
    unit: '',
  };
}
