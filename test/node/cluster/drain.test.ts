import { expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import { type DrainMark, NodeDrain } from '../../../node/cluster/drain.ts';
import { drainRefusal } from '../../../node/cluster/status/drain-refusal.ts';
import { clusterWith } from '../../support/cluster-status.ts';
import { FakeClock } from '../../support/fake-clock.ts';

/** An open drain that records its steps. `obstacles` are the results of its handovers. */
function drainOf(node: {
  sessions: number;
  forwarded?: number;
  obstacles?: string[];
  mark?: DrainMark;
}): {
  readonly drain: NodeDrain;
  readonly steps: readonly string[];
  readonly pass: (ms: number) => Promise<void>;
} {
  const clock = new FakeClock();
  const steps: string[] = [];
  const { mark } = node;
  const drain = new NodeDrain({ noticeMs: 4000, deadlineMs: 1, mark, clock, logger: silentLogger });
  const sessions = {
    count: node.sessions,
    leaving: node.forwarded ?? 0,
    run: (_deadlineMs: number, signal: AbortSignal): Promise<void> => {
      if (!signal.aborted) steps.push('end sessions');
      if (!signal.aborted) sessions.count = 0;
      return Promise.resolve();
    },
    resume: () => steps.push('resume'),
  };
  drain.open({
    sessions,
    handOver: (cause) => {
      steps.push(`hand over as ${cause}`);
      return Promise.resolve(node.obstacles?.shift() ?? null);
    },
  });
  const pass = async (ms: number): Promise<void> => {
    clock.advance(ms);
    await new Promise(setImmediate);
  };
  return { drain, steps, pass };
}

test('a stop hands over at once, and ends sessions when load balancers have had notice', async () => {
  const { drain, steps, pass } = drainOf({ sessions: 3 });
  drain.recordReadyCheck();

  const stopped = drain.stop();
  await pass(3999);
  expect(steps).toEqual(['hand over as stopping']);
  await pass(1);
  await stopped;

  expect(steps).toEqual(['hand over as stopping', 'end sessions']);
});

test.each([
  ['without sessions', 0, true],
  ['whose /ready nothing requests', 3, false],
])('a node %s stops without notice', async (_what, sessions, isChecked) => {
  const { drain, steps } = drainOf({ sessions });
  if (isChecked) drain.recordReadyCheck();

  await drain.stop();

  expect(steps).toEqual(['hand over as stopping', 'end sessions']);
});

test('a node that may get all new sessions gives notice even without sessions', async () => {
  const { drain, steps, pass } = drainOf({ sessions: 0 });
  drain.alwaysGiveNotice();
  drain.recordReadyCheck();

  const stopped = drain.stop();
  await pass(3999);
  expect(steps).toEqual(['hand over as stopping']);
  await pass(1);
  await stopped;
});

test('a switchover that sessions were in the way of is tried again without them', async () => {
  const once = drainOf({ sessions: 1, obstacles: ['a transaction'] });
  const always = drainOf({ sessions: 1, obstacles: ['a transaction', 'n2 lags'] });

  expect(await once.drain.set(true)).toMatchObject({ outcome: 'drained' });
  expect(await always.drain.set(true)).toEqual({
    outcome: 'incomplete',
    reason: 'it still leads: n2 lags',
  });
});

test('only a stop ends the sessions of other nodes that block its switchover', async () => {
  const stopping = drainOf({ sessions: 0, forwarded: 1, obstacles: ['a transaction'] });
  const draining = drainOf({ sessions: 0, forwarded: 1, obstacles: ['a transaction'] });

  await stopping.drain.stop();
  await draining.drain.set(true);

  expect(stopping.steps.at(-1)).toBe('hand over as last-chance');
  expect(draining.steps).toEqual(['hand over as drained', 'end sessions']);
});

test('an undrain during the notice keeps the sessions', async () => {
  const { drain, steps, pass } = drainOf({ sessions: 3 });
  drain.recordReadyCheck();
  const draining = drain.set(true);
  await pass(1000);

  expect(await drain.set(false)).toMatchObject({ outcome: 'undrained' });
  expect(await draining).toMatchObject({ outcome: 'incomplete' });
  expect([drain.state, ...steps]).toEqual(['none', 'hand over as drained', 'resume']);
});

test('a drain that cannot be stored is refused, and changes nothing', async () => {
  const mark = { wasSetAtStart: false, write: () => Promise.reject(new Error('ENOSPC')) };
  const { drain, steps } = drainOf({ sessions: 3, mark });

  expect(await drain.set(true)).toMatchObject({
    outcome: 'refused',
    reason: expect.stringContaining('ENOSPC'),
  });
  expect([drain.state, ...steps]).toEqual(['none']);
});

test('the last server in service cannot be drained', () => {
  const witness = { raft: { memberKind: 'witness' }, mysql: { role: 'witness' } } as const;
  const cluster = clusterWith({}, { drain: 'drained' }, witness);

  expect(['n1', 'n2', 'n3', 'n4'].map((id) => drainRefusal(cluster, id))).toEqual([
    'no other voting node with a working MySQL server would be left in service',
    null,
    null,
    'it is not a member',
  ]);
});
