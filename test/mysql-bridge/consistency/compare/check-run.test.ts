import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type {
  CheckProgress,
  CheckReport,
} from '../../../../mysql-bridge/consistency/compare/check-report.ts';
import { runCheck } from '../../../../mysql-bridge/consistency/compare/check-run.ts';
import {
  contentWeightOf,
  weightOf,
} from '../../../../mysql-bridge/consistency/compare/core/compared-name.ts';
import { noMentions } from '../../../../mysql-bridge/consistency/compare/core/mentions.ts';
import { wholeScope } from '../../../../mysql-bridge/consistency/compare/core/statement-scope.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { type FakeNode, InstantClock, threeNodes as three } from './fake-nodes.ts';

function check(nodes: readonly FakeNode[], change = {}): Promise<CheckReport> {
  return runCheck({
    nodes,
    clock: new InstantClock(),
    wanted: [],
    isBackground: false,
    signal: new AbortController().signal,
    onProgress: () => undefined,
    ...change,
  });
}

test('nodes with the same rows are equal, and every row is counted', async () => {
  const nodes = three();
  expect(await check(nodes)).toMatchObject({
    outcome: 'equal',
    nodes: ['n1', 'n2', 'n3'],
    primary: 'n1',
    tables: [{ name: 'shop.orders', rows: 5000, result: 'equal' }],
    notCompared: [],
  });
  expect(nodes[0].asked.at(-1)).toBe('end');
});

test.for([
  ['changed', (rows: Map<number, string>) => rows.set(3333, 'other'), 'id > 3332 and id <= 3333'],
  ['missing', (rows: Map<number, string>) => rows.delete(3333), 'id > 3332 and id <= 3333'],
  ['one too many', (rows: Map<number, string>) => rows.set(9999, 'more'), 'id > 5000'],
] as const)(
  'a row that is %s on a follower is named, and a server that SQL cannot repair is rebuilt',
  async ([, harm, keys]) => {
    const nodes = three();
    harm(nodes[1].rows);
    nodes[1].fault = (name) => (name === 'repair' ? ['never', 'shop.orders has a trigger'] : null);
    const report = await check(nodes);
    expect(report).toMatchObject({
      outcome: 'differ',
      differences: [
        { name: 'shop.orders', what: 'rows', keys, verdict: 'followers-odd', odd: ['n2'] },
      ],
      rebuilds: [{ node: 'n2', refusal: null }],
    });
    const [first = 0, second = 0] = report.differences[0]?.seenAt ?? [];
    expect(second).toBeGreaterThan(first);
    expect(nodes.map(({ rebuiltFor }) => rebuiltFor)).toEqual([[], ['shop.orders'], []]);
  },
);

test('nothing is rebuilt if the primary has diverged, or no two nodes agree', async () => {
  const nodes = three();
  nodes[0].rows.set(7, 'other');
  expect(await check(nodes)).toMatchObject({
    outcome: 'differ',
    differences: [{ verdict: 'primary-odd', odd: ['n1'] }],
    rebuilds: [],
  });
  nodes[1].rows.set(7, 'yet another');
  expect(await check(nodes)).toMatchObject({
    differences: [{ verdict: 'undecided', odd: ['n1', 'n2', 'n3'] }],
    rebuilds: [],
  });
});

test('a difference that is gone in the second comparison is not reported', async () => {
  const nodes = three();
  nodes[1].rows.set(7, 'other');
  let views = 0;
  nodes[0].onView = () => {
    views += 1;
    if (views === 2) nodes[1].rows.set(7, 'row 7');
  };
  expect(await check(nodes)).toMatchObject({ outcome: 'equal', rebuilds: [] });
});

test('a differing definition is reported, and the rows of that table are not compared', async () => {
  const nodes = three();
  nodes[2].definition = 'CREATE OTHER TABLE';
  expect(await check(nodes)).toMatchObject({
    differences: [{ kind: 'table', what: 'definition', keys: null, odd: ['n3'] }],
    tables: [],
  });
});

test('a definition that statements keep changing is not compared, and no node is rebuilt', async () => {
  const nodes = three();
  nodes[2].definition = 'CREATE OTHER TABLE';
  nodes[1].isChanged = () => true;

  expect(await check(nodes)).toMatchObject({
    differences: [],
    notCompared: [{ name: 'shop.orders', reason: expect.stringContaining('kept changing it') }],
    rebuilds: [],
  });
});

test('rows of a table that statements keep changing are not compared, and are not repaired', async () => {
  const nodes = three();
  nodes[2].rows.set(7, 'of another table');
  nodes[0].isChanged = () => true;

  expect(await check(nodes)).toMatchObject({
    differences: [],
    notCompared: [{ name: 'shop.orders', reason: expect.stringContaining('kept changing it') }],
  });
  expect(nodes[2].asked).not.toContain('repair');
});

test('a differing definition counts once no statement has changed it since the first of two reads', async () => {
  const nodes = three();
  nodes[2].definition = 'CREATE OTHER TABLE';
  const statementIndex = nodes[0].index + 3;
  nodes[0].isChanged = (_, after) => after < statementIndex;

  expect((await check(nodes)).differences).toMatchObject([
    { odd: ['n3'], seenAt: [statementIndex, statementIndex + 1] },
  ]);
});

test.for([
  ['unreachable', 'n3 does not answer'],
  ['moment', 'n3 is behind'],
] as const)(
  'a node that cannot be compared is named, and nothing is called equal: %s',
  async ([kind, reason]) => {
    const nodes = three();
    nodes[2].fault = () => [kind, reason];
    expect(await check(nodes)).toMatchObject({
      outcome: 'not-compared',
      nodes: ['n1', 'n2'],
      notCompared: [{ name: null, node: 'n3', reason }],
    });
    // Two that differ say nothing about which of them is right.
    nodes[1].rows.delete(7);
    expect(await check(nodes)).toMatchObject({ outcome: 'differ', rebuilds: [] });
  },
);

test.for([{ method: 1 }, { revision: 4 }])(
  'a node that names %o is not compared, and not rebuilt',
  async (named) => {
    const nodes = three();
    Object.assign(nodes[2], named);
    nodes[2].definition = 'another digest of the same table';
    expect(await check(nodes)).toMatchObject({
      outcome: 'not-compared',
      nodes: ['n1', 'n2'],
      notCompared: [{ node: 'n3', reason: 'n3 runs another version of binraft' }],
      rebuilds: [],
    });
  },
);

test('a table that cannot be compared is named with its reason', async () => {
  const nodes = three();
  const reason = 'column odd is of type hologram, which cannot be compared';
  nodes[1].fault = (name) => (name === 'hash' ? ['never', reason] : null);
  expect(await check(nodes)).toMatchObject({
    outcome: 'not-compared',
    nodes: ['n1', 'n2', 'n3'],
    notCompared: [{ name: 'shop.orders', node: null, reason }],
  });
});

test('a transient failure is retried, and an unknown table name is reported', async () => {
  const nodes = three();
  let faults = 3;
  nodes[1].fault = (name) => {
    if (name !== 'hash' || faults === 0) return null;
    faults -= 1;
    return ['moment', 'its definition has changed'];
  };
  expect(await check(nodes)).toMatchObject({ outcome: 'equal' });
  expect(await check(nodes, { wanted: [{ schema: 'shop', name: 'odrers' }] })).toMatchObject({
    outcome: 'not-compared',
    notCompared: [{ name: 'shop.odrers', reason: 'there is no such schema or table' }],
  });
});

test('a single node cannot be compared', async () => {
  const [first] = three();
  expect(await check([first])).toMatchObject({ outcome: 'not-compared', tables: [] });
});

test.for([
  { isAdvancing: true, report: { outcome: 'equal' } },
  {
    isAdvancing: false,
    report: {
      notCompared: [{ reason: expect.stringMatching(/n3 has made no progress/) }],
    },
  },
])('a read of an hour fails only without progress: %o', async ({ isAdvancing, report }) => {
  const nodes = three(10);
  const clock = new FakeClock();
  nodes[2].onAsk = ({ name }) => (name === 'hash' ? clock.delay(3_600_000) : undefined);
  let found: CheckReport | null = null;
  const checked = check(nodes, { clock }).then((ended) => {
    found = ended;
  });

  while (found === null) {
    await setImmediate();
    clock.advance(1000);
    if (isAdvancing) nodes[2].work += 1;
  }

  await checked;
  expect(found).toMatchObject(report);
});

test('a backlog of statements about small tables asks nothing that a full check does not', async () => {
  const requestsOf = async (change: object): Promise<readonly string[]> => {
    const nodes = three(10);
    const requests: string[] = [];
    for (const node of nodes) {
      node.tables = new Map(Array.from({ length: 150 }, (_, at) => [`t${at}`, 0]));
    }
    nodes[1].onAsk = ({ name, with: details }) => {
      requests.push(JSON.stringify([name, { ...details, mentions: undefined }]));
      return undefined;
    };
    expect((await check(nodes, change)).tables).toHaveLength(150);
    return requests;
  };
  const scope = { ...wholeScope, allRows: noMentions };

  const backlog = await requestsOf({ scope, statementsAfter: 1, isBacklog: true });

  expect(backlog).toEqual((await requestsOf({})).filter((one) => !one.startsWith('["indexes"')));
});

test('requests have the fields that version 0.7.0 reads', async () => {
  const nodes = three(10);
  const requests: unknown[] = [];
  for (const node of nodes) node.onAsk = (request) => void requests.push(request);

  await check(nodes);

  for (const [name, fields] of [
    ['begin', { method: 2, isPolling: true }],
    ['lead', { rowFormat: 2 }],
    ['join', { rowFormat: 2 }],
  ] as const)
    expect(requests).toContainEqual({ name, session: '', with: expect.objectContaining(fields) });
});

/** Its time passes only in delays of less than the poll of a request, which end at once. */
class SkippingClock extends FakeClock {
  override delay(ms: number, options = {}): Promise<void> {
    if (ms >= 1000) return super.delay(ms, options);
    this.advance(ms);
    return Promise.resolve();
  }
}

test.for([
  { away: 0, workedMs: 20_000, awayMs: 90_000, outcome: 'equal' },
  { away: 2, workedMs: 20_000, awayMs: 90_000, outcome: 'equal' },
  { away: 2, workedMs: 100, awayMs: 90_000, outcome: 'not-compared' },
  { away: 2, workedMs: 50_000, awayMs: 400_000, outcome: 'not-compared' },
] as const)('a check waits for an absent node if it has work to lose: %o', async (given) => {
  const nodes = three(10);
  const clock = new SkippingClock();
  let backMs = 0;
  nodes[given.away].fault = (name) => {
    if (name === 'hash' && backMs === 0) {
      clock.advance(given.workedMs);
      backMs = clock.monotonicMs() + given.awayMs;
    }
    return clock.monotonicMs() < backMs ? ['unreachable', 'no answer'] : null;
  };

  expect((await check(nodes, { clock })).outcome).toBe(given.outcome);
});

test('an abandoned check ends on all nodes, in the middle of a read', async () => {
  const nodes = three(10);
  const stop = new AbortController();
  nodes[0].onAsk = ({ name }) => (name === 'hash' ? new Promise(() => stop.abort()) : undefined);

  await expect(check(nodes, { signal: stop.signal })).rejects.toThrow('aborted');

  expect(nodes.map(({ asked }) => asked.at(-1))).toEqual(['end', 'end', 'end']);
});

test('the progress of a check counts bytes and indexes as well as rows', async () => {
  const nodes = three(2000);
  for (const node of nodes) {
    node.estimate = 2000;
    node.tables.set('pictures', 0);
    node.bytes.set('pictures', 2000 * 100_000);
  }
  const shares: number[] = [];
  const onProgress = ({ doing, share }: CheckProgress): unknown =>
    doing === 'shop.pictures' && shares.push(share);

  await check(nodes, { onProgress });

  // The pages are verified before the rows are read.
  expect(shares).toEqual([0, 0, 0.55].map((share) => expect.closeTo(share, 1)));
  const indexed = { rows: 1e6, indexes: 4 };
  expect(contentWeightOf(indexed, { pages: 0, rows: 1e6 })).toBeLessThan(weightOf([indexed]) / 3);
});
