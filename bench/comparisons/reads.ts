import { metric } from '../core/sample.ts';
import { loadsOf, loadTurn } from '../load-turn.ts';
import { startBinraft } from '../systems/binraft.ts';
import { startBehind } from '../systems/front-ends.ts';
import { startSingle } from '../systems/single.ts';
import type { StartSystem } from '../systems/system.ts';
import type { Comparison, ComparisonOptions, Contender } from './comparison.ts';

const pointSelect = 'oltp_point_select';
/** The time to start the servers and create the tables. */
const overheadSeconds = 4.3;
const warmUpSeconds = 2;
const lease = 'binraft-lease';
const readIndex = 'binraft-read-index';
const followers = 'binraft-followers';
const pass = 'node-pass';
const passTitle = 'limit: one MySQL behind some lines of Node that pass bytes and look at nothing';

/** Compares point reads through binraft's ports, through other proxies, and without a proxy. */
export function readsComparison(options: ComparisonOptions): Comparison {
  const plan = { seconds: options.seconds, warmUpSeconds, awaitsFollowers: false };
  const contender = (
    name: string,
    title: string,
    start: StartSystem,
    threads = options.threads,
  ): Contender => ({
    name,
    title,
    isOurs: name.startsWith('binraft'),
    isLimit: name === pass,
    turnSeconds: overheadSeconds + warmUpSeconds + threads.length * (options.seconds + 0.5),
    run: (turn) => loadTurn(turn, start, { ...plan, loads: loadsOf([pointSelect], threads) }),
  });
  const many = options.threads.filter((threads) => threads > 1);
  return {
    name: 'reads',
    title: 'point selects, directly and through proxies',
    tools: ['sysbench', 'haproxy', 'mysqlrouter'],
    contenders: [
      contender(lease, 'read-write port of the leader, reads confirmed by lease', (turn) =>
        startBinraft(turn, { nodes: 3, reads: 'lease', load: 'writes' }),
      ),
      contender(
        readIndex,
        'read-write port of the leader, each read confirmed by a quorum',
        (turn) => startBinraft(turn, { nodes: 3, reads: 'read-index', load: 'writes' }),
      ),
      contender(followers, 'read-only ports of both followers, half of the sessions each', (turn) =>
        startBinraft(turn, { nodes: 3, reads: 'read-index', load: 'follower reads' }),
      ),
      contender('direct', 'one MySQL without replication, no proxy', startSingle),
      contender('haproxy', 'one MySQL behind HAProxy', (turn) => startBehind(turn, 'haproxy')),
      contender('mysql-router', 'one MySQL behind MySQL Router', (turn) =>
        startBehind(turn, 'mysqlrouter'),
      ),
      ...(many.length === 0
        ? []
        : [contender(pass, passTitle, (turn) => startBehind(turn, 'node'), many)]),
    ],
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
