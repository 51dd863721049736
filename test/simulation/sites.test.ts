import { expect, test } from 'vitest';
import { Trace } from './kernel/trace.ts';
import { sitesScenario } from './node/cluster-scenario.ts';

test('transfers between two sites lose no write, and one more completes after any faults', async () => {
  const plan = sitesScenario.draw(1, { nodeCount: null, faultyMs: 15_000 });

  const report = await sitesScenario.run(plan, new Trace({ linesMax: 0, level: 'important' }));

  expect(report.violation).toBeNull();
  expect(report.counts['zone-transfer']).toBeGreaterThan(0);
});
