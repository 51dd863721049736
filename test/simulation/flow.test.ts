import { expect, test } from 'vitest';
import { Trace } from './kernel/trace.ts';
import { flowScenario } from './node/cluster-scenario.ts';

test('slow replicas stay within the limit, an ALTER slows nothing, and the failover is short (C13, C14)', async () => {
  const faults = [
    ['slow-appliers', 0],
    ['long-alter', 22_000],
    ['primary-crashes', 30_000],
  ] as const;
  const plan = {
    scenario: 'flow',
    seed: 1,
    nodeCount: 3,
    faultyMs: 42_000,
    knobs: { delayUsMax: 1_000, thinkMs: 300, applierWorkers: 1, flowLimitSeconds: 5 },
    // With this pick, all appliers are too slow for the load.
    faults: faults.map(([kind, atMs]) => ({ atMs, kind, pick: 10, forMs: 5_000 })),
  };

  const { violation, counts } = await flowScenario.run(
    plan,
    new Trace({ linesMax: 0, level: 'important' }),
  );

  expect(violation).toBeNull();
  expect(counts['bounded backlogs']).toBeGreaterThan(0);
  expect(counts['timed failovers']).toBe(1);
});
