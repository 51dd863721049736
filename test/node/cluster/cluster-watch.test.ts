import { expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import { firstCommitMsMax } from '../../../mysql-bridge/replication/role/first-commit.ts';
import { ClusterWatch, reasonText } from '../../../node/cluster/cluster-watch.ts';
import type { ClusterStatus } from '../../../node/cluster/status/node-status.ts';
import { logIndex, nodeId, term } from '../../../raft/core/types.ts';
import { ArrayRaft } from '../../support/array-raft.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { nodeStatus } from '../../support/node-status.ts';

/** One node, which leads and serves, or does not. */
function clusterOf(isServing: boolean): ClusterStatus {
  const status = nodeStatus({
    node: 'n1',
    raft: isServing
      ? { id: nodeId('n1'), role: 'leader', leaderId: nodeId('n1') }
      : { role: 'candidate', leaderId: null },
  });
  const proxy = { ...status.proxy, isGateOpen: isServing };
  return { askedNode: 'n1', nodes: [{ kind: 'reached', id: 'n1', status: { ...status, proxy } }] };
}

async function pass(clock: FakeClock, ms: number): Promise<void> {
  clock.advance(ms);
  await new Promise(setImmediate);
}

test('the watch polls more often without writes, soon for a new leader, and not after it is closed', async () => {
  const clock = new FakeClock();
  let isServing = false;
  const observed: (string | null)[] = [];
  const watch: ClusterWatch = new ClusterWatch({
    peers: { status: () => Promise.resolve(clusterOf(isServing)) },
    clock,
    logger: silentLogger,
  });
  watch.subscribe(() => observed.push(watch.reason));
  const running = watch.run();
  await pass(clock, 0);
  expect(observed).toEqual(['no leader is elected']);
  expect(watch.writes.arePossible).toBe(false);

  isServing = true;
  await pass(clock, 1000);
  expect(observed.at(-1)).toBeNull();
  expect(watch.writes.arePossible).toBe(true);

  isServing = false;
  await pass(clock, 1000);
  expect(observed).toHaveLength(2);
  watch.observeLeader(new ArrayRaft());
  await pass(clock, firstCommitMsMax);
  expect(observed).toHaveLength(3);

  watch.close();
  await running;
  expect(observed).toHaveLength(3);
});

test('an election causes one poll after the first commit, or an earlier one if it takes long', async () => {
  const clock = new FakeClock();
  const events: string[] = [];
  const peers = { status: () => Promise.resolve(clusterOf(true)) };
  const watch = new ClusterWatch({ peers, clock, logger: silentLogger });
  const raft = new ArrayRaft();
  raft.onChange(() => watch.observeLeader(raft));
  const running = watch.run();
  watch.observeLeader(raft);
  await pass(clock, 1000);
  watch.subscribe(() => events.push('poll'));
  watch.onLeaderChange(() => events.push(`leader ${raft.status.leaderId}`));

  raft.change({ leaderId: null, term: term(2), isTailDecided: false });
  await pass(clock, 100);
  raft.change({ leaderId: nodeId('n3') });
  raft.change({ isTailDecided: true, commitIndex: logIndex(1) });
  await pass(clock, 200);
  expect(events.splice(0)).toEqual(['leader null', 'leader n3']);
  raft.change({ commitIndex: logIndex(2) });
  await pass(clock, 0);
  expect(events.splice(0)).toEqual(['poll']);
  await pass(clock, 1000);
  raft.change({ leaderId: null });
  await pass(clock, 200);
  expect(events).toEqual(['leader null', 'poll']);

  watch.close();
  await running;
});

test('periodic subscribers share the polls, and are not called more often when polls are', async () => {
  const clock = new FakeClock();
  let isServing = true;
  let polls = 0;
  const status = (): Promise<ClusterStatus> => {
    polls += 1;
    return Promise.resolve(clusterOf(isServing));
  };
  const watch = new ClusterWatch({ peers: { status }, clock, logger: silentLogger });
  const calls: string[] = [];
  for (const name of ['one', 'other']) watch.subscribeEvery(5000, () => calls.push(name));
  const running = watch.run();
  await pass(clock, 0);
  isServing = false;
  await pass(clock, 5000);
  expect([polls, calls]).toEqual([2, ['one', 'other']]);

  for (let second = 0; second < 5; second += 1) await pass(clock, 1000);
  expect([polls, calls.length]).toEqual([7, 4]);

  watch.close();
  await running;
});

test('the reason for clients fits into an error, and keeps the cause', () => {
  const problem = { code: 'other', level: 'warn', nodes: ['n1'], advice: '', command: '' } as const;
  const summary = {
    areWritesPossible: false,
    since: null,
    reason: 'no leader is elected',
    primary: null,
    leaders: [],
    failuresSurvived: 0,
  };
  const text = (words: string): string =>
    reasonText({ ...summary, problems: [{ ...problem, text: words }] });
  expect(text('the disk\n is full')).toBe('no leader is elected; n1: the disk is full');
  expect(text('word '.repeat(200)).length).toBeLessThanOrEqual(300);
  const problems = [
    { ...problem, code: 'server-down', text: 'word '.repeat(200) },
    { ...problem, code: 'disk-full', text: 'the disk is full' },
  ] as const;
  expect(reasonText({ ...summary, problems })).toContain('n1: the disk is full');
});
