import { metric } from '../core/sample.ts';
import { inSlices, type LoadPlan, loadsOf } from '../slices/loads.ts';
import { startBinraft, startThreeNodes } from '../systems/binraft.ts';
import { startBehind, startGroupBehindRouter } from '../systems/front-ends.ts';
import { consistentReadsSql } from '../systems/group-replication.ts';
import { startSingle } from '../systems/single.ts';
import type { StartSystem } from '../systems/system.ts';
import type { Comparison, ComparisonOptions, Contender } from './comparison.ts';

const pointSelect = 'oltp_point_select';
const warmUpSeconds = 4;
const lease = 'binraft-lease';
const readIndex = 'binraft-read-index';
const followers = 'binraft-followers';
const pass = 'node-pass';
const passTitle = 'limit: one MySQL behind some lines of Node that pass bytes and look at nothing';

/** Compares point reads through binraft's ports, through other proxies, and without a proxy. */
export function readsComparison(options: ComparisonOptions): Comparison {
  return {
    name: 'reads',
    title: 'point selects, directly and through proxies',
    tools: ['sysbench', 'haproxy', 'mysqlrouter'],
    contenders: contenders(options),
    bars: [],
    charts: [
      {
        kind: 'throughput',
        name: 'throughput',
        title: `${pointSelect}: throughput`,
        measure: pointSelect,
      },
      ...options.threads.map((x) => ({
        kind: 'distribution' as const,
        name: `latency-${x}`,
        title: `${pointSelect}, ${x} ${x === 1 ? 'thread' : 'threads'}: latency`,
        curves: [{ measure: pointSelect, x }],
      })),
    ],
    table: { x: 'threads', distribution: 'latency', ratioOf: metric('throughput') },
  };
}

function contenders({ rounds, seconds, threads }: ComparisonOptions): Comparison['contenders'] {
  const loads = loadsOf([pointSelect], threads);
  const one = (
    name: string,
    title: string,
    start: StartSystem,
    plan: Partial<LoadPlan> = {},
  ): Contender => ({
    name,
    title,
    isOurs: name.startsWith('binraft'),
    isLimit: name === pass,
    ...inSlices({ start, loads, seconds, warmUpSeconds, ...plan }, rounds),
  });
  return [
    one(lease, 'read-write port of the leader, reads confirmed by lease', (turn) =>
      startBinraft(turn, { nodes: 3, reads: 'lease' }),
    ),
    one(
      readIndex,
      'read-write port of the leader, each read confirmed by a quorum',
      startThreeNodes,
      { measuresIdle: true },
    ),
    one('binraft-forwarded', 'the same, read-write port of a follower', startThreeNodes, {
      route: 'forwarded',
    }),
    one(
      followers,
      'read-only ports of both followers, half of the sessions each',
      startThreeNodes,
      { route: 'follower reads' },
    ),
    one('direct', 'one MySQL without replication, no proxy', startSingle),
    one('haproxy', 'one MySQL behind HAProxy', (turn) => startBehind(turn, 'haproxy')),
    one('mysql-router', 'one MySQL behind MySQL Router', (turn) =>
      startBehind(turn, 'mysqlrouter'),
    ),
    one(
      'group-consistent',
      'Group Replication behind MySQL Router, group_replication_consistency = BEFORE',
      startGroupBehindRouter,
      { sessionSql: consistentReadsSql, measuresIdle: true },
    ),
    one(pass, passTitle, (turn) => startBehind(turn, 'node')),
  ];
}
