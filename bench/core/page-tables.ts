import { numberText, sessionsText } from '../../base/latency-text.ts';
import { nearestRank } from '../../base/nearest-rank.ts';
import { bulkMeasures } from './bulk-measures.ts';
import { changesMeasures } from './changes-measures.ts';
import { actionCosts, terabyteCosts } from './data-growth-tables.ts';
import { flowContenders, flowMeasure } from './flow-plan.ts';
import { lastRelease, unnamedRelease } from './last-release.ts';
import { loginClients } from './login-plan.ts';
import { loginCores, loginRates, loginTimes } from './login-tables.ts';
import { cutoverMeasure, cutoverSizes, followMeasures } from './move-measures.ts';
import { sectionOf } from './page-section.ts';
import {
  far,
  loopback,
  measureUnder,
  near,
  type Profile,
  profileText,
  slowProfiles,
} from './profiles.ts';
import {
  recoveryMedians,
  recoveryMediansNote,
  recoveryRanges,
  recoveryRangesNote,
} from './recovery-tables.ts';
import type { Table } from './report.ts';
import {
  idleMeasure,
  type Metric,
  pooledDistribution,
  type Series,
  samplesOf,
  type TurnSample,
} from './sample.ts';
import { medianText, quantileText, ratioText } from './table-cells.ts';

// The tables of the pages with results. They use the manual's words, and show no targets.

type Samples = readonly TurnSample[];
/** The rows of a table: what the page calls each contender, or each measure. */
type Labels = Readonly<Record<string, string>>;

export interface PageTable {
  /** The page has the table between markers with this name. */
  readonly name: string;
  /** The comparison whose samples it shows. */
  readonly comparison: string;
  /** Another comparison, whose samples fill rows of their own. No row mixes the two. */
  readonly beside?: string;
  /** `earlierVersion` is that of the release which ran beside binraft. */
  readonly make: (samples: Samples, earlierVersion?: string) => Table;
  /** A sentence below the table. */
  readonly note?: (samples: Samples, earlierVersion?: string) => string;
}

const [insert, readWrite] = ['oltp_insert', 'oltp_read_write'];
const loads: Labels = { [insert]: 'inserts', [readWrite]: 'transactions' };
const [group, routed, durable] = ['group-replication', 'group-router', 'semisync-durable'];
const writers: Labels = {
  binraft: '**binraft**',
  [group]: 'Group Replication',
  [routed]: 'Group Replication behind MySQL Router',
  [durable]: 'semi-sync, relay log synced',
  semisync: 'semi-sync, default relay log',
  single: 'one MySQL, no replication',
};
/** The loads that the README shows. */
const headlineLoads: readonly (readonly [label: string, ours: Series, peer: string])[] = [
  ['inserts', { contender: 'binraft', measure: insert, x: 1 }, group],
  ['inserts', { contender: 'binraft', measure: insert, x: 16 }, group],
  [
    'transactions of twenty statements',
    { contender: 'binraft', measure: readWrite, x: 16 },
    routed,
  ],
  [
    "the same at a follower's port",
    { contender: 'binraft-forwarded', measure: readWrite, x: 16 },
    routed,
  ],
  [
    'a new connection for each read',
    { contender: 'binraft', measure: 'login', x: loginClients },
    routed,
  ],
];
const mainRatios: readonly (readonly [test: string, profile: Profile, peer: string])[] = [
  [insert, loopback, group],
  [insert, near, group],
  [insert, loopback, durable],
  [readWrite, loopback, group],
  [readWrite, loopback, routed],
  [readWrite, far, group],
];
const readers: Labels = {
  'binraft-read-index': '**binraft**, read-write port',
  'binraft-forwarded': '**binraft**, read-write port of a follower',
  'binraft-lease': '**binraft**, read-write port, `reads: lease`',
  'binraft-followers': '**binraft**, read-only ports of two followers',
  direct: 'one MySQL, no proxy',
  haproxy: 'one MySQL behind HAProxy',
  'mysql-router': 'one MySQL behind MySQL Router',
  'group-consistent': 'Group Replication behind MySQL Router, consistent reads',
};
const neighbours: Labels = {
  limited: 'the neighbour is limited to half of the processors',
  unlimited: 'the neighbour has no limit',
};
const rafts: Labels = { 'binraft-raft': "**binraft's Raft**", etcd: 'etcd' };
const sizes: Labels = { 'three-nodes': 'three nodes', 'five-nodes': 'five nodes' };
const faults: Labels = {
  'planned transfer': 'switchover (`binraft transfer`)',
  'mysqld killed': "the leader's MySQL is killed",
  'leader killed': "the leader's node is killed",
};
const warmed: Labels = { binraft: 'throughput, divided by that without warming' };
const audited: Labels = { binraft: 'logins and changes', 'every-statement': 'every statement' };

export const pageTables: readonly PageTable[] = [
  { name: 'failover', comparison: 'failover', make: writeGaps },
  { name: 'recovery', comparison: 'recovery', make: recoveryMedians, note: recoveryMediansNote },
  {
    name: 'recovery-ranges',
    comparison: 'recovery',
    make: recoveryRanges,
    note: recoveryRangesNote,
  },
  { name: 'warming', comparison: 'warming', make: featureCost('unwarmed', warmed) },
  { name: 'audit', comparison: 'audit', make: featureCost('unaudited', audited) },
  { name: 'switchover', comparison: 'switchover', make: idleSessionGaps },
  { name: 'flow', comparison: 'flow', make: slowedReplicas },
  { name: 'headline', comparison: 'commit', beside: 'logins', make: headline },
  { name: 'ratios', comparison: 'commit', make: ratios },
  { name: 'inserts', comparison: 'commit', make: speeds(insert, writers) },
  { name: 'applied-inserts', comparison: 'commit', make: appliedInserts },
  { name: 'transactions', comparison: 'commit', make: speeds(readWrite, writers) },
  { name: 'clients', comparison: 'commit', make: clientKinds },
  { name: 'distant-inserts', comparison: 'commit', make: slowedSpeeds(insert) },
  { name: 'distant-transactions', comparison: 'commit', make: slowedSpeeds(readWrite) },
  { name: 'leader-cpu', comparison: 'commit', make: leaderCpu },
  { name: 'release', comparison: 'release', make: sinceLastRelease },
  { name: 'bulk', comparison: 'bulk', make: bulkWork },
  { name: 'reads', comparison: 'reads', make: speeds('oltp_point_select', readers) },
  { name: 'idle', comparison: 'reads', make: idleCost },
  { name: 'tls', comparison: 'tls', make: tlsCost },
  { name: 'login-rates', comparison: 'logins', make: loginRates },
  { name: 'login-times', comparison: 'logins', make: loginTimes },
  { name: 'login-cores', comparison: 'logins', make: loginCores },
  { name: 'neighbours', comparison: 'neighbours', make: speeds('orders', neighbours) },
  { name: 'raft', comparison: 'raft', make: speeds('put', rafts) },
  { name: 'nodes', comparison: 'growth', make: speeds('oltp_insert', sizes) },
  { name: 'log-length', comparison: 'growth', make: logLengths },
  { name: 'entry-sizes', comparison: 'growth', make: entrySizes },
  { name: 'action-costs', comparison: 'data-growth', make: actionCosts },
  { name: 'terabyte-costs', comparison: 'data-growth', make: terabyteCosts },
  { name: 'changes', comparison: 'changes', make: changeStreams },
  { name: 'consumer-cost', comparison: 'changes', make: consumerCost },
  { name: 'follow', comparison: 'follow', make: followedBacklogs },
  { name: 'cutover', comparison: 'cutover', make: cutoverPauses },
];

export function tablesOn(page: string): readonly PageTable[] {
  return pageTables.filter(({ name }) => sectionOf(page, name) !== null);
}

export function comparisonsOf({ comparison, beside }: PageTable): readonly string[] {
  return beside === undefined ? [comparison] : [comparison, beside];
}

/** A row for each contender that ran, and a column for each number of sessions. */
function speeds(measure: string, labels: Labels): (samples: Samples) => Table {
  return (samples) => {
    const xs = sessionCounts(samples, measure);
    const cell = (series: Series): string => {
      const latencies = [0.5, 0.99].map((share) => quantileText(samples, series, share));
      return `${medianText(samples, series, 'throughput')}/s (${latencies.join(', ')} ms)`;
    };
    const rows = Object.entries(labels)
      .filter(([name]) => samples.some((one) => one.contender === name && one.measure === measure))
      .map(([contender, label]) => [label, ...xs.map((x) => cell({ contender, measure, x }))]);
    return { headers: ['', ...xs.map(sessionsText)], rows };
  };
}

/** The tables of all profiles, one below the other. */
function slowedSpeeds(test: string): (samples: Samples) => Table {
  return (samples) => {
    const xs = sessionCounts(samples, measureUnder(test, near));
    const rows = slowProfiles.flatMap((profile) =>
      speeds(
        measureUnder(test, profile),
        writers,
      )(samples).rows.map((cells) => [profileText(profile), ...cells]),
    );
    return { headers: ['nodes', '', ...xs.map(sessionsText)], rows };
  };
}

function headline(samples: Samples): Table {
  return {
    headers: ['load', 'compared with', "binraft's throughput, divided by theirs (95% interval)"],
    rows: headlineLoads.map(([label, ours, peer]) => [
      `${label}, ${sessionsText(ours.x)}`,
      writers[peer] ?? peer,
      ratioText(samples, ours, peer),
    ]),
  };
}

function ratios(samples: Samples): Table {
  const xs = sessionCounts(samples, insert);
  const rows = mainRatios.flatMap(([test, profile, peer]) => {
    const measure = measureUnder(test, profile);
    const cells = xs.map((x) => ratioText(samples, { contender: 'binraft', measure, x }, peer));
    if (cells.every((text) => text === '-')) return [];
    return [[measureUnder(loads[test] ?? test, profile), writers[peer] ?? peer, ...cells]];
  });
  return { headers: ['load', 'binraft divided by', ...xs.map(sessionsText)], rows };
}

function appliedInserts(samples: Samples): Table {
  const xs = sessionCounts(samples, insert);
  return {
    headers: ['inserts that all nodes have applied', ...xs.map(sessionsText)],
    rows: ['binraft', group].map((contender) => [
      writers[contender] ?? contender,
      ...xs.map((x) => `${medianText(samples, { contender, measure: insert, x }, 'sustained')}/s`),
    ]),
  };
}

function clientKinds(samples: Samples): Table {
  const kinds = [
    ['`READ COMMITTED`', `${readWrite} under READ COMMITTED`, 'binraft', routed],
    ['clients with TLS', `${readWrite} with TLS`, 'binraft', routed],
    ["at a follower's port of binraft", readWrite, 'binraft-forwarded', routed],
    ['consistent reads on Group Replication', readWrite, 'binraft', 'group-consistent'],
  ] as const;
  return {
    headers: ['16 sessions', '**binraft**', 'Group Replication behind MySQL Router', 'ratio'],
    rows: kinds.map(([label, measure, ours, peer]) => [
      label,
      ...[ours, peer].map(
        (contender) => `${medianText(samples, { contender, measure, x: 16 }, 'throughput')}/s`,
      ),
      ratioText(samples, { contender: ours, measure, x: 16 }, peer),
    ]),
  };
}

function sinceLastRelease(samples: Samples, earlierVersion = unnamedRelease): Table {
  const labels: Labels = {
    ...loads,
    oltp_point_select: 'reads of one row',
    login: 'a new connection for each read',
  };
  return {
    headers: ['load', 'sessions', `throughput, divided by that of ${earlierVersion}`],
    rows: samples
      .filter(({ contender, round, x }) => contender === 'binraft' && round === 1 && x > 0)
      .map((series) => [
        series.measure.replace(/^\w+/, (test) => labels[test] ?? test),
        String(series.x),
        ratioText(samples, series, lastRelease.name),
      ]),
  };
}

function idleCost(samples: Samples): Table {
  const labels: Labels = {
    'binraft-read-index': '**binraft**',
    'group-consistent': 'Group Replication with MySQL Router',
  };
  return {
    headers: ['three idle nodes with their MySQL', 'share of one core'],
    rows: Object.entries(labels).map(([contender, label]) => [
      label,
      `${medianText(samples, { contender, measure: idleMeasure, x: 0 }, 'cpuPercent')} %`,
    ]),
  };
}

function leaderCpu(samples: Samples): Table {
  const xs = sessionCounts(samples, insert);
  const rows = Object.entries(loads).flatMap(([measure, load]) =>
    ['binraft', group, routed].flatMap((contender) => {
      const times = xs.map((x) =>
        medianText(samples, { contender, measure, x }, 'leaderCpuMicroseconds'),
      );
      if (times.every((text) => text === '-')) return [];
      const cells = xs.map(
        (x, at) =>
          `${times[at]} µs (${medianText(samples, { contender, measure, x }, 'overhead')})`,
      );
      return [[load, writers[contender] ?? contender, ...cells]];
    }),
  );
  return { headers: ['load', '', ...xs.map(sessionsText)], rows };
}

function bulkWork(samples: Samples): Table {
  const { large, load } = bulkMeasures;
  const labels: Labels = {
    binraft: '**binraft**',
    [group]: 'Group Replication',
  };
  const xs = sessionCounts(samples, load);
  const text = (series: Series, name: Metric, unit: string): string =>
    samplesOf(samples, series).length === 0 ? '-' : `${medianText(samples, series, name)} ${unit}`;
  return {
    headers: ['', 'slowest small commit', ...xs.map((x) => `load, ${sessionsText(x)}`)],
    rows: Object.entries(labels).map(([contender, label]) => [
      label,
      text({ contender, measure: large, x: 1 }, 'slowestMs', 'ms'),
      ...xs.map((x) => text({ contender, measure: load, x }, 'megabytesPerSecond', 'MB/s')),
    ]),
  };
}

function writeGaps(samples: Samples): Table {
  return {
    headers: ['event', 'median', 'longest', 'times measured'],
    rows: Object.entries(faults).map(([measure, label]) => {
      const series = { contender: 'binraft', measure, x: 0 };
      const times = pooledDistribution(samples, series).reduce((sum, [, count]) => sum + count, 0);
      const gaps = [0.5, 1].map((share) => `${quantileText(samples, series, share)} ms`);
      return [label, ...gaps, String(times)];
    }),
  };
}

/** The throughput of each contender in `columns`, divided by that of `peer`. */
function featureCost(peer: string, columns: Labels): (samples: Samples) => Table {
  const labels: Labels = { [readWrite]: 'transactions', oltp_point_select: 'reads of one row' };
  return (samples) => {
    const rows = Object.entries(labels).map(([measure, label]) => [
      label,
      ...Object.keys(columns).map((contender) =>
        ratioText(samples, { contender, measure, x: 16 }, peer),
      ),
    ]);
    const headers = ['16 sessions', ...Object.values(columns)];
    return { headers, rows: samples.length === 0 ? [] : rows };
  };
}

function idleSessionGaps(samples: Samples): Table {
  const measure = 'switchover';
  return {
    headers: ['idle sessions', 'median', 'longest'],
    rows: sessionCounts(samples, measure).map((x) => {
      const series = { contender: 'binraft', measure, x };
      return [String(x), ...[0.5, 1].map((share) => `${quantileText(samples, series, share)} ms`)];
    }),
  };
}

function slowedReplicas(samples: Samples): Table {
  const labels: Labels = { [flowContenders.on]: 'on', [flowContenders.off]: 'off' };
  return {
    headers: [
      'flow control',
      'commits',
      'lag',
      '`takeOverSeconds`',
      'failover',
      'longest failover',
    ],
    rows: Object.entries(labels).map(([contender, label]) => {
      const series = { contender, measure: flowMeasure, x: 0 };
      const gapsMs = [0.5, 1].map((share) =>
        nearestRank(pooledDistribution(samples, series), share),
      );
      return [
        label,
        `${medianText(samples, series, 'throughput')}/s`,
        `${medianText(samples, series, 'lagSeconds')} s`,
        medianText(samples, series, 'takeOverSeconds'),
        ...gapsMs.map((ms) => `${numberText((ms ?? Number.NaN) / 1000)} s`),
      ];
    }),
  };
}

function tlsCost(samples: Samples): Table {
  const labels: Labels = { binraft: '**binraft**', haproxy: 'one MySQL behind HAProxy' };
  const measures = ['oltp_point_select', 'oltp_point_select with TLS'];
  const [x = 0] = sessionCounts(samples, 'oltp_point_select');
  return {
    headers: [sessionsText(x), 'without TLS', 'with TLS'],
    rows: Object.entries(labels).map(([contender, label]) => [
      label,
      ...measures.map(
        (measure) => `${medianText(samples, { contender, measure, x }, 'throughput')}/s`,
      ),
    ]),
  };
}

function logLengths(samples: Samples): Table {
  const labels: Labels = { 'raft-empty': 'empty', 'raft-million': '1,000,000 entries' };
  const measure = 'put after a start';
  const [x = 0] = sessionCounts(samples, measure);
  return {
    headers: ['log', `writes of ${sessionsText(x)}`, 'start of a member', 'memory of a member'],
    rows: Object.entries(labels).map(([contender, label]) => {
      const text = (name: Metric): string => medianText(samples, { contender, measure, x }, name);
      return [
        label,
        `${text('throughput')}/s`,
        `${text('startMs')} ms`,
        `${text('memoryMiB')} MiB`,
      ];
    }),
  };
}

function entrySizes(samples: Samples): Table {
  const own = samples.filter(({ contender }) => contender === 'raft-payloads');
  const bySize = new Map(own.map((sample) => [sample.measure, sample]));
  return {
    headers: ['size of an entry', 'sessions', 'throughput', 'median latency', 'extra memory'],
    rows: [...bySize].map(([measure, series]) => [
      measure.replace('payload ', ''),
      String(series.x),
      `${medianText(samples, series, 'megabytesPerSecond')} MB/s`,
      `${quantileText(samples, series, 0.5)} ms`,
      `${medianText(samples, series, 'memoryRiseMiB')} MiB`,
    ]),
  };
}

function changeStreams(samples: Samples): Table {
  const { backlog, envelopes, delay, leaderDelay } = changesMeasures;
  const reading = (contender: string, measure: string): readonly string[] => [
    `${medianText(samples, { contender, measure, x: 1 }, 'throughput')}/s`,
    `${medianText(samples, { contender, measure, x: 1 }, 'memoryMiB')} MiB`,
  ];
  const delays = (contender: string, measure: string): readonly string[] =>
    [0.5, 0.99].map((share) => `${quantileText(samples, { contender, measure, x: 1 }, share)} ms`);
  return {
    headers: ['', 'rows of a backlog', 'memory', 'delay, median', 'delay, 99th percentile'],
    rows: [
      ['**binraft**, follower, grouped rows', ...reading('binraft', backlog), '', ''],
      ['**binraft**, follower', ...reading('binraft', envelopes), ...delays('binraft', delay)],
      ['**binraft**, leader', '', '', ...delays('binraft', leaderDelay)],
      ['zongji, one MySQL', ...reading('zongji', backlog), ...delays('zongji', delay)],
    ],
  };
}

function consumerCost(samples: Samples): Table {
  return {
    headers: ['', changesMeasures.cost, 'median latency', 'CPU for each insert'],
    rows: ['no consumer', 'one consumer'].map((label, x) => {
      const series = { contender: 'binraft', measure: changesMeasures.cost, x };
      return [
        label,
        `${medianText(samples, series, 'throughput')}/s`,
        `${quantileText(samples, series, 0.5)} ms`,
        `${medianText(samples, series, 'cpuMicroseconds')} µs`,
      ];
    }),
  };
}

function followedBacklogs(samples: Samples): Table {
  const rows = Object.values(followMeasures).map((measure) => {
    const text = (contender: string, name: Metric): string =>
      medianText(samples, { contender, measure, x: 0 }, name);
    const rates = ['binraft', 'replica'].map((contender) => `${text(contender, 'throughput')}/s`);
    return [measure, ...rates, `${text('binraft', 'memoryMiB')} MiB`];
  });
  const headers = ['backlog', '**binraft**', 'stock replica', 'memory of the import'];
  return { headers, rows: samples.length === 0 ? [] : rows };
}

function cutoverPauses(samples: Samples): Table {
  const rows = Object.entries(cutoverSizes).map(([contender, megabytes]) => [
    `${megabytes} MB`,
    `${quantileText(samples, { contender, measure: cutoverMeasure, x: 0 }, 0.5)} ms`,
  ]);
  return { headers: ['largest table', 'pause of writes'], rows: samples.length === 0 ? [] : rows };
}

function sessionCounts(samples: Samples, measure: string): readonly number[] {
  const xs = samples.filter((sample) => sample.measure === measure).map(({ x }) => x);
  return [...new Set(xs)].sort((left, right) => left - right);
}
