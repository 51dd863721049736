import { expect, test } from 'vitest';
import { Trace } from './kernel/trace.ts';
import { scenarioOf } from './scenarios.ts';

const scenario = scenarioOf('log-damage');

test('entries that only one node has intact are repaired through crashes and power cuts (H25)', async () => {
  const plan = scenario.draw(1, { nodeCount: 3, faultyMs: 30_000 });

  const report = await scenario.run(plan, new Trace({ linesMax: 0, level: 'important' }));

  expect(report.violation).toBeNull();
  expect(report.counts['entries repaired']).toBeGreaterThan(0);
});

test.for([0, 1])(
  'with %i witnesses, an applied entry that no node has intact is compacted away (G10)',
  async (hasWitness) => {
    const drawn = scenario.draw(1, { nodeCount: 3, faultyMs: 45_000 });
    const compaction = {
      snapshotEveryBytes: 1e9,
      snapshotsKept: 1,
      snapshotPieceMs: 5,
      isCloning: 1,
    };
    const faults = [
      { kind: 'entry-decays-everywhere', atMs: 3_000, forMs: 0, pick: 1 },
      { kind: 'power-cut-all', atMs: 42_000, forMs: 0, pick: 1 },
    ];
    const plan = { ...drawn, knobs: { ...drawn.knobs, ...compaction, hasWitness }, faults };

    const report = await scenario.run(plan, new Trace({ linesMax: 0, level: 'important' }));

    expect(report.violation).toBeNull();
    expect(report.counts['entries removed']).toBe(3);
  },
);
