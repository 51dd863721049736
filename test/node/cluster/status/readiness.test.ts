import { expect, test } from 'vitest';
import { reachedOf } from '../../../../node/cluster/status/node-status.ts';
import { startObstacle } from '../../../../node/cluster/status/readiness.ts';
import { membershipOfVoters } from '../../../../raft/core/membership.ts';
import { nodeId } from '../../../../raft/core/types.ts';
import { clusterWith, type NodeChange } from '../../../support/cluster-status.ts';

const alone = { raft: { membership: membershipOfVoters([nodeId('n1')]) } };

test.each<[string, string, NodeChange | string, NodeChange]>([
  ['has caught up', 'nothing', {}, {}],
  ['is drained', 'nothing', {}, { drain: 'drained' }],
  ['is behind', 'itself', {}, { mysql: { hasCaughtUp: false } }],
  ['has a new disk', 'itself', {}, { raft: { waitsFor: [] } }],
  ['is cut off from a running leader', 'itself', {}, { raft: { leaderId: null } }],
  ['is the first to start', 'others', 'ECONNREFUSED', { raft: { leaderId: null } }],
  ['was not added yet', 'others', alone, { raft: { leaderId: null } }],
])('the start of a node that %s waits for %s', (_what, expected, leader, own) => {
  const cluster = clusterWith(leader, { mysql: { hasCaughtUp: true }, ...own });

  const obstacle = reachedOf(cluster)
    .map((status) => startObstacle(status, cluster))
    .at(-1);

  expect(obstacle?.needsOthers).toBe({ itself: false, others: true }[expected]);
});
