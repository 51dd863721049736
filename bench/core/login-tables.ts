import { numberText } from '../../base/latency-text.ts';
import { loginClients, loginContenders, manyAccounts } from './login-plan.ts';
import type { Table } from './report.ts';
import {
  type Metric,
  metric,
  roundValues,
  type Series,
  samplesOf,
  type TurnSample,
} from './sample.ts';
import { median } from './statistics.ts';
import { medianText, ratioText } from './table-cells.ts';

// The tables about requests that each open a connection.

type Samples = readonly TurnSample[];

const { leader, follower, crowded, router, haproxy } = loginContenders;
const systems: Readonly<Record<string, string>> = {
  [leader]: "**binraft**, the leader's port",
  [follower]: "**binraft**, a follower's port",
  [crowded]: `**binraft**, the leader's port, ${manyAccounts.toLocaleString('en')} accounts`,
  [router]: 'Group Replication behind MySQL Router',
  [haproxy]: 'one MySQL behind HAProxy',
};
const requests: Readonly<Record<string, string>> = {
  login: 'one read',
  'login with TLS': 'one read, TLS',
  page: 'a page',
  'page with TLS': 'a page, TLS',
};

/** Requests per second, and their ratio to those of Group Replication behind MySQL Router. */
export function loginRates(samples: Samples): Table {
  return bySystemAndRequest(samples, (series) => {
    const rate = `${medianText(samples, series, 'throughput')}/s`;
    const ratio = series.contender === router ? '-' : ratioText(samples, series, router);
    return ratio === '-' ? rate : `${rate}; ${ratio}`;
  });
}

/** The processor time of all hosts for a request, and the part of the leader's host. */
export function loginTimes(samples: Samples): Table {
  return bySystemAndRequest(samples, (series) => {
    const text = (name: Metric): string => medianText(samples, series, name);
    return `${text('cpuMicroseconds')} µs (${text('leaderCpuMicroseconds')})`;
  });
}

/** The cores that 1,000 logins a second keep busy. */
export function loginCores(samples: Samples): Table {
  const ports = { [leader]: "the leader's port", [follower]: "a follower's port" };
  const rows = Object.entries(ports).flatMap(([contender, label]) =>
    ['', ' with TLS'].map((tls) => {
      const series = { contender, measure: `login${tls}`, x: loginClients };
      const cores = (name: Metric): string => {
        const microseconds = roundValues(samples, series, metric(name)).map(({ value }) => value);
        return numberText((median(microseconds) ?? Number.NaN) / 1000);
      };
      return [`at ${label}${tls}`, cores('leaderCpuMicroseconds'), cores('cpuMicroseconds')];
    }),
  );
  return {
    headers: ['1,000 logins a second', "cores of the leader's host", 'cores of all three hosts'],
    rows: samples.length === 0 ? [] : rows,
  };
}

function bySystemAndRequest(samples: Samples, cell: (series: Series) => string): Table {
  const rows = Object.entries(systems)
    .filter(([name]) => samples.some(({ contender }) => contender === name))
    .map(([contender, label]) => [
      label,
      ...Object.keys(requests).map((measure) => {
        const series = { contender, measure, x: loginClients };
        return samplesOf(samples, series).length === 0 ? '-' : cell(series);
      }),
    ]);
  return { headers: ['', ...Object.values(requests)], rows };
}
