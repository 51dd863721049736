import { expect, test } from 'vitest';
import { Trace } from './kernel/trace.ts';
import { repairScenario } from './node/cluster-scenario.ts';

test('no repair discards the last good copy, and the cluster gets a primary again (G11, C10)', async () => {
  let repairs = 0;
  let rowRepairs = 0;
  for (let seed = 1; seed <= 7; seed += 1) {
    const plan = repairScenario.draw(seed, { nodeCount: 3, faultyMs: 30_000 });

    const report = await repairScenario.run(plan, new Trace({ linesMax: 0, level: 'important' }));

    expect(report.violation, `seed ${seed}`).toBeNull();
    repairs += report.counts['repairs'] ?? 0;
    rowRepairs += report.counts['row repairs'] ?? 0;
  }
  expect(repairs).toBeGreaterThan(2);
  expect(rowRepairs).toBeGreaterThan(0);
});

test.for([
  ['a planned switchover never goes to a server with another result (G13)', 9],
  ['a primary that fails or stops keeps its unverified result until a choice (G11)', 21],
] as const)('%s', async ([, seed]) => {
  const plan = repairScenario.draw(seed, { nodeCount: 3, faultyMs: 30_000 });

  const report = await repairScenario.run(plan, new Trace({ linesMax: 0, level: 'important' }));

  expect(report.violation).toBeNull();
  expect(report.counts['repairs']).toBeGreaterThan(0);
});
