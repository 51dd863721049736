import { sessionsText } from '../../base/latency-text.ts';
import { bulkTurn } from '../bulk-turn.ts';
import type { Bar } from '../core/bars.ts';
import { bulkMeasures } from '../core/bulk-measures.ts';
import { lastRelease } from '../core/last-release.ts';
import { type Metric, metric, type Series } from '../core/sample.ts';
import { startLastRelease, startThreeNodes } from '../systems/binraft.ts';
import { startGroupReplication } from '../systems/group-replication.ts';
import type { StartSystem } from '../systems/system.ts';
import type { Comparison, Contender } from './comparison.ts';

const ours = 'binraft';
const group = 'group-replication';
/** One session loads a dump file, and `binraft import` uses four. */
const loadSessions = [1, 4];
const largeSeconds = 30;
const loadSeconds = 35;

/** Large transactions and large loads, beside the last release and Group Replication. */
export function bulkComparison(): Comparison {
  return {
    name: 'bulk',
    title: 'one transaction of 1,000,000 rows, and then 500 inserts of 1 MiB each',
    tools: [],
    contenders: [
      contender(ours, 'binraft, 3 nodes', startThreeNodes),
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
        subject: ratio({ measure: bulkMeasures.large, x: 1 }, 'slowestMs', lastRelease.name),
        limit: { kind: 'at most', value: 1 },
        unit: '',
      },
      ...loadSessions.map(
        (x): Bar => ({
          title: `throughput of the load until all nodes have it, ${sessionsText(x)}, to ${group}`,
          subject: ratio({ measure: bulkMeasures.load, x }, 'megabytesPerSecond', group),
          limit: { kind: 'at least', value: 1 },
          unit: '',
        }),
      ),
    ],
    charts: [],
    table: { x: 'sessions', distribution: 'latency', ratioOf: metric('seconds') },
  };
}

function contender(name: string, title: string, start: StartSystem): Contender {
  return {
    name,
    title,
    isOurs: name === ours,
    turnSeconds: largeSeconds + loadSessions.length * loadSeconds,
    run: (turn) => bulkTurn(turn, start, loadSessions),
  };
}

function ratio(series: Omit<Series, 'contender'>, name: Metric, peer: string): Bar['subject'] {
  return {
    kind: 'ratio',
    statistic: metric(name),
    ours: { ...series, contender: ours },
    theirs: { ...series, contender: peer },
  };
}
