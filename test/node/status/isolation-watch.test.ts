import { setImmediate as settle } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import type { ClusterStatus } from '../../../node/cluster/status/node-status.ts';
import { nodeSchema } from '../../../node/config/config-schema.ts';
import { IsolationWatch } from '../../../node/status/isolation-watch.ts';
import { nodeId, term } from '../../../raft/core/types.ts';
import type { RaftStatus } from '../../../raft/raft-api.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { nodeStatus, raftStatus } from '../../support/node-status.ts';

/** The other nodes that answer a check, each with the leader that it knows. */
type Answers = Readonly<Record<string, string | null>>;

const { proxy, timings } = nodeSchema.unwrap().shape;
const peers = ['n1', 'n3'].map((id): RaftStatus['peers'][number] => ({
  id: nodeId(id),
  kind: 'voter',
  isConnected: false,
  isCaughtUp: null,
  matchIndex: null,
  appliedIndex: null,
}));

function clusterOf(answers: Answers): ClusterStatus {
  const nodes = Object.entries({ ...answers, n2: null }).map(([id, leader]) => {
    const raft = raftStatus({ leaderId: leader === null ? null : nodeId(leader) });
    return { kind: 'reached', id, status: { ...nodeStatus(), node: id, raft } } as const;
  });
  return { askedNode: 'n2', nodes };
}

/** n2 loses its leader, and checks once a second. Returns what it says after each check. */
async function lossesAfter(
  checks: readonly Answers[],
  leader = 'n1',
): Promise<readonly (string | null)[]> {
  const clock = new FakeClock();
  let answers: Answers = {};
  const watch = new IsolationWatch({
    config: { proxy: proxy.parse({}), timings: timings.parse({}) },
    raft: () => raftStatus({ id: nodeId('n2'), memberKind: 'voter', leaderId: null, peers }),
    peers: { status: () => Promise.resolve(clusterOf(answers)) },
    abdicate: () => undefined,
    onChange: () => undefined,
    clock,
    logger: silentLogger,
  });
  watch.observeLeader(leader);
  watch.observeLeader(null);
  const losses = [];
  for (answers of checks) {
    clock.advance(1000);
    await settle();
    losses.push(watch.loss);
  }
  watch.observeLeader('n3');
  clock.advance(10_000);
  await settle();
  return [...losses, watch.loss];
}

test('a leader that reaches nobody is isolated after the second check, until it has a leader', async () => {
  expect(await lossesAfter([{}, {}], 'n2')).toEqual([null, 'isolated', null]);
});

test('a follower that reaches nobody lets new sessions wait for one more check', async () => {
  expect(await lossesAfter([{}, {}, {}])).toEqual([null, null, 'isolated', null]);
});

test('a node that does not hear the leader of the others is isolated', async () => {
  expect(await lossesAfter([{ n3: 'n1' }, { n3: 'n1' }])).toEqual([null, 'isolated', null]);
});

test('a node among a majority without a leader is not isolated, even if single checks fail', async () => {
  const losses = await lossesAfter([{}, { n3: null }, {}, { n3: null }]);

  expect(losses).toEqual([null, null, 'lost', 'lost', null]);
});

test.each([
  ['for 15 seconds if it reaches nobody', {}, 15],
  ['only until it sees the leader of a later term', { n3: 'n1' }, 1],
])(
  'a node without a leader keeps its sessions %s',
  async (_, answers: Answers, expectedSeconds) => {
    const clock = new FakeClock();
    const reasons: string[] = [];
    const watch = new IsolationWatch({
      config: { proxy: proxy.parse({}), timings: timings.parse({}) },
      raft: () => raftStatus({ id: nodeId('n2'), term: term(0), leaderId: null, peers }),
      peers: { status: () => Promise.resolve(clusterOf(answers)) },
      abdicate: (reason) => reasons.push(reason),
      onChange: () => undefined,
      clock,
      logger: silentLogger,
    });
    watch.observeLeader('n2');
    watch.observeLeader(null);

    let seconds = 0;
    for (; watch.isPatient && seconds < 60; seconds += 1) {
      clock.advance(1000);
      await settle();
    }

    expect(seconds).toBe(expectedSeconds);
    expect(reasons).toHaveLength(Object.keys(answers).length);
  },
);
