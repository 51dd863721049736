import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { assert } from '../../base/assert.ts';
import { scenarioNames, scenarioOf } from './scenarios.ts';
import { gapsOf, search, type Tally } from './search.ts';
import { TimeShares } from './time-shares.ts';
import type { WorkerPool } from './worker-pool.ts';

/** Draws each plan, but does not run it. Seed 8 breaks a rule. */
const pool: Pick<WorkerPool, 'runAll'> = {
  runAll(tasks, onResult) {
    for (let next = tasks.next(); next.done !== true; next = tasks.next()) {
      assert(next.value.kind === 'seed', 'a search runs seeds');
      const { scenario, seed, overrides } = next.value;
      const violation = seed === 8 ? { rule: 'C1', message: 'two leaders' } : null;
      const report = { hash: '', eventCount: 1, simulatedMs: 10, violation, counts: { crash: 2 } };
      onResult({ plan: scenarioOf(scenario).draw(seed, overrides), report, cpuMs: 1 });
    }
    return Promise.resolve();
  },
};

function searchSeeds(scenarios: readonly string[], seeds: number): Promise<readonly Tally[]> {
  return search(pool, {
    scenarios,
    firstSeed: 7,
    overrides: { nodeCount: null, faultyMs: null },
    hasBudget: (started) => started < seeds,
    onResult: () => undefined,
  });
}

test('every scenario runs before any runs twice', async () => {
  const tallies = await searchSeeds(scenarioNames, scenarioNames.length);

  expect(tallies).toMatchObject(scenarioNames.map((scenario) => ({ scenario, seeds: 1 })));
});

test('a search counts its seeds up, and goes on after a finding', async () => {
  expect(await searchSeeds(['raft'], 3)).toEqual([
    { scenario: 'raft', seeds: 3, broken: 1, simulatedMs: 30, counts: { crash: 6 } },
  ]);
});

test('a scenario that never ran, and a fault that never happened, are reported', async () => {
  expect((await searchSeeds(['raft', 'flow'], 1)).flatMap(gapsOf)).toEqual(['flow: no seed ran']);
  expect((await searchSeeds(['raft'], 200)).flatMap(gapsOf)).toContain('raft: no pause');
});

test('a scenario gets its share of the time, however long its seeds take', () => {
  const seedMs: Readonly<Record<string, number>> = { raft: 1, flow: 50, cluster: 3 };
  const shares = new TimeShares(Object.keys(seedMs), 1);
  const usedMs: Record<string, number> = {};

  for (let nowMs = 0; nowMs < 1000;) {
    const { scenario } = shares.start(nowMs);
    const tookMs = seedMs[scenario] ?? Number.NaN;
    nowMs += tookMs;
    usedMs[scenario] = (usedMs[scenario] ?? 0) + tookMs;
    shares.end(scenario, nowMs);
  }

  expect(usedMs).toEqual({ raft: 200, flow: 200, cluster: 600 });
});

test('a seed that is still running counts for its scenario', () => {
  const shares = new TimeShares(['flow', 'raft'], 1);
  shares.start(0);
  shares.start(1);
  shares.end('raft', 5);

  expect(shares.start(5)).toEqual({ scenario: 'raft', seed: 2 });
});

test('a budget of time is refused beside a number of seeds', () => {
  const args = ['test/simulation/run.ts', '--minutes=1', '--seeds=5'];

  const ended = spawnSync(process.execPath, args, { encoding: 'utf8' });

  expect(ended).toMatchObject({ status: 2, stderr: expect.stringContaining('cannot be combined') });
});
