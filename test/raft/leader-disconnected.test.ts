import { expect, test } from 'vitest';
import { nodeId } from '../../raft/core/types.ts';
import { config, LoneNode, type LoneNodeOptions } from './lone-node.ts';

const { electionTicksMin, electionTicksMax } = config;
const seeds = [1, 2, 3, 4, 5, 6, 7, 8];

function followerOfN2(options: LoneNodeOptions = {}): LoneNode {
  const node = new LoneNode({ term: 2, ...options });
  node.receiveAppend('n2', { term: node.status.term });
  node.persist();
  return node;
}

function disconnect(node: LoneNode, peer: string): LoneNode {
  node.step({ kind: 'peer-unreachable', peer: nodeId(peer) });
  return node;
}

function ticksUntilCampaign(node: LoneNode): number {
  let ticks = 0;
  for (; node.status.role === 'follower' && ticks < 10 * electionTicksMax; ticks += 1) node.tick();
  return ticks;
}

test.each(seeds)('followers take turns, in an order that changes with the term (%i)', (seed) => {
  const voters = ['n1', 'n2', 'n3', 'n4', 'n5'];
  const waits = [4, 5, 6, 7].map((term) =>
    ticksUntilCampaign(disconnect(followerOfN2({ voters, term, seed }), 'n2')),
  );

  expect(waits.map((ticks) => ticks - electionTicksMin)).toEqual([1, 5, 9, 13]);
});

test.each(seeds)('the loss of another follower changes no timeout (%i)', (seed) => {
  const ticks = ticksUntilCampaign(disconnect(followerOfN2({ seed }), 'n3'));

  expect(ticks).toBe(ticksUntilCampaign(followerOfN2({ seed })));
});

test.each(seeds)('a leader that is heard again gets the usual timeout (%i)', (seed) => {
  const nodes = [disconnect(followerOfN2({ seed }), 'n2'), followerOfN2({ seed })];
  for (const node of nodes) node.receiveAppend('n2', { term: 2 });

  const [reconnected, undisturbed] = nodes.map(ticksUntilCampaign);
  expect(reconnected).toBe(undisturbed);
});

test.each([
  ['has stepped down', { kind: 'step-down' }],
  ['has no running server', { kind: 'set-server-up', isServerUp: false }],
] as const)('a node that %s still lets the others go first', (_, input) => {
  const node = followerOfN2();
  node.step(input);

  expect(ticksUntilCampaign(disconnect(node, 'n2'))).toBeGreaterThanOrEqual(electionTicksMax);
});
