import { expect, test } from 'vitest';
import { Trace } from './kernel/trace.ts';
import { declaredScenario } from './node/cluster-scenario.ts';

test.each([
  ['scale', 'scale-downs'],
  ['log-damaged', 'damaged logs discarded'],
])('declared members need no operator after the fault %s (C15, C16, G12)', async (kind, effect) => {
  const drawn = declaredScenario.draw(4, { nodeCount: 3, faultyMs: 40_000 });
  const faults = [3_000, 20_000, 38_000].map((atMs) => ({ kind, atMs, forMs: 0, pick: atMs }));
  const plan = { ...drawn, knobs: { ...drawn.knobs, fileDelayMsMax: 3_000 }, faults };

  const report = await declaredScenario.run(plan, new Trace({ linesMax: 0, level: 'important' }));

  expect(report.violation).toBeNull();
  expect(report.counts[effect]).toBeGreaterThan(0);
});
