import { expect, test } from 'vitest';
import type { ServerActivity } from '../../../../mysql-bridge/server/mysql-server.ts';
import { summarize } from '../../../../node/cluster/status/cluster-summary.ts';
import type { MySqlStatus, NodeStatus } from '../../../../node/cluster/status/node-status.ts';
import { NodeProgress } from '../../../../node/cluster/status/server-progress.ts';
import { nodeStatus } from '../../../support/node-status.ts';

const gibibyte = 1024 ** 3;

function node(activity: Partial<ServerActivity>, mysql: Partial<MySqlStatus> = {}): NodeStatus {
  const usual = { seconds: 900, readBytes: 40 * gibibyte, writtenBytes: 2 * gibibyte };
  return nodeStatus({
    mysql: { ...mysql, activity: { phase: 'running', stalledSeconds: 0, ...usual, ...activity } },
  });
}

function summaryOf(status: NodeStatus) {
  const nodes = [{ kind: 'reached', id: status.node, status } as const];
  const { notices, problems } = summarize({ askedNode: status.node, nodes }, 900_000);
  return { notices, isStuck: problems.some(({ code }) => code === 'stands-still') };
}

test('a long recovery is a note while it makes progress, and a problem once it has stalled', () => {
  const starting = { role: 'starting', health: 'starting' } as const;
  const text =
    'its MySQL has been recovering from a crash for 15 min: it has read 40 GiB and written 2.0 GiB';
  expect(summaryOf(node({ phase: 'recovering' }, starting))).toEqual({
    notices: [{ node: 'n2', text }],
    isStuck: false,
  });
  expect(summaryOf(node({ phase: 'recovering', stalledSeconds: 70 }, starting))).toEqual({
    notices: [{ node: 'n2', text: `${text}; no progress for 70 s` }],
    isStuck: true,
  });
});

test('a running server and a quick start get no note', () => {
  expect(summaryOf(node({})).notices).toBeUndefined();
  expect(summaryOf(node({ phase: 'starting', seconds: 2 })).notices).toBeUndefined();
});

const failing = { problems: [{ code: 'server-down', text: '' }] } as const;

test.each([
  ['recovers', true, node({ phase: 'recovering' })],
  ['shuts down', true, node({ phase: 'stopping' })],
  ['applies one long statement', true, node({})],
  ['recovers for long after a failure', true, { ...node({ phase: 'recovering' }), ...failing }],
  ['hangs in its start', false, node({ phase: 'starting', stalledSeconds: 30 })],
  ['is started again and again', false, { ...node({ phase: 'starting', seconds: 1 }), ...failing }],
  ['is busy with a reader that blocks it', false, node({}, { heldBy: 'a session' })],
  ['reports no activity, and applies nothing', false, nodeStatus()],
])('a server that %s makes progress: %s', (_what, expected, status) => {
  const progress = new NodeProgress();
  progress.hasAdvanced(status, 100);
  expect(progress.hasAdvanced(status, 100)).toBe(expected);
});

test('applied entries are progress only up to the goal', () => {
  const progress = new NodeProgress();
  const advances = [98, 100, 200].map((appliedIndex) =>
    progress.hasAdvanced(node({}, { appliedIndex }), 100),
  );
  expect(advances).toEqual([true, true, false]);
});
