import { metric } from '../core/sample.ts';
import { type LoadPlan, loadTurn } from '../load-turn.ts';
import { startBinraft } from '../systems/binraft.ts';
import { startBehind } from '../systems/front-ends.ts';
import type { StartSystem } from '../systems/system.ts';
import type { Comparison, ComparisonOptions, Contender } from './comparison.ts';

const pointSelect = 'oltp_point_select';
const threads = 16;
/** The time to start the servers and create the tables. */
const overheadSeconds = 4.3;
const warmUpSeconds = 2;

/** Measures the cost of client TLS, by running the same load with and without it. */
export function tlsComparison(options: ComparisonOptions): Comparison {
  const plan: LoadPlan = {
    seconds: options.seconds,
    warmUpSeconds,
    awaitsFollowers: false,
    loads: (['plain', 'tls'] as const).map((link) => ({ test: pointSelect, threads, link })),
  };
  const contender = (name: string, title: string, start: StartSystem): Contender => ({
    name,
    title,
    isOurs: name === 'binraft',
    turnSeconds: overheadSeconds + warmUpSeconds + 2 * (options.seconds + 0.5),
    run: (turn) => loadTurn(turn, start, plan),
  });
  return {
    name: 'tls',
    title: 'point selects without TLS and with it',
    tools: ['sysbench', 'haproxy'],
    contenders: [
      contender('binraft', 'read-write port of the leader, which ends TLS', (turn) =>
        startBinraft(turn, { nodes: 3, reads: 'read-index', load: 'writes' }),
      ),
      contender('haproxy', 'one MySQL, which ends TLS, behind HAProxy', (turn) =>
        startBehind(turn, 'haproxy'),
      ),
    ],
    bars: [],
    charts: [],
    table: { x: 'threads', distribution: 'latency', ratioOf: metric('throughput') },
  };
}
