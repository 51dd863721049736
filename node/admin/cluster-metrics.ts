import { Counter, Gauge, type Registry } from 'prom-client';
import { droppedLineCount } from '../../base/queued-output.ts';
import type { LocalMember } from '../cluster/local-member.ts';
import type { ClusterSummary } from '../cluster/status/cluster-summary.ts';
import { problemCodes } from '../cluster/status/problems.ts';

type Series = readonly [labels: Readonly<Record<string, string>>, value: number];

/** These come from the summary that `binraft status` prints, so alerts and status agree. */
const gauges: readonly {
  readonly name: string;
  readonly help: string;
  readonly labelNames?: readonly string[];
  readonly read: (summary: ClusterSummary) => readonly Series[];
}[] = [
  {
    name: 'binraft_cluster_writes_possible',
    help: '1 while the cluster accepts writes, as seen from this node.',
    read: ({ areWritesPossible }) => [[{}, Number(areWritesPossible)]],
  },
  {
    name: 'binraft_cluster_failures_survived',
    help: 'How many more nodes may fail with writes still possible, as seen from this node.',
    read: ({ failuresSurvived }) => [[{}, failuresSurvived]],
  },
  {
    name: 'binraft_cluster_zone_lag_seconds',
    help: 'Age of the oldest committed transaction that no node of this zone has; 0 if it lacks none.',
    labelNames: ['zone'],
    read: ({ zones = [] }) =>
      zones.flatMap(({ zone, lagSeconds }): Series[] =>
        lagSeconds === null ? [] : [[{ zone }, lagSeconds]],
      ),
  },
  {
    name: 'binraft_cluster_problems',
    help: 'Problems with this code in binraft status, as seen from this node.',
    labelNames: ['code'],
    read: ({ problems }) =>
      problemCodes.map((code) => [{ code }, problems.filter((one) => one.code === code).length]),
  },
  {
    name: 'binraft_cluster_node_problem',
    help: '1 while the node in the label has the problem with this code; absent otherwise.',
    labelNames: ['code', 'node'],
    read: ({ problems }) =>
      problems.flatMap(({ code, nodes }) => nodes.map((node): Series => [{ code, node }, 1])),
  },
];

const counters: readonly {
  readonly name: string;
  readonly help: string;
  readonly read: (local: Pick<LocalMember, 'latency' | 'status'>) => number;
}[] = [
  {
    name: 'binraft_commits_total',
    help: 'Transactions that this node has committed as the primary.',
    read: (local) => local.latency().stages['propose-to-quorum'].count,
  },
  {
    name: 'binraft_flow_control_delayed_commits_total',
    help: 'Commits that flow control has delayed on this node.',
    read: (local) => local.status().flowControl?.delayedCommits ?? 0,
  },
  {
    name: 'binraft_flow_control_delay_seconds_total',
    help: 'The sum of the delays that flow control has added to commits on this node.',
    read: (local) => local.status().flowControl?.delayedSeconds ?? 0,
  },
  {
    name: 'binraft_log_lines_dropped_total',
    help: 'Lines that this node has dropped because its standard output or error did not take them.',
    read: droppedLineCount,
  },
  {
    name: 'binraft_mysql_crashes_total',
    help: 'Times that the running MySQL of this node has crashed or hung.',
    read: (local) => local.status().mysql.lastCrash?.count ?? 0,
  },
];

/** `summary` reads the result of the last poll of all members, so a scrape asks no other node. */
export function registerClusterMetrics(
  registry: Registry,
  summary: () => ClusterSummary | null,
): void {
  for (const { name, help, labelNames = [], read } of gauges) {
    const gauge: Gauge = new Gauge({
      name,
      help,
      labelNames,
      registers: [registry],
      collect: () => {
        const known = summary();
        gauge.reset();
        // A gauge without labels is 0 after a reset, which would turn "unknown" into "no writes".
        gauge.remove({});
        for (const [labels, value] of known === null ? [] : read(known)) gauge.set(labels, value);
      },
    });
  }
}

/** Registers the counters that other parts keep, and that are read at scrape time. */
export function registerCounters(
  registry: Registry,
  local: Pick<LocalMember, 'latency' | 'status'>,
): void {
  for (const { name, help, read } of counters) {
    const counter: Counter = new Counter({
      name,
      help,
      registers: [registry],
      collect: () => {
        counter.reset();
        counter.inc(read(local));
      },
    });
  }
}
