import { expect, test } from 'vitest';
import { transactionCost } from '../../../../../mysql-bridge/replication/flow/core/apply-cost.ts';
import { ModelledCluster, smallCost } from '../modelled-cluster.ts';

/** A cluster whose sessions commit 1,000 small transactions a second, if nothing slows them. */
function loaded(): ModelledCluster {
  const cluster = new ModelledCluster().addSessions(20, { cost: smallCost, thinkMs: 20 });
  cluster.run(5);
  return cluster;
}

/** The replicas can apply 200 small transactions a second, and flow control has settled. */
function throttled(): ModelledCluster {
  const cluster = loaded().slowAll(10);
  cluster.run(20);
  return cluster;
}

test.each([
  [1, 5, 40],
  [16, 10, 10],
  [64, 20, 2],
  [1000, 500, 5],
])(
  '%i sessions that pause %i ms get the speed of replicas that are %i times too slow, smoothly',
  (sessions, thinkMs, slowness) => {
    const cluster = new ModelledCluster().addSessions(sessions, { cost: smallCost, thinkMs });
    cluster.slowAll(slowness).run(30);

    const { commitsBySecond, backlogMsMax } = cluster.run(30);

    expect(backlogMsMax).toBeLessThan(2000);
    expect(Math.min(...commitsBySecond)).toBeGreaterThan((0.85 * 2000) / slowness);
    expect(Math.max(...commitsBySecond)).toBeLessThan((1.15 * 2000) / slowness);
  },
);

test('replicas that suddenly fall to a third of the load stay within the limit from the start', () => {
  expect(loaded().slowAll(6).run(30).backlogMsMax).toBeLessThan(5000);
});

test.each([1000, 2000, 3000])(
  'replicas that run for a tenth of every %i ms stay within the limit, and are kept busy',
  (cycleMs) => {
    const cluster = loaded();
    for (const replica of cluster.replicas) replica.runs = (ms) => ms % cycleMs < cycleMs / 10;
    cluster.run(90);

    const { backlogMsMax, commitsPerSecond } = cluster.run(60);

    expect(10 * backlogMsMax).toBeLessThan(5500);
    expect(commitsPerSecond).toBeGreaterThan(120);
  },
);

test.each([100, 1000, 3000])(
  'a stream of transactions of %i ms each, among small ones, stays within the limit',
  (costMs) => {
    const cluster = loaded().slowAll(2);
    cluster.addSessions(1, { cost: transactionCost(costMs * 5000, 0), thinkMs: costMs / 4 });
    cluster.run(40);

    expect(cluster.run(60).backlogMsMax).toBeLessThan(5500);
  },
);

test('one large transaction does not stop the small ones while commits are slowed', () => {
  const cluster = throttled().addSessions(1, { cost: transactionCost(3e6, 0), thinkMs: 1e9 });

  const { gapMsMax, backlogMsMax } = cluster.run(20);

  expect(gapMsMax).toBeLessThan(100);
  expect(backlogMsMax).toBeLessThan(5000);
});

test('the only replica is far behind: writes keep half of its speed, and it catches up', () => {
  const cluster = new ModelledCluster().slowAll(10).commit(20_000, smallCost);
  cluster.replicas[1].isElectable = false;
  cluster.addSessions(20, { cost: smallCost, thinkMs: 20 }).run(3);

  const { commitsBySecond } = cluster.run(230);

  expect(Math.min(...commitsBySecond)).toBeGreaterThan(90);
  expect(cluster.backlogMs).toBeLessThan(2000);
});

test('a load below half of its speed does not wait for a replica that is far behind', () => {
  const cluster = new ModelledCluster().slowAll(10).commit(20_000, smallCost);

  expect(cluster.addSessions(8, { cost: smallCost, thinkMs: 100 }).run(60).waitMsMax).toBe(0);
});

test('no transaction waits longer than five seconds, however many sessions there are', () => {
  const cluster = new ModelledCluster().addSessions(500, { cost: smallCost, thinkMs: 1000 });

  expect(cluster.slowAll(100).run(40).waitMsMax).toBe(5000);
});

test('one replica that keeps up is enough, unless it may not lead', () => {
  const cluster = loaded();
  cluster.replicas[0].slowness = 10;
  expect(cluster.run(20).waitMsMax).toBe(0);

  cluster.replicas[1].isElectable = false;

  expect(cluster.run(5).commitsPerSecond).toBeLessThan(200);
});

test('slow replicas that may not lead slow nothing', () => {
  const cluster = loaded().slowAll(10);
  for (const replica of cluster.replicas) replica.isElectable = false;

  expect(cluster.run(20).waitMsMax).toBe(0);
});

test('replicas that stop for good slow nothing, not even at first', () => {
  const cluster = loaded();
  for (const replica of cluster.replicas) replica.runs = () => false;

  expect(cluster.run(30).waitMsMax).toBe(0);
});

test('slow replicas that stop are no longer waited for after four seconds', () => {
  const cluster = throttled();
  for (const replica of cluster.replicas) replica.runs = () => false;

  expect(cluster.run(5).commitsPerSecond).toBeGreaterThan(180);
  expect(cluster.run(10).waitMsMax).toBe(0);
});

test('a stuck replica does not stand in for a slow one that advances', () => {
  const cluster = loaded();
  cluster.replicas[0].slowness = 10;
  cluster.run(10);
  cluster.replicas[1].runs = () => false;
  cluster.run(5);

  expect(cluster.run(5).commitsPerSecond).toBeLessThan(200);
});

test.each([300, 2000, 5000])(
  'replicas that a comparison pauses for %i ms again and again slow nothing',
  (pauseMs) => {
    const cluster = loaded().slowAll(0.5);
    for (const replica of cluster.replicas) replica.runs = (ms) => ms % (pauseMs + 5000) < 5000;

    expect(cluster.run(60).waitMsMax).toBe(0);
  },
);

test('a long ALTER slows nothing, and the backlog after it leaves writes half of the speed', () => {
  const cluster = loaded().slowAll(1.5).commit(1, transactionCost(200, 60));

  expect(cluster.run(60).waitMsMax).toBe(0);
  expect(Math.min(...cluster.run(100).commitsBySecond)).toBeGreaterThan(600);
  expect(cluster.backlogMs).toBeLessThan(2000);
});

test.each([
  ['statement', transactionCost(200, 30)],
  ['transaction', transactionCost(30e6, 0)],
])('slow replicas are not waited for inside a long %s', (_, cost) => {
  const cluster = throttled().commit(1, cost);
  cluster.run(3);

  expect(cluster.run(25).waitMsMax).toBe(0);
});

test('a slow replica is not waited for while the best one is inside a long statement', () => {
  const cluster = loaded();
  cluster.replicas[0].slowness = 20;
  cluster.run(10);

  expect(cluster.commit(1, transactionCost(200, 30)).run(29).waitMsMax).toBe(0);
});

test('commits are at full speed again within seconds when the replicas recover', () => {
  const cluster = throttled().slowAll(1);
  cluster.run(4);

  expect(cluster.run(10).waitMsMax).toBe(0);
});

test('a replica that is far behind, and whose speed swings, leaves writes about half of its mean speed', () => {
  const cluster = new ModelledCluster().slowAll(10).commit(40_000, smallCost);
  // The replicas apply 200 transactions a second in one phase, and 50 in the other.
  for (const replica of cluster.replicas) replica.runs = (ms) => ms % 8000 < 4000 || ms % 400 < 100;
  cluster.addSessions(20, { cost: smallCost, thinkMs: 20 }).run(24);

  const { commitsPerSecond } = cluster.run(64);

  expect(commitsPerSecond).toBeGreaterThan(0.45 * 125);
  expect(commitsPerSecond).toBeLessThan(0.6 * 125);
});
