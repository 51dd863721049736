import { Counter, Gauge, type Registry } from 'prom-client';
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
        for (const [labels, value] of known === null ? [] : read(known)) gauge.set(labels, value);
      },
    });
  }
}

/** `count` reads how many transactions this node has committed as the primary. */
export function registerCommitCounter(registry: Registry, count: () => number): void {
  const counter: Counter = new Counter({
    name: 'binraft_commits_total',
    help: 'Transactions that this node has committed as the primary.',
    registers: [registry],
    collect: () => {
      counter.reset();
      counter.inc(count());
    },
  });
}
