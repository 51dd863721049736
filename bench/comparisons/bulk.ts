import { bulkTurn } from '../bulk-turn.ts';
import type { Bar } from '../core/bars.ts';
import { bulkMeasures } from '../core/bulk-measures.ts';
import { lastRelease } from '../core/last-release.ts';
import { type Metric, metric } from '../core/sample.ts';
import { startBinraft, startLastRelease } from '../systems/binraft.ts';
import { startGroupReplication } from '../systems/group-replication.ts';
import type { StartSystem } from '../systems/system.ts';
import type { Comparison, Contender } from './comparison.ts';

const ours = 'binraft';
const group = 'group-replication';
const turnSeconds = 70;

/** Large transactions and large loads, beside the last release and Group Replication. */
export function bulkComparison(): Comparison {
  return {
    name: 'bulk',
    title: 'one transaction of 1,000,000 rows, and then 500 inserts of 1 MiB each',
    tools: [],
    contenders: [
      contender(ours, 'binraft, 3 nodes', (turn) =>
        startBinraft(turn, { nodes: 3, reads: 'read-index', load: 'writes' }),
      ),
      contender(
        lastRelease.name,
        `binraft ${lastRelease.version}, from the history of this checkout`,
        startLastRelease,
      ),
      contender(group, 'Group Replication, 3 members, single primary', startGroupReplication),
    ],
    bars: [
      {
        title: 'slowest small commit, to the last release',
        subject: ratio(bulkMeasures.large, 'slowestMs', lastRelease.name),
        limit: { kind: 'at most', value: 0.6 },
        unit: '',
      },
      {
        title: `throughput of the load until all nodes have it, to ${group}`,
        subject: ratio(bulkMeasures.load, 'megabytesPerSecond', group),
        limit: { kind: 'at least', value: 1 },
        unit: '',
      },
    ],
    charts: [],
    table: { x: '', distribution: 'latency', ratioOf: metric('seconds') },
  };
}

function contender(name: string, title: string, start: StartSystem): Contender {
  return { name, title, isOurs: name === ours, turnSeconds, run: (turn) => bulkTurn(turn, start) };
}

function ratio(measure: string, name: Metric, peer: string): Bar['subject'] {
  return {
    kind: 'ratio',
    statistic: metric(name),
    ours: { contender: ours, measure, x: 0 },
    theirs: { contender: peer, measure, x: 0 },
  };
}
