import type { Bar } from '../core/bars.ts';
import { loginClients, loginContenders, loginTests, manyAccounts } from '../core/login-plan.ts';
import { type Metric, metric } from '../core/sample.ts';
import { inSlices, type Load, type LoadPlan } from '../slices/loads.ts';
import { startBinraft, startThreeNodes } from '../systems/binraft.ts';
import { startBehind, startGroupBehindRouter } from '../systems/front-ends.ts';
import type { Comparison, ComparisonOptions, Contender } from './comparison.ts';

const { leader, follower, crowded, router, haproxy } = loginContenders;
/** The peers compile nothing while they run, and only have caches to fill. */
const peerWarmUpSeconds = 4;
const login: Load = { test: 'login', threads: loginClients };
const loads: readonly Load[] = loginTests.flatMap((test) =>
  (['plain', 'tls'] as const).map((link) => ({ ...login, test, link })),
);

/** Compares requests that each open a connection of their own. */
export function loginsComparison(options: ComparisonOptions): Comparison {
  return {
    name: 'logins',
    title: 'a connection for each request',
    tools: ['sysbench'],
    contenders: contenders(options),
    bars: [
      {
        title: 'login: throughput, to Group Replication behind MySQL Router',
        subject: loginRatio('throughput', leader, router),
        limit: { kind: 'at least', value: 1 },
        unit: '',
      },
      {
        title: `login: CPU of members with ${manyAccounts} accounts, to that with few`,
        subject: loginRatio('cpuMicroseconds', crowded, leader),
        limit: { kind: 'at most', value: 1.3 },
        unit: '',
      },
    ],
    charts: [],
    table: { x: 'clients', distribution: 'latency', ratioOf: metric('throughput') },
  };
}

function contenders(options: ComparisonOptions): Comparison['contenders'] {
  const one = (
    name: string,
    title: string,
    plan: Pick<LoadPlan, 'start'> & Partial<LoadPlan>,
  ): Contender => {
    const isOurs = name.startsWith(leader);
    const warmUpSeconds = isOurs ? options.warmUpSeconds / 3 : peerWarmUpSeconds;
    const usual = { loads, seconds: options.seconds, warmUpSeconds };
    return { name, title, isOurs, ...inSlices({ ...usual, ...plan }, options.rounds) };
  };
  return [
    one(leader, 'read-write port of the leader', { start: startThreeNodes }),
    one(follower, 'read-write port of a follower', { start: startThreeNodes, route: 'forwarded' }),
    one(crowded, `read-write port of the leader, with ${manyAccounts} more accounts`, {
      start: (turn) =>
        startBinraft(turn, { nodes: 3, reads: 'read-index', accounts: manyAccounts }),
      loads: [login],
      // The leader of the other cluster is warmed up by the loads of two contenders.
      warmUpSeconds: options.warmUpSeconds / 2,
    }),
    {
      ...one(router, 'Group Replication behind MySQL Router', { start: startGroupBehindRouter }),
      tools: ['mysqlrouter'],
    },
    {
      ...one(haproxy, 'one MySQL behind HAProxy', {
        start: (turn) => startBehind(turn, 'haproxy'),
      }),
      tools: ['haproxy'],
    },
  ];
}

function loginRatio(name: Metric, ours: string, theirs: string): Bar['subject'] {
  const series = { measure: login.test, x: login.threads };
  return {
    kind: 'ratio',
    statistic: metric(name),
    ours: { ...series, contender: ours },
    theirs: { ...series, contender: theirs },
  };
}
