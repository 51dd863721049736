import { expect, test } from 'vitest';
import { loginsComparison } from '../../bench/comparisons/logins.ts';
import { releaseComparison } from '../../bench/comparisons/release.ts';
import { evaluateBars } from '../../bench/core/bars.ts';
import { loginCores, loginRates, loginTimes } from '../../bench/core/login-tables.ts';
import { pageTables } from '../../bench/core/page-tables.ts';
import type { TurnSample } from '../../bench/core/sample.ts';
import { sampleOfSlices } from '../../bench/core/slice-sample.ts';
import { readOptions } from '../../bench/options.ts';
import { type Load, measureOf, warmUpLoadsOf } from '../../bench/slices/loads.ts';

const options = readOptions(['logins'], undefined);
const comparison = loginsComparison(options);
const rates: Readonly<Record<string, number>> = {
  binraft: 1000,
  'binraft-forwarded': 500,
  'binraft-accounts': 625,
  'group-router': 2000,
  haproxy: 2500,
};

/** Two slices of a second, in which the leader's host is busy, and the others half of the time. */
function sampleAt(rate: number, contender: string, load: Load): TurnSample {
  const slice = {
    seconds: 1,
    retries: 0,
    latenciesMs: [[1, rate] as const],
    serverMicroseconds: 400_000,
    hostMicroseconds: 1_000_000,
    allMicroseconds: 1_500_000,
    catchUpMs: null,
  };
  const series = { contender, measure: measureOf(load), x: load.threads };
  return { ...series, round: 1, ...sampleOfSlices([slice, slice]) };
}

/** Every load that the comparison plans. TLS halves a rate. */
const samples = comparison.contenders.flatMap((contender) =>
  ('slices' in contender ? contender.slices.loads : []).map((load) =>
    sampleAt((rates[contender.name] ?? 0) / (load.link === 'tls' ? 2 : 1), contender.name, load),
  ),
);

test('the tables have a figure for each load that is planned, and a dash for the others', () => {
  const half = (rate: number): string => `${rate}/s; 0.50 (0.50 to 0.50)`;

  expect(loginRates(samples).rows[0]?.slice(1)).toEqual([1000, 500, 1000, 500].map(half));
  expect(loginRates(samples).rows[3]?.slice(1)).toEqual(['2000/s', '1000/s', '2000/s', '1000/s']);
  expect(loginTimes(samples).rows.map((cells) => cells.slice(1, 3))).toEqual([
    ['1500 µs (1000)', '3000 µs (2000)'],
    ['3000 µs (2000)', '6000 µs (4000)'],
    ['2400 µs (1600)', '-'],
    ['750 µs (500)', '1500 µs (1000)'],
    ['600 µs (400)', '1200 µs (800)'],
  ]);
});

test('a millisecond for each login is one core for 1,000 logins a second', () => {
  expect(loginCores(samples).rows).toEqual([
    ["at the leader's port", '1.00', '1.50'],
    ["at the leader's port with TLS", '2.00', '3.00'],
    ["at a follower's port", '2.00', '3.00'],
    ["at a follower's port with TLS", '4.00', '6.00'],
  ]);
});

test('without a run there are no rows, and without Router there are no ratios', () => {
  const alone = samples.filter(({ contender }) => contender === 'binraft');

  for (const make of [loginRates, loginTimes, loginCores]) expect(make([]).rows).toEqual([]);
  expect(loginRates(alone).rows.map((cells) => cells[1])).toEqual(['1000/s']);
});

test("the last row of the README compares the leader's port with Router", () => {
  const headline = pageTables.find(({ name }) => name === 'headline');

  expect(headline?.make(samples).rows.at(-1)?.at(-1)).toBe('0.50 (0.50 to 0.50)');
});

test('the targets compare with Router, and many accounts with few', () => {
  expect(evaluateBars(comparison.bars, samples)).toMatchObject([
    { outcome: 'missed', value: { median: expect.closeTo(0.5) } },
    { outcome: 'missed', value: { median: expect.closeTo(1.6) } },
  ]);
});

test('the comparison with the last release has the processor time of a login at both ports', () => {
  const both = [false, true].flatMap((isForwarded) => {
    const load: Load = { test: 'login', threads: 8, isForwarded };
    return [
      sampleAt(isForwarded ? 400 : 200, 'binraft', load),
      sampleAt(100, 'last-release', load),
    ];
  });
  const measured = evaluateBars(releaseComparison(options).bars, both)
    .filter(({ bar, value }) => value !== null && bar.title.includes('CPU'))
    .map(({ bar, value }) => [bar.title, value?.median]);

  expect(measured).toEqual([
    ['login, 8 sessions: CPU of members, to last-release', expect.closeTo(0.5)],
    [
      "login at a follower's port, 8 sessions: CPU of members, to last-release",
      expect.closeTo(0.25),
    ],
  ]);
});

test('each test is warmed up once at each port, and a login also with TLS', () => {
  const loads: readonly Load[] = [
    { test: 'login', threads: 8 },
    { test: 'login', threads: 8, link: 'tls' },
    { test: 'login', threads: 8, isForwarded: true },
    { test: 'oltp_insert', threads: 16, link: 'tls' },
    { test: 'oltp_insert', threads: 1, isolation: 'READ COMMITTED' },
  ];

  expect([...warmUpLoadsOf(loads).keys()]).toEqual([
    'login',
    'login with TLS',
    "login at a follower's port",
    'oltp_insert',
  ]);
});
