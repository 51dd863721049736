import { metric } from '../core/sample.ts';
import { inSlices, loadsOf } from '../slices/loads.ts';
import { startBinraft, startThreeNodes } from '../systems/binraft.ts';
import type { StartSystem } from '../systems/system.ts';
import type { Comparison, ComparisonOptions, Contender } from './comparison.ts';

const [ours, unwarmed] = ['binraft', 'unwarmed'];
const threads = 16;
const loads = loadsOf(['oltp_read_write', 'oltp_point_select'], [threads]);
/** A loss of 3% shows only in this many times as many slices as other comparisons have. */
const lengthFactor = 8;

/** Measures what the warming of replicas costs a cluster whose replicas are warm already. */
export function warmingComparison(options: ComparisonOptions): Comparison {
  const { rounds, seconds, warmUpSeconds } = options;
  const contender = (name: string, title: string, start: StartSystem): Contender => ({
    name,
    title,
    isOurs: name === ours,
    ...inSlices({ start, loads, seconds: lengthFactor * seconds, warmUpSeconds }, rounds),
  });
  const settings = 'mysql: { warmReplicas: false }';
  return {
    name: 'warming',
    title: 'loads with many reads, with the warming of replicas and without it',
    tools: ['sysbench'],
    contenders: [
      contender(ours, 'binraft, 3 nodes', startThreeNodes),
      contender(unwarmed, 'the same with mysql.warmReplicas: false', (turn) =>
        startBinraft(turn, { nodes: 3, reads: 'read-index', settings }),
      ),
    ],
    bars: loads.map(({ test: measure }) => ({
      title: `${measure}, ${threads} sessions: throughput, against that without warming`,
      subject: {
        kind: 'ratio',
        statistic: metric('throughput'),
        ours: { contender: ours, measure, x: threads },
        theirs: { contender: unwarmed, measure, x: threads },
      },
      limit: { kind: 'at least', value: 0.97 },
      unit: '',
    })),
    charts: [],
    table: { x: 'threads', distribution: 'latency', ratioOf: metric('throughput') },
  };
}
