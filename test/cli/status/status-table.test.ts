import { stripVTControlCharacters } from 'node:util';
import { expect, test } from 'vitest';
import { withColours } from '../../../base/paint.ts';
import { fineSpanText } from '../../../base/span-text.ts';
import { renderStatus } from '../../../cli/status/status-table.ts';
import type { ClusterStatus } from '../../../node/cluster/status/node-status.ts';
import { logIndex } from '../../../raft/core/types.ts';
import { nodeStatus } from '../../support/node-status.ts';

const nowMs = 90_000;
const cluster: ClusterStatus = {
  askedNode: 'n1',
  nodes: [
    {
      kind: 'reached',
      id: 'n1',
      status: nodeStatus({
        node: 'n1',
        raft: { role: 'leader', commitIndex: logIndex(120_000) },
        mysql: { role: 'primary' },
      }),
    },
    {
      kind: 'reached',
      id: 'n2',
      status: nodeStatus({
        node: 'n2',
        mysql: { role: 'joining', health: 'starting', reason: 'following', complaints: ['late'] },
      }),
    },
    { kind: 'unreachable', id: 'n3', address: '127.0.0.1:7305', reason: 'ECONNREFUSED' },
  ],
};

test('the table lines up', () => {
  expect(renderStatus(cluster, { colours: false, nowMs }).split('\n')).toEqual([
    'node  raft         term  commit  behind  mysql    health    since  version',
    'n1    leader          3  120000       1  primary  ok         90 s  0.0.0',
    'n2    follower        3       8       1  joining  starting   90 s  0.0.0',
    'n3    unreachable     -       -       -  -        -             -  -',
  ]);
});

test('what does not fit into a terminal is left out, whatever names and numbers are', () => {
  const status = nodeStatus({
    node: 'a-database-node-of-frankfurt-with-a-long-name',
    raft: { role: 'pre-candidate', commitIndex: logIndex(123_456_789_012) },
    mysql: { role: 'handing-over', appliedIndex: 123_456_789_012, entriesBehind: 123_456 },
  });
  const nodes = [{ kind: 'reached' as const, id: status.node, status }];
  const lines = renderStatus({ askedNode: 'n1', nodes }, { colours: false, nowMs }).split('\n');
  expect(lines[0]).toMatch(/^node +raft +behind +mysql +health$/);
  for (const line of lines) expect(line.length).toBeLessThanOrEqual(80);
});

test('a follower that does not vote is shown with its kind of membership', () => {
  const words = [
    { memberKind: 'learner' as const },
    { memberKind: null, isRemoved: true },
    { memberKind: 'voter' as const, role: 'candidate' as const },
  ].map((raft) => {
    const status = nodeStatus({ node: 'n1', raft });
    const nodes = [{ kind: 'reached' as const, id: 'n1', status }];
    const table = renderStatus({ askedNode: 'n1', nodes }, { colours: false, nowMs });
    return table.split('\n')[1]?.split(/ +/)[1];
  });
  expect(words).toEqual(['learner', 'removed', 'candidate']);
});

test('colours are optional, and do not change the text', () => {
  const plain = renderStatus(cluster, { colours: false, nowMs });
  const coloured = withColours(renderStatus(cluster, { colours: true, nowMs }));
  expect(plain).not.toContain('\u001b');
  expect(coloured).toContain('\u001b[1m');
  expect(stripVTControlCharacters(coloured)).toBe(plain);
});

test.each([
  [-5, '0 ms'],
  [0, '0 ms'],
  [999, '999 ms'],
  [1000, '1 s'],
  [119_999, '120 s'],
  [120_000, '2 min'],
  [7_200_000, '2 h'],
  [172_800_000, '2 d'],
])('%d ms read as %s', (ms, text) => {
  expect(fineSpanText(ms)).toBe(text);
});

test('the lag in seconds has a column while a replica lags', () => {
  const tableWith = (lagSeconds: number): string => {
    const status = nodeStatus({ node: 'n2', mysql: { lagSeconds } });
    const nodes = [{ kind: 'reached', id: 'n2', status }] as const;
    return renderStatus({ askedNode: 'n2', nodes }, { colours: false, nowMs });
  };

  expect(tableWith(15.4)).toMatch(/ lag\n.* 15 s/);
  expect(tableWith(0.4)).not.toContain('lag');
});
