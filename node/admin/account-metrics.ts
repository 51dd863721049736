import { Counter, Gauge, type Registry } from 'prom-client';
import type { AccountStatus } from '../../proxy/index.ts';

type Sample = readonly [labels: Readonly<Record<string, string>>, value: number];

interface AccountMetric {
  readonly name: string;
  readonly help: string;
  readonly samples: (account: AccountStatus) => readonly Sample[];
}

const gauges: readonly AccountMetric[] = [
  {
    name: 'binraft_account_running',
    help: 'Sessions of the account with a statement or a transaction under way on this MySQL.',
    samples: ({ running }) => [[{}, running]],
  },
  {
    name: 'binraft_account_waiting',
    help: 'Statements of the account that wait for a place.',
    samples: ({ waiting }) => [[{}, waiting]],
  },
  {
    name: 'binraft_account_breaker_open',
    help: '1 while the circuit breaker of the account is open or probing.',
    samples: ({ breaker }) => (breaker === null ? [] : [[{}, breaker === 'closed' ? 0 : 1]]),
  },
];

const counters: readonly AccountMetric[] = [
  {
    name: 'binraft_account_refused_total',
    help: 'Statements of the account that were refused as not executed, by reason.',
    samples: ({ refused }) => Object.entries(refused).map(([reason, count]) => [{ reason }, count]),
  },
  {
    name: 'binraft_account_timeouts_total',
    help: 'Statements of the account that ran longer than statementTimeoutMs.',
    samples: ({ timedOut }) => [[{}, timedOut]],
  },
];

/** The metrics of the accounts that have settings, each with the label `user`. */
export function registerAccountMetrics(
  registry: Registry,
  accounts: () => readonly AccountStatus[],
): void {
  const optionsOf = ({ name, help, samples }: AccountMetric) => ({
    name,
    help,
    labelNames: ['user', 'reason'],
    registers: [],
    collect(this: Counter | Gauge): void {
      this.reset();
      for (const account of accounts())
        for (const [labels, value] of samples(account))
          this.inc({ user: account.user, ...labels }, value);
    },
  });
  for (const metric of gauges) registry.registerMetric(new Gauge(optionsOf(metric)));
  for (const metric of counters) registry.registerMetric(new Counter(optionsOf(metric)));
}
