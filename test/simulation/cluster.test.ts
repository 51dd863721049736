import { expect, test } from 'vitest';
import type { RunPlan, RunReport } from './kernel/scenario.ts';
import { Trace } from './kernel/trace.ts';
import { clusterScenario } from './node/cluster-scenario.ts';

// Goal: the whole cluster keeps its promises (G1-G9, C1-C11) under faults, from fixed seeds.
// Method: short runs of the scenario that `npm run simulate` runs for a minute each.

const faultyMs = 20_000;

async function runSeed(seed: number): Promise<RunReport> {
  const plan = clusterScenario.draw(seed, { nodeCount: null, faultyMs });
  return await clusterScenario.run(plan, new Trace({ linesMax: 0, level: 'important' }));
}

/**
 * Runs a plan with the seeds 1, 2, 3 … until one run shows what the test is about, because any
 * change of the product changes what a seed does. No run may break a promise.
 */
async function expectInSomeRun(
  plan: Omit<RunPlan, 'seed'>,
  isShown: (count: (name: string) => number) => boolean,
): Promise<void> {
  for (let seed = 1; seed <= 15; seed += 1) {
    const trace = new Trace({ linesMax: 0, level: 'important' });
    const { counts, violation } = await clusterScenario.run({ ...plan, seed }, trace);
    expect(violation, `seed ${seed}`).toBeNull();
    if (isShown((name) => counts[name] ?? 0)) return;
  }
  expect.fail('no seed has shown it');
}

test.each(Array.from({ length: 30 }, (_, position) => 5000 + position))(
  'seed %i breaks no promise of the cluster',
  async (seed) => {
    const report = await runSeed(seed);

    expect(report.violation).toBeNull();
  },
);

test('nodes that come and go, lose their disks, or keep the log only, serve and end up equal (N9, N10)', async () => {
  const kinds = ['member-add', 'lose-node', 'transfer', 'member-witness', 'member-replace'];
  const report = await clusterScenario.run(
    {
      scenario: 'cluster',
      seed: 1,
      nodeCount: 3,
      faultyMs,
      knobs: { hasWitness: 1, delayUsMax: 2_000, fragmentBytesMax: 256, largeBytes: 1_000 },
      // With this pick each of them strikes the leader.
      faults: kinds.map((kind, position) => ({
        atMs: 1_000 + 3_500 * position,
        kind,
        pick: 0,
        forMs: 1_000,
      })),
    },
    new Trace({ linesMax: 0, level: 'important' }),
  );

  expect(report.violation).toBeNull();
  expect(report.counts).toMatchObject({
    'member-changes': 4,
    'nodes-joined': 3,
    'witnesses-joined': 1,
    'lost-nodes-replaced': 1,
    'transfer handed-over': 1,
    'at the leader': kinds.length,
  });
  expect(report.counts['promotions of newcomers']).toBeGreaterThan(0);
  expect(report.counts['transactions of fragments']).toBeGreaterThan(0);
});

test.each(['stray-founder', 'stray-folder'])(
  'a node on the directory of another cluster changes nothing, also while a second node is down: %s (N16)',
  async (kind) => {
    const faults = [
      { atMs: 1_000, kind, pick: 1, forMs: 9_000 },
      { atMs: 5_000, kind: 'crash-both', pick: 3, forMs: 1 },
    ];
    await expectInSomeRun(
      { scenario: 'cluster', nodeCount: 3, faultyMs: 14_000, knobs: {}, faults },
      (count) => count('strays started') === 1,
    );
  },
);

test('no client gets an OK for a commit that a shutdown releases while the main thread stalls (H2)', async () => {
  const faults = [{ atMs: 1_000, kind: 'shutdown-while-stalled', pick: 12, forMs: 1 }];
  await expectInSomeRun(
    { scenario: 'cluster', nodeCount: 3, faultyMs: 16_000, knobs: { thinkMs: 100 }, faults },
    (count) => count('forced') > 0,
  );
});

test('only a witness with a small disk drops entries that the servers keep, and no write is lost', async () => {
  const kinds = ['power-cut', 'lose-node', 'transfer'];
  const faults = kinds.map((kind, at) => ({
    atMs: 2_000 + 7_000 * at,
    kind,
    pick: 0,
    forMs: 4_000,
  }));
  const compactions = async (hasSmallDisks: number): Promise<number> => {
    const knobs = { hasWitness: 1, hasSmallDisks, snapshotEveryBytes: 1e9 };
    const report = await clusterScenario.run(
      { scenario: 'cluster', seed: 1, nodeCount: 3, faultyMs: 25_000, knobs, faults },
      new Trace({ linesMax: 0, level: 'important' }),
    );
    expect(report.violation).toBeNull();
    return report.counts['compactions'] ?? 0;
  };

  expect(await compactions(0)).toBe(0);
  expect(await compactions(1)).toBeGreaterThan(0);
});

test('any node accepts a switchover, forwards it to the leader, and reports the truth (N11)', async () => {
  await expectInSomeRun(
    {
      scenario: 'cluster',
      nodeCount: 3,
      faultyMs,
      knobs: { delayUsMax: 2_000 },
      faults: Array.from({ length: 8 }, (_, position) => ({
        atMs: 1_000 + 2_000 * position,
        kind: 'switchover',
        pick: position,
        forMs: 1_000,
      })),
    },
    (count) => count('switchover handed-over') > 1 && count('switchovers forwarded') > 1,
  );
});

test('a seed gives the same run, event by event', async () => {
  const first = await runSeed(7);
  const second = await runSeed(7);

  expect(second.hash).toBe(first.hash);
  expect(second.eventCount).toBe(first.eventCount);
});

test('all nodes recover from edited, emptied and restored files, blocking readers and broken appliers (H27, N10, N14, N15)', async () => {
  const faults = [
    ['data-differs', 500],
    ['edit-members', 12_000],
    ['endless-reader', 13_000],
    ['old-folder', 28_000],
    ['hasty-restarts', 36_000],
    ['server-lacks', 40_000],
    ['empty-folder', 45_000],
  ] as const;
  await expectInSomeRun(
    {
      scenario: 'cluster',
      nodeCount: 3,
      faultyMs: 50_000,
      knobs: { delayUsMax: 2_000, readerHoldMs: 600_000 },
      // With this pick each means the leader, and an unknown name in its list of members.
      faults: faults.map(([kind, atMs]) => ({ atMs, kind, pick: 3, forMs: 3_000 })),
    },
    // An old copy is restored only if the others have the entries that it lacks.
    (count) =>
      count('folders put back') === 1 &&
      count('rebuilds') === 1 &&
      count('wrong lists refused') > 0,
  );
});
