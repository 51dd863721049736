import { flowContenders, flowMeasure, flowSeconds } from '../core/flow-plan.ts';
import { p50 } from '../core/sample.ts';
import { flowTurn } from '../flow-turn.ts';
import type { Comparison } from './comparison.ts';

/** The time to start the cluster, warm it up, and compare the nodes at the end. */
const overheadSeconds = 20;
/** The replicas work off their backlog while they are still slowed. */
const catchUpSeconds = 50;

/** Lag, throughput and the time of a failover, when all replicas are too slow. */
export function flowComparison(): Comparison {
  const turnSeconds = overheadSeconds + flowSeconds.crash;
  return {
    name: 'flow',
    title: '16 sessions write, both replicas are slowed, and then the primary is killed',
    tools: [],
    contenders: [
      {
        name: flowContenders.on,
        title: 'binraft, 3 nodes, with the default flow control',
        isOurs: true,
        turnSeconds,
        run: (turn) => flowTurn(turn, 5),
      },
      {
        name: flowContenders.off,
        title: 'the same without flow control',
        isOurs: true,
        turnSeconds: turnSeconds + catchUpSeconds,
        run: (turn) => flowTurn(turn, 0),
      },
    ],
    bars: [
      {
        title: 'with flow control: the failover takes at most 5 s more than the usual second',
        subject: {
          kind: 'worst',
          statistic: p50,
          ours: { contender: flowContenders.on, measure: flowMeasure, x: 0 },
        },
        limit: { kind: 'at most', value: 6000 },
        unit: 'ms',
      },
    ],
    charts: [
      {
        kind: 'timeline',
        name: 'timeline',
        title: 'slow replicas and a failover, with and without flow control',
        measure: flowMeasure,
        panels: [
          { metric: 'lagSeconds', title: 'lag of the best replica, s' },
          { metric: 'throughput', title: 'commits per second' },
        ],
        events: [
          { second: flowSeconds.slowdown, title: 'replicas slowed' },
          { second: flowSeconds.crash, title: 'primary killed' },
        ],
      },
    ],
    table: { x: '', distribution: 'write gap', ratioOf: p50 },
  };
}
