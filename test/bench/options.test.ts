import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { commitComparison } from '../../bench/comparisons/commit.ts';
import { recoveryComparison } from '../../bench/comparisons/recovery.ts';
import { comparisons } from '../../bench/comparisons/registry.ts';
import { benchErrorCodes } from '../../bench/errors.ts';
import {
  type BenchOptions,
  defaultOut,
  readOptions,
  savingOptions,
  usage,
} from '../../bench/options.ts';
import { benchPorts, portsUsed } from '../../bench/ports.ts';

test('without arguments everything is compared, with 1, 16 and 64 threads in three rounds', () => {
  expect(readOptions([], undefined)).toMatchObject({
    chosen: [...comparisons.keys()].filter(
      (name) =>
        ![
          'bulk',
          'logins',
          'recovery',
          'warming',
          'audit',
          'follow',
          'cutover',
          'release',
        ].includes(name),
    ),
    threads: [1, 16, 64],
    rounds: 3,
    peers: null,
    withLimits: false,
    out: defaultOut,
    updatesPage: true,
    mysqld: null,
  });
});

test("a comparison with a failure, or without samples, does not replace the manual's results", () => {
  const usual = readOptions([], undefined);
  const elsewhere = readOptions(['--out', '/tmp/elsewhere'], undefined);
  const samples = [{}];
  const failed = { failures: ['sysbench failed'], samples };

  expect(savingOptions(usual, { failures: [], samples })).toEqual(usual);
  expect(savingOptions(usual, { failures: [], samples: [] }).updatesPage).toBe(false);
  expect(savingOptions(usual, failed)).toMatchObject({
    out: expect.stringMatching(/bench\/work\/results$/),
    updatesPage: false,
  });
  expect(savingOptions(elsewhere, failed)).toEqual(elsewhere);
});

test('recovery has each event five times, and a part of it leaves the page as it is', () => {
  expect(recoveryComparison(readOptions(['recovery'], undefined)).rounds).toBe(5);
  expect(recoveryComparison(readOptions(['recovery', '--rounds', '1'], undefined)).rounds).toBe(1);
  expect(readOptions(['recovery'], undefined)).toMatchObject({
    chosen: ['recovery'],
    events: ['switchover', 'restart', 'crash'],
    updatesPage: true,
  });
  expect(readOptions(['recovery', '--events', 'crash,restart'], undefined)).toMatchObject({
    events: ['restart', 'crash'],
    updatesPage: false,
  });
  expect(readOptions(['recovery', '--alone', 'binraft'], undefined).updatesPage).toBe(false);
});

test('results that go elsewhere leave the page as it is', () => {
  expect(readOptions(['commit', '--out', '/tmp/elsewhere'], undefined)).toMatchObject({
    chosen: ['commit'],
    out: '/tmp/elsewhere',
    updatesPage: false,
  });
});

test('a quick run is planned for two minutes, needs only sysbench, and leaves the page as it is', () => {
  const options = readOptions(['commit', '--quick'], undefined);
  const chosen = commitComparison(options).contenders.filter(
    ({ name, isOurs }) => isOurs || options.peers?.includes(name),
  );

  expect(options).toMatchObject({ chosen: ['commit'], rounds: 1, updatesPage: false });
  expect(chosen.reduce((sum, { turnSeconds }) => sum + turnSeconds, 0)).toBeLessThan(100);
  expect(chosen.flatMap(({ tools = [] }) => tools)).toEqual([]);
});

test('a running cluster is named by a read-write port, and its results stay off the page', () => {
  expect(readOptions(['--cluster', '[::1]:7101', '--password-file', 'f'], undefined)).toMatchObject(
    {
      chosen: ['commit'],
      cluster: { host: '::1', port: 7101, user: 'app', passwordFile: 'f' },
      updatesPage: false,
    },
  );
});

test.each([
  [['nothing'], /no comparison nothing; there are: commit/],
  [['--threads', '1,x'], /--threads is x; allowed: whole numbers from 1 to 1024/],
  [['--threads', ''], /--threads is ;/],
  [['--seconds', '0'], /--seconds is 0/],
  [['--rounds', '1000'], /--rounds is 1000/],
  [['--base-port', '60000'], /--base-port is 60000/],
  [['reads', '--quick'], /measure commit, not reads/],
  [['--quick', '--out', defaultOut], /is for whole runs/],
  [['--cluster', 'db1', '--password-file', 'f'], /--cluster is db1; allowed: HOST:PORT/],
  [['--cluster', 'db1:70000', '--password-file', 'f'], /the port of --cluster is 70000/],
  [['--cluster', 'db1:7101'], /--cluster needs --password-file/],
  [['--user', 'me'], /need --cluster/],
  [['--events', 'crash,flood'], /--events is crash,flood; allowed: switchover/],
  [['--sideways'], /--sideways/],
])('%j is refused by name and value', (args, message) => {
  expect(() => readOptions(args, undefined)).toThrow(
    expect.objectContaining({
      code: 'BENCH_OPTION',
      message: expect.stringMatching(message),
    }),
  );
});

test('the help names every comparison and every option', () => {
  for (const name of comparisons.keys()) expect(usage).toContain(name);
  for (const option of [
    'quick',
    'cluster',
    'user',
    'password-file',
    'loopback',
    'warm-up',
    'threads',
    'seconds',
    'rounds',
    'faults',
    'peers',
    'alone',
    'events',
    'limits',
    'out',
    'data-dir',
    'base-port',
  ]) {
    expect(usage).toContain(`--${option}`);
  }
});

test('no two things listen on one port, and all ports are among those that are checked first', () => {
  const all = [...Array(10).keys()].flatMap((slot) => {
    const ports = benchPorts(20_000, slot);
    const peers = [1, 2, 3].flatMap((number) => Object.values(ports.server(number)));
    const nodes = [1, 2, 3, 4, 5, ...(slot === 0 ? [6, 7] : [])].flatMap((node) =>
      [1, 2, 3, 4, 5, 6, 7, 8, 9, 10].map((offset) => ports.binraftBase + node * 100 + offset),
    );
    return [...peers, ports.frontEnd, ...nodes];
  });

  expect(new Set(all).size).toBe(all.length);
  expect(Math.max(...all)).toBeLessThan(20_000 + portsUsed);
});

test('every code of an error has a row in the page of the benchmark', () => {
  const page = readFileSync(new URL('../../bench/README.md', import.meta.url), 'utf8');
  for (const code of benchErrorCodes) expect(page).toContain(`| \`${code}\` |`);
});

function plannedSeconds(options: BenchOptions): number {
  return options.chosen
    .flatMap((name) => comparisons.get(name)?.(options) ?? [])
    .flatMap(({ contenders, rounds = options.rounds }) =>
      contenders.map(({ isLimit, isOnRequest, turnSeconds }) =>
        isLimit || isOnRequest ? 0 : turnSeconds * rounds,
      ),
    )
    .reduce((sum, each) => sum + each, 0);
}

test('a run without options is planned to take at most 75 minutes', () => {
  expect(plannedSeconds(readOptions([], undefined))).toBeLessThanOrEqual(75 * 60);
});

test('the commands for a release renew every result once, in at most an hour each', () => {
  const page = readFileSync(new URL('../../bench/README.md', import.meta.url), 'utf8');
  const [, section = ''] = /^## Measure a release$(.*?)^## /ms.exec(page) ?? [];
  const pieces = [...section.matchAll(/^npm run bench -- ([^#\n]+)/gm)].map(([, args = '']) =>
    readOptions(args.trim().split(' '), undefined),
  );

  expect(pieces.flatMap(({ chosen }) => chosen).sort()).toEqual([...comparisons.keys()].sort());
  for (const piece of pieces) {
    expect(piece.updatesPage).toBe(true);
    expect(plannedSeconds(piece)).toBeLessThanOrEqual(60 * 60);
  }
});

test('each comparison has a contender of ours first, and bars about contenders it has', () => {
  for (const [name, make] of comparisons) {
    const comparison = make(readOptions([], undefined));
    const names = comparison.contenders.map((contender) => contender.name);
    expect(comparison.name).toBe(name);
    expect(comparison.contenders[0].isOurs).toBe(true);
    expect(new Set(names).size).toBe(names.length);
    for (const { subject } of comparison.bars) {
      const used = [subject.ours, ...('theirs' in subject ? [subject.theirs] : [])];
      for (const series of used) expect(names).toContain(series.contender);
    }
  }
});
