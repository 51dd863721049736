import { existsSync, readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { OperationalError } from '../../base/errors.ts';
import type { Comparison, Contender } from '../../bench/comparisons/comparison.ts';
import { p50 } from '../../bench/core/sample.ts';
import type { Turn } from '../../bench/environment.ts';
import { benchPorts } from '../../bench/ports.ts';
import { type RunOptions, runComparison } from '../../bench/runner.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

function comparisonOf(runs: Readonly<Record<string, (turn: Turn) => Promise<void>>>): Comparison {
  const contenders = Object.entries(runs).map(
    ([name, run]): Contender => ({ name, title: name, isOurs: false, turnSeconds: 1, run }),
  );
  const [first, ...others] = contenders;
  if (first === undefined) throw new Error('a comparison has contenders');
  return {
    name: 'demo',
    title: 'a demonstration',
    tools: [],
    contenders: [first, ...others],
    bars: [],
    charts: [],
    table: { x: '', distribution: 'latency', ratioOf: p50 },
  };
}

function optionsIn(workDirectory: string, changes: Partial<RunOptions> = {}): RunOptions {
  return {
    environment: {
      clock: new SystemClock(),
      installation: {
        version: '9.9.9',
        origin: 'path',
        mysqldCommand: [],
        mysqldOptions: [],
        mysqlCommand: null,
        mysqlbinlogCommand: null,
      },
      launcher: [],
      tools: {
        find() {
          throw new Error('none is used');
        },
      },
      ports: benchPorts(20_000),
      templateData: '',
    },
    workDirectory,
    rounds: 2,
    signal: new AbortController().signal,
    onProgress: () => undefined,
    ...changes,
  };
}

function record(turn: Turn, measure: string): Promise<void> {
  turn.record({ measure, x: 1, metrics: {}, distribution: [] });
  return Promise.resolve();
}

test('contenders alternate, each in its own directory that is removed afterwards', async () => {
  using work = temporaryDirectory();
  const directories: string[] = [];
  const run = (turn: Turn): Promise<void> => {
    expect(existsSync(turn.directory)).toBe(true);
    directories.push(turn.directory);
    return record(turn, 'work');
  };

  const { samples, failures } = await runComparison(
    comparisonOf({ a: run, b: run }),
    optionsIn(work.path),
  );

  expect(failures).toEqual([]);
  expect(samples.map(({ contender, round }) => [contender, round])).toEqual([
    ['a', 1],
    ['b', 1],
    ['a', 2],
    ['b', 2],
  ]);
  expect(new Set(directories).size).toBe(4);
  expect(readdirSync(work.path)).toEqual([]);
});

test('a turn runs although its planned duration is not a whole number of milliseconds', async () => {
  using work = temporaryDirectory();
  // As planned for failover, by default.
  const turnSeconds = 12 + 17 * 11.2 + 35;
  expect(Number.isInteger(turnSeconds * 1000 * 4)).toBe(false);
  const whole = comparisonOf({ a: (turn) => record(turn, 'work') });
  const [contender] = whole.contenders;

  const { samples, failures } = await runComparison(
    { ...whole, contenders: [{ ...contender, turnSeconds }] },
    optionsIn(work.path),
  );

  expect(failures).toEqual([]);
  expect(samples).toHaveLength(2);
});

test('a failed turn is reported with its code, its samples are discarded, and the run continues', async () => {
  using work = temporaryDirectory();
  const comparison = comparisonOf({
    async a(turn) {
      await record(turn, 'work');
      if (turn.round === 1) throw new OperationalError('BENCH_MISCONFIGURED', 'semisync is off');
    },
    b: (turn) => record(turn, 'work'),
  });

  const { samples, failures } = await runComparison(comparison, optionsIn(work.path));

  expect(failures).toEqual(['round 1, a: BENCH_MISCONFIGURED: semisync is off']);
  expect(samples.map(({ contender, round }) => `${contender}${round}`)).toEqual(['b1', 'a2', 'b2']);
  expect(readdirSync(work.path)).toEqual([]);
});

test('an interrupted run rejects, starts no further turn, and removes the directory of the turn', async () => {
  using work = temporaryDirectory();
  const stop = new AbortController();
  const began: string[] = [];
  const comparison = comparisonOf({
    a(turn) {
      began.push('a');
      stop.abort();
      return turn.clock.delay(60_000, { signal: turn.signal });
    },
    b() {
      began.push('b');
      return Promise.resolve();
    },
  });

  const running = runComparison(comparison, optionsIn(work.path, { signal: stop.signal }));

  await expect(running).rejects.toMatchObject({ name: 'AbortError' });
  expect(began).toEqual(['a']);
  expect(readdirSync(work.path)).toEqual([]);
});

test('a repeated remark is reported once, with its contender', async () => {
  using work = temporaryDirectory();
  const comparison = comparisonOf({
    a(turn) {
      turn.note('followers were behind');
      turn.settings(new Map([['port', String(turn.round)]]));
      return Promise.resolve();
    },
  });

  const { notes, settings } = await runComparison(comparison, optionsIn(work.path));

  expect(notes).toEqual(['a: followers were behind']);
  expect(settings.get('a')?.get('port')).toBe('2');
});
