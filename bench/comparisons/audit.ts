import { metric } from '../core/sample.ts';
import { inSlices, loadsOf } from '../slices/loads.ts';
import { startBinraft } from '../systems/binraft.ts';
import type { Comparison, ComparisonOptions, Contender } from './comparison.ts';

const [ours, everyStatement, unaudited] = ['binraft', 'every-statement', 'unaudited'];
const threads = 16;
const loads = loadsOf(['oltp_read_write', 'oltp_point_select'], [threads]);
/** A loss of 2% shows only in this many times as many slices as other comparisons have. */
const lengthFactor = 12;

/** Measures what the audit log costs, with logins and changes, and with every statement. */
export function auditComparison(options: ComparisonOptions): Comparison {
  const { rounds, seconds, warmUpSeconds } = options;
  const plan = { loads, seconds: lengthFactor * seconds, warmUpSeconds };
  const contender = (name: string, title: string, settings: string): Contender => ({
    name,
    title,
    isOurs: name === ours,
    ...inSlices(
      { ...plan, start: (turn) => startBinraft(turn, { nodes: 3, reads: 'read-index', settings }) },
      rounds,
    ),
  });
  return {
    name: 'audit',
    title: 'loads with the audit log and without it',
    tools: ['sysbench'],
    contenders: [
      contender(ours, 'binraft, 3 nodes, recording logins and changes', 'audit: {}'),
      contender(everyStatement, 'recording every statement', 'audit: { everyStatementOf: all }'),
      contender(unaudited, 'without an audit log', 'audit: null'),
    ],
    bars: loads.map(({ test: measure }) => ({
      title: `${measure}, ${threads} sessions: throughput, against that without an audit log`,
      subject: {
        kind: 'ratio',
        statistic: metric('throughput'),
        ours: { contender: ours, measure, x: threads },
        theirs: { contender: unaudited, measure, x: threads },
      },
      limit: { kind: 'at least', value: 0.98 },
      unit: '',
    })),
    charts: [],
    table: { x: 'threads', distribution: 'latency', ratioOf: metric('throughput') },
  };
}
