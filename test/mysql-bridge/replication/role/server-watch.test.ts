import { expect, test, vi } from 'vitest';
import { logIndex } from '../../../../raft/core/types.ts';
import { replica, type TestNode } from './test-bridge.ts';

test('a replica that gets nothing of the log is reported, even while reads of the log hang', async () => {
  await using node = await replica();
  const { ledger, raft, server } = node.world;
  const reads = Promise.withResolvers<void>();
  Object.assign(server, { progress: 0 });
  await node.pass(40_000);
  const atRest = node.bridge.status.complaints;

  ledger.caughtUpTo = () => reads.promise;
  raft.change({ commitIndex: logIndex(1000), lastIndex: logIndex(1000) });
  await node.pass(40_000);
  const stalled = node.bridge.status.complaints;
  Object.assign(server, { progress: 1 });
  reads.resolve();
  await node.pass(3000);

  expect(atRest).toEqual([]);
  expect(stalled).toEqual([expect.stringContaining('replication makes no progress')]);
  expect(node.bridge.status).toMatchObject({ complaints: [], state: { kind: 'replica' } });
});

/** One letter for each pulse: `c` if it asks for the counters of semisync, and otherwise a dot. */
async function pulsesOf(node: TestNode, ms: number): Promise<string> {
  using pulse = vi.spyOn(node.world.admin, 'pulse');
  await node.pass(ms);
  return pulse.mock.calls.map(([{ withSemisync }]) => (withSemisync ? 'c' : '.')).join('');
}

test('an idle replica keeps its pulse, and gets all checks in one of ten until its log grows', async () => {
  await using node = await replica();
  const idle = await pulsesOf(node, 7000);
  node.world.raft.change({ lastIndex: logIndex(1000) });
  const behind = await pulsesOf(node, 5000);

  expect(idle).toBe('ccccccccccccc.........c.........c..');
  expect(behind).toBe('c'.repeat(25));
});
