import { expect, test } from 'vitest';
import { chooseSuccessor } from '../../../node/cluster/status/successor.ts';
import { clusterWith, type NodeChange, syncing } from '../../support/cluster-status.ts';
import { verifying, withData } from '../../support/data-states.ts';
import { ElectedNode } from './elected-node.ts';

const inDoubt = withData['in-doubt'];
const newer = { mysql: { version: '9.7.4' } };
const starting = { mysql: { role: 'starting' } };
const tie = verifying({ disputes: [{ name: 'd.t', detail: '', odd: ['n2'], ruling: 'tied' }] });

function elected(own: NodeChange, other: NodeChange): ElectedNode {
  return new ElectedNode('n2', clusterWith('dead', own, other));
}

test('among equal nodes, a new leader asks nobody', async () => {
  const node = elected({}, {});

  expect([await node.lead('election'), node.polls]).toEqual([['n2', 0], 0]);
});

test.each([inDoubt, withData.differs, { drain: 'drained' }] as const)(
  'a node that a crashed primary chose by an outdated rank hands over (%#)',
  async (change) => {
    const node = elected({}, {});
    node.cluster = clusterWith('dead', change, {});

    expect(await node.lead('transfer')).toEqual(['n3', 0]);
  },
);

test.each([inDoubt, newer])(
  'a promotion that cannot be undone waits for a server that starts (%#)',
  async (own) => {
    const node = elected(own, starting);
    void node.clock.delay(4000).then(() => {
      node.cluster = clusterWith('dead', own, {});
    });

    expect(await node.lead('election')).toEqual(['n3', 4]);
  },
);

test.each<[string, NodeChange, NodeChange, readonly [string, number]]>([
  ['a doubt waits ten seconds at most', inDoubt, starting, ['n2', 10]],
  [
    'a doubt does not wait for a long backlog',
    inDoubt,
    { mysql: { takeOverSeconds: 60 } },
    ['n2', 0],
  ],
  [
    'a known difference gives way to any backlog',
    withData.differs,
    { mysql: { takeOverSeconds: 60 } },
    ['n3', 0],
  ],
  ['a drain waits for no start', { drain: 'drained' }, starting, ['n2', 0]],
  ['a doubt that all share changes nothing', inDoubt, inDoubt, ['n2', 0]],
  [
    'a shared doubt is not a reason to wait',
    inDoubt,
    { ...inDoubt, ...starting, priority: 9 },
    ['n2', 0],
  ],
  ['a learner is not an alternative', inDoubt, { raft: { memberKind: 'learner' } }, ['n2', 0]],
  ['a node that stops is not an alternative', newer, { drain: 'stopping' }, ['n2', 0]],
])('%s', async (_what, own, other, outcome) => {
  expect(await elected(own, other).lead('election')).toEqual(outcome);
});

test('a better node that never takes over does not leave the cluster without a primary', async () => {
  const node = elected(inDoubt, {});
  node.areTransfersIgnored = true;

  expect(await node.lead('election')).toEqual(['n2', 10]);
});

test('leadership that keeps coming back stays in the end, but not merely after a long outage', async () => {
  const node = elected(inDoubt, {});
  const primaries: string[] = [];

  for (let round = 0; round < 6; round += 1) {
    primaries.push((await node.lead('transfer'))[0]);
    node.clock.advance(3_600_000);
  }

  expect(primaries).toEqual(['n3', 'n3', 'n3', 'n3', 'n3', 'n2']);
});

test('a crash of the primary decides no tie for the node in doubt', async () => {
  const node = new ElectedNode('n2', clusterWith({ ...tie, ...starting }, inDoubt, 'dead'));
  void node.clock.delay(3000).then(() => {
    node.cluster = clusterWith({ ...tie, mysql: { role: 'replica' } }, inDoubt, 'dead');
  });

  expect(await node.lead('transfer')).toEqual(['n1', 3]);
});

test.each<[string, NodeChange, NodeChange, boolean]>([
  ['a lower priority', {}, { priority: 0 }, true],
  ['suspect files', {}, withData.suspect, true],
  ['doubtful data that an operator has to decide about', tie, inDoubt, true],
  ['doubtful data', {}, inDoubt, false],
  ['data that differs', {}, withData.differs, false],
  ['a slow disk', syncing(1), syncing(300), false],
  ['a full disk', {}, { space: { level: 'full', refusesWrites: false } }, false],
  ['a newer MySQL', {}, newer, false],
])(
  'a switchover to a node with %s is accepted only if that node then serves',
  async (_what, own, target, isAccepted) => {
    const cluster = clusterWith(own, target, {});

    const { kind } = chooseSuccessor(cluster.nodes, { self: 'n1', target: 'n2', takeOverMsMax: 1 });
    const [primary] = await new ElectedNode('n2', cluster).lead('transfer');

    expect([kind === 'ready', primary === 'n2']).toEqual([isAccepted, isAccepted]);
  },
);
