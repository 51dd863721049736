import { sessionsText } from '../../base/latency-text.ts';
import type { Bar } from '../core/bars.ts';
import { lastRelease } from '../core/last-release.ts';
import {
  far,
  farWithOwnDisk,
  loopback,
  measureUnder,
  near,
  type Profile,
} from '../core/profiles.ts';
import { type Metric, metric, metricFormats } from '../core/sample.ts';
import { inSlices, isSlowed, type Load, type LoadPlan, loadsOf } from '../slices/loads.ts';
import type { SysbenchTest } from '../sysbench.ts';
import { startLastRelease, startThreeNodes } from '../systems/binraft.ts';
import { startGroupBehindRouter } from '../systems/front-ends.ts';
import { consistentReadsSql, startGroupReplication } from '../systems/group-replication.ts';
import { startCommitHops } from '../systems/hops.ts';
import { startSemisync } from '../systems/semisync.ts';
import { startSingle } from '../systems/single.ts';
import type { Comparison, ComparisonOptions, SliceContender } from './comparison.ts';

const insert = 'oltp_insert';
const readWrite = 'oltp_read_write';
const ours = 'binraft';
const group = 'group-replication';
const routed = 'group-router';
const durable = 'semisync-durable';
const hops = 'node-hops';
const hopsTitle =
  'limit: one MySQL, acknowledged when two of three processes of Node have synced its binlog; no Raft, proxy or replica';
const usualThreads = 16;
/** The peers compile nothing while they run, and only have caches to fill. */
const peerWarmUpSecondsMax = 6;

/** Compares quorum commits with MySQL's own kinds of replication, and with a single server. */
export function commitComparison(options: ComparisonOptions): Comparison {
  const { threads } = options;
  const tests = commitTests(options);
  return {
    name: 'commit',
    title: 'commits of small transactions, three nodes on one machine',
    tools: ['sysbench'],
    contenders: contenders(options),
    bars: [
      ...bars(insert, loopback, group, { 1: 0.7, 16: 1, 64: 1 }),
      ...bars(insert, near, group, { 1: 1.15, 16: 1.15, 64: 1.1 }),
      ...bars(insert, loopback, durable, { 1: 1.2, 16: 2, 64: 2.2 }),
      ...bars(readWrite, loopback, routed, { 1: 0.8, 16: 0.95, 64: 0.95 }),
      ...bars(insert, loopback, lastRelease.name, { 1: 1.4, 16: 1.25, 64: 1 }),
      ...bars(readWrite, loopback, lastRelease.name, { 16: 1.15 }),
      ...[16, 64].map((x) => groupBar(x, 'sustained', { kind: 'at least', value: 1.1 })),
      groupBar(1, 'medianMs', { kind: 'at most', value: 1 }),
      ...bars(readWrite, far, group, { 1: 0.65 }),
      ...bars(readWrite, farWithOwnDisk, group, { 1: 0.65 }),
    ],
    charts: [
      ...tests.map((test) => ({
        kind: 'throughput' as const,
        name: `${test.replace('oltp_', '').replaceAll('_', '-')}-throughput`,
        title: `${test}: throughput`,
        measure: test,
      })),
      ...threads.map((x) => ({
        kind: 'distribution' as const,
        name: `insert-latency-${x}`,
        title: `${insert}, ${sessionsText(x)}: latency`,
        curves: [{ measure: insert, x }],
      })),
    ],
    table: { x: 'threads', distribution: 'latency', ratioOf: metric('throughput') },
    headline: { title: 'Commit latency of one INSERT', measure: insert },
  };
}

function contenders(options: ComparisonOptions): Comparison['contenders'] {
  const { threads } = options;
  const local = loadsOf(commitTests(options), threads);
  const slowed = options.isLoopbackOnly ? [] : slowedLoads(threads);
  // The other ways in which applications connect are measured with the usual number of sessions.
  const usual = local.filter((load) => load.test === readWrite && load.threads === usualThreads);
  const varied = usual.flatMap((load): Load[] => [
    { ...load, isolation: 'READ COMMITTED' },
    { ...load, link: 'tls' },
  ]);
  const one = contenderOf.bind(null, options);
  const others = [
    one('binraft-forwarded', 'the same, read-write port of a follower', {
      start: startThreeNodes,
      loads: usual,
      route: 'forwarded',
    }),
    one(lastRelease.name, `binraft ${lastRelease.version}, from the history of this checkout`, {
      start: startLastRelease,
      loads: local,
    }),
    one(group, 'Group Replication, 3 members, single primary', {
      start: startGroupReplication,
      loads: [...local, ...slowed],
    }),
    one(routed, 'the same behind MySQL Router', {
      start: startGroupBehindRouter,
      loads: [...local, ...varied],
    }),
    one('group-consistent', 'the same with group_replication_consistency = BEFORE', {
      start: startGroupBehindRouter,
      loads: usual,
      sessionSql: consistentReadsSql,
    }),
    one(durable, 'lossless semi-sync, 2 replicas, sync_relay_log=1', {
      start: (turn) => startSemisync(turn, true),
      loads: [...local, ...slowed],
    }),
    one('semisync', 'lossless semi-sync, 2 replicas, relay log not synced', {
      start: (turn) => startSemisync(turn, false),
      loads: local,
    }),
    one('single', 'one MySQL without replication', { start: startSingle, loads: local }),
    one(hops, hopsTitle, {
      start: startCommitHops,
      loads: loadsOf([insert], threads.includes(1) ? [1] : []),
    }),
  ];
  return [
    one(ours, 'binraft, 3 nodes, read-write port of the leader', {
      start: startThreeNodes,
      loads: [...local, ...varied, ...slowed],
    }),
    ...others.filter(({ slices }) => slices.loads.length > 0),
  ];
}

function contenderOf(
  { rounds, seconds, warmUpSeconds: longest }: ComparisonOptions,
  name: string,
  title: string,
  plan: Omit<LoadPlan, 'seconds' | 'warmUpSeconds'>,
): SliceContender {
  const isOurs = name.startsWith(ours);
  const isJavaScript = isOurs || name === hops || name === lastRelease.name;
  // Another route into the same cluster runs only one of the two tests.
  const ownSeconds = plan.route === undefined ? longest : longest / 2;
  const warmUpSeconds = isJavaScript ? ownSeconds : Math.min(longest, peerWarmUpSecondsMax);
  return {
    name,
    title,
    isOurs,
    isLimit: name === hops,
    isOnRequest: name === lastRelease.name,
    tools: [
      ...(plan.start === startGroupBehindRouter ? ['mysqlrouter' as const] : []),
      ...(plan.loads.some(isSlowed) ? ['cc' as const] : []),
    ],
    ...inSlices({ ...plan, seconds, warmUpSeconds }, rounds),
  };
}

export function commitTests({ isQuick }: ComparisonOptions): readonly SysbenchTest[] {
  return isQuick ? [insert] : [insert, readWrite];
}

/**
 * Many sessions that run transactions fill the processors of one machine, which hides the distance.
 * So transactions run with the fewest sessions only.
 */
function slowedLoads(threads: readonly number[]): readonly Load[] {
  const fewest = [Math.min(...threads)];
  return [
    ...[near, far].flatMap((profile) => [
      ...loadsOf([insert], threads, profile),
      ...loadsOf([readWrite], fewest, profile),
    ]),
    ...loadsOf([readWrite], fewest, farWithOwnDisk),
  ];
}

/** The least ratio of our throughput to a peer's, by the number of sessions. */
function bars(
  test: SysbenchTest,
  profile: Profile,
  peer: string,
  ratios: Readonly<Record<number, number>>,
): readonly Bar[] {
  const measure = measureUnder(test, profile);
  return Object.entries(ratios).map(([threads, value]) => {
    const x = Number(threads);
    return {
      title: `${measure}, ${sessionsText(x)}, to ${peer}`,
      subject: {
        kind: 'ratio',
        statistic: metric('throughput'),
        ours: { contender: ours, measure, x },
        theirs: { contender: peer, measure, x },
      },
      limit: { kind: 'at least', value },
      unit: '',
    };
  });
}

/** A limit on another metric of inserts, divided by that of Group Replication. */
function groupBar(x: number, name: Metric, limit: Bar['limit']): Bar {
  return {
    title: `${insert}, ${sessionsText(x)}: ${metricFormats[name].title}, to ${group}`,
    subject: {
      kind: 'ratio',
      statistic: metric(name),
      ours: { contender: ours, measure: insert, x },
      theirs: { contender: group, measure: insert, x },
    },
    limit,
    unit: '',
  };
}
