import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { renderHeadline, renderProblems } from '../../../cli/text/status-text.ts';
import type { ClusterSummary } from '../../../node/cluster/status/cluster-summary.ts';
import { problemCodes, problemOf } from '../../../node/cluster/status/problems.ts';

const style = { colours: false, nowMs: Date.parse('2026-12-18T17:57:00Z') };
const well: ClusterSummary = {
  areWritesPossible: true,
  since: '2026-12-18T17:52:00Z',
  reason: null,
  primary: 'n2',
  leaders: ['n2'],
  failuresSurvived: 1,
  problems: [],
};
const lost = { areWritesPossible: false, leaders: [], primary: null, reason: 'nobody leads' };

test.each<[Partial<ClusterSummary>, string]>([
  [{}, 'Writes are possible on n2 since 17:52 UTC (5 min). 1 more node may fail.'],
  [
    { failuresSurvived: 0, since: '2026-12-11T17:52:00Z' },
    'Writes are possible on n2 since 2026-12-11 17:52 UTC (7 d). No further node may fail.',
  ],
  [{ since: null, takeOverSeconds: 1.9 }, 'Writes are possible on n2. 1 more node may fail.'],
  [
    { since: null, takeOverSeconds: 12.3 },
    'Writes are possible on n2. 1 more node may fail. Replicas are behind: a failover now would wait about 12 s.',
  ],
  [lost, 'No writes since 17:52 UTC (5 min): nobody leads.'],
  [{ ...lost, since: null }, 'No writes: nobody leads.'],
  [{ leaders: ['n1', 'n2'] }, '2 nodes lead, n1 and n2: possible split brain, see below.'],
])('the first line says whether writes are possible %#', (change, text) => {
  expect(renderHeadline({ ...well, ...change }, style).replaceAll('\n', ' ')).toBe(text);
});

test('a problem is a cause and the next command, within 80 columns', () => {
  const files = {
    config: "/srv/it's here/node.yaml",
    data: '/srv',
    clusterSecret: '/srv/secret',
    mysqldLog: '/srv/a/rather/long/path/of/a/folder/that/somebody/made/mysql/log/mysqld.log',
  };
  const down = { code: 'unreachable', nodes: ['n3'], text: 'no answer\nfor 1500 ms.' } as const;
  const broken = { code: 'server-down', nodes: ['n1'], text: 'word '.repeat(40) } as const;
  const context = { pid: 7, admin: '127.0.0.1:7105', files };
  const text = renderProblems([problemOf(down, context), problemOf(broken, context)], style);
  expect(text.split('\n').slice(0, 3)).toEqual([
    'n3: no answer for 1500 ms.',
    '  Check its host and the network. If the node is not running, start it:',
    "    npm run -s binraft -- node --config '/srv/it'\\''s here/node.yaml'",
  ]);
  // A path is not cut: it is there to be copied.
  for (const line of text.split('\n').filter((one) => !one.includes(files.mysqldLog)))
    expect(line.length).toBeLessThanOrEqual(80);
});

test('docs/operating/status.md has a heading for each problem', () => {
  const page = readFileSync(new URL('../../../docs/operating/status.md', import.meta.url), 'utf8');
  const headings = [...page.matchAll(/^### `([a-z-]+)`/gm)].map(([, code]) => code);
  expect(headings.sort()).toEqual([...problemCodes].sort());
});
