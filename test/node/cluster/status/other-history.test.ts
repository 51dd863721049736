import { expect, test } from 'vitest';
import type { ClusterLink } from '../../../../node/cluster/cluster-link.ts';
import { withoutOutsiders } from '../../../../node/cluster/outsiders.ts';
import { summarize } from '../../../../node/cluster/status/cluster-summary.ts';
import type { MemberStatus } from '../../../../node/cluster/status/node-status.ts';
import { otherHistoryReason } from '../../../../node/cluster/status/other-history.ts';
import { nodeStatus } from '../../../support/node-status.ts';

const reached = (id: string): MemberStatus => ({
  kind: 'reached',
  id,
  status: nodeStatus({ node: id, raft: { leaderId: null } }),
});
const silent = (id: string, reason: string): MemberStatus => ({
  kind: 'unreachable',
  id,
  address: id,
  reason,
});
const foreign = (id: string): MemberStatus => silent(id, otherHistoryReason);

function problemsOf(...nodes: MemberStatus[]) {
  return summarize({ askedNode: 'n1', nodes }, 0).problems;
}

test('both sides name the node that is in the minority', () => {
  const views = [
    problemsOf(reached('n1'), foreign('n2'), foreign('n3')),
    problemsOf(foreign('n1'), reached('n2'), reached('n3')),
  ];

  for (const problems of views)
    expect(problems).toMatchObject([
      {
        code: 'other-history',
        nodes: ['n1'],
        text: expect.stringMatching(/^it does not belong .* than that of n2 and n3/),
        advice: expect.stringContaining('move its data aside'),
      },
    ]);
});

test('without a majority on either side, no node is told to give up its data', () => {
  const problems = problemsOf(reached('n1'), foreign('n2'), silent('n3', 'ECONNREFUSED'));

  expect(problems.find(({ code }) => code === 'other-history')).toMatchObject({
    text: expect.stringContaining('Neither side has a majority'),
    advice: expect.stringMatching(/^Change no data directory yet/),
  });
});

test('a member with another history is asked for no status, log entry or data', async () => {
  const link = withoutOutsiders({} as ClusterLink, (id) => id === 'n2');
  const peer = { id: 'n2', host: 'n2', adminPort: 1 };

  expect(await link.send(peer, { kind: 'log-entry', index: 1 }, { timeoutMs: 1 })).toEqual({
    kind: 'rejected',
    reason: otherHistoryReason,
  });
  await expect(link.openTunnel(peer, {} as never)).rejects.toThrow(otherHistoryReason);
  await expect(link.openCopy(peer, {} as never, AbortSignal.abort())).rejects.toThrow(
    otherHistoryReason,
  );
});
