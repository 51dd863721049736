import { metric } from '../core/sample.ts';
import { inSlices, type LoadPlan } from '../slices/loads.ts';
import { startThreeNodes } from '../systems/binraft.ts';
import { startBehind } from '../systems/front-ends.ts';
import type { StartSystem } from '../systems/system.ts';
import type { Comparison, ComparisonOptions, Contender } from './comparison.ts';

const pointSelect = 'oltp_point_select';
const threads = 16;
const warmUpSeconds = 4;

/** Measures the cost of client TLS, by running the same load with and without it. */
export function tlsComparison(options: ComparisonOptions): Comparison {
  const plan: Omit<LoadPlan, 'start'> = {
    seconds: options.seconds,
    warmUpSeconds,
    loads: (['plain', 'tls'] as const).map((link) => ({ test: pointSelect, threads, link })),
  };
  const contender = (name: string, title: string, start: StartSystem): Contender => ({
    name,
    title,
    isOurs: name === 'binraft',
    ...inSlices({ ...plan, start }, options.rounds),
  });
  return {
    name: 'tls',
    title: 'point selects without TLS and with it',
    tools: ['sysbench', 'haproxy'],
    contenders: [
      contender('binraft', 'read-write port of the leader, which ends TLS', startThreeNodes),
      contender('haproxy', 'one MySQL, which ends TLS, behind HAProxy', (turn) =>
        startBehind(turn, 'haproxy'),
      ),
    ],
    bars: [],
    charts: [],
    table: { x: 'threads', distribution: 'latency', ratioOf: metric('throughput') },
  };
}
