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
import { metric } from '../core/sample.ts';
import { isSlowed, type Load, loadsOf, loadTurn } from '../load-turn.ts';
import type { SysbenchTest } from '../sysbench.ts';
import { startBinraft, startLastRelease } from '../systems/binraft.ts';
import { startGroupBehindRouter } from '../systems/front-ends.ts';
import { startGroupReplication } from '../systems/group-replication.ts';
import { startCommitHops } from '../systems/hops.ts';
import { startSemisync } from '../systems/semisync.ts';
import { startSingle } from '../systems/single.ts';
import type { StartSystem } from '../systems/system.ts';
import type { Comparison, ComparisonOptions, Contender } from './comparison.ts';

const insert = 'oltp_insert';
const readWrite = 'oltp_read_write';
const ours = 'binraft';
const group = 'group-replication';
const routed = 'group-router';
const durable = 'semisync-durable';
const hops = 'node-hops';
const hopsTitle =
  'limit: one MySQL, acknowledged when two of three processes of Node have synced its binlog; no Raft, proxy or replica';
/** The time to start the servers and create the tables. */
const overheadSeconds = 8;
/** The peers compile nothing while they run, and only have caches to fill. */
const peerWarmUpSecondsMax = 2;

/** Compares quorum commits with MySQL's own kinds of replication, and with a single server. */
export function commitComparison(options: ComparisonOptions): Comparison {
  const { threads, seconds } = options;
  const tests = commitTests(options);
  const local = loadsOf(tests, threads);
  const all = options.isLoopbackOnly ? local : [...local, ...slowedLoads(threads)];
  const contender = (
    name: string,
    title: string,
    start: StartSystem,
    loads: readonly Load[],
  ): Contender => {
    const isOurs = name === ours;
    const isJavaScript = isOurs || name === hops || name === lastRelease.name;
    const warmUpSeconds = isJavaScript
      ? options.warmUpSeconds
      : Math.min(options.warmUpSeconds, peerWarmUpSecondsMax);
    return {
      name,
      title,
      isOurs,
      isLimit: name === hops,
      isOnRequest: name === lastRelease.name,
      tools: [
        ...(name === routed ? ['mysqlrouter' as const] : []),
        ...(loads.some(isSlowed) ? ['cc' as const] : []),
      ],
      turnSeconds: overheadSeconds + warmUpSeconds + loads.length * (seconds + 0.5),
      run: (turn) =>
        loadTurn(turn, start, { loads, seconds, warmUpSeconds, awaitsFollowers: true }),
    };
  };
  return {
    name: 'commit',
    title: 'commits of small transactions, three nodes on one machine',
    tools: ['sysbench'],
    contenders: [
      contender(
        ours,
        'binraft, 3 nodes, read-write port of the leader',
        (turn) => startBinraft(turn, { nodes: 3, reads: 'read-index', load: 'writes' }),
        all,
      ),
      contender(
        lastRelease.name,
        `binraft ${lastRelease.version}, from the history of this checkout`,
        startLastRelease,
        local,
      ),
      contender(group, 'Group Replication, 3 members, single primary', startGroupReplication, all),
      contender(routed, 'the same behind MySQL Router', startGroupBehindRouter, local),
      contender(
        durable,
        'lossless semi-sync, 2 replicas, sync_relay_log=1',
        (turn) => startSemisync(turn, true),
        all,
      ),
      contender(
        'semisync',
        'lossless semi-sync, 2 replicas, relay log not synced',
        (turn) => startSemisync(turn, false),
        local,
      ),
      contender('single', 'one MySQL without replication', startSingle, local),
      ...(threads.includes(1)
        ? [contender(hops, hopsTitle, startCommitHops, loadsOf([insert], [1]))]
        : []),
    ],
    bars: [
      ...bars(insert, loopback, group, { 1: 0.7, 16: 1, 64: 1 }),
      ...bars(insert, near, group, { 1: 1.15, 16: 1.15, 64: 1.1 }),
      ...bars(insert, loopback, durable, { 1: 1.2, 16: 2, 64: 2.2 }),
      ...bars(readWrite, loopback, routed, { 1: 0.8, 16: 0.95, 64: 0.95 }),
      ...bars(insert, loopback, lastRelease.name, { 1: 1, 16: 1, 64: 1 }),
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
