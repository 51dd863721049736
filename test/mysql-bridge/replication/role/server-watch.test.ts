import { expect, test } from 'vitest';
import { logIndex } from '../../../../raft/core/types.ts';
import { replica } from './test-bridge.ts';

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
