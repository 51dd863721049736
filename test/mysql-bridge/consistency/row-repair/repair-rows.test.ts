import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import type { CheckReport } from '../../../../mysql-bridge/consistency/compare/check-report.ts';
import {
  type CheckRunOptions,
  runCheck,
} from '../../../../mysql-bridge/consistency/compare/check-run.ts';
import { keepPrimary } from '../../../../mysql-bridge/consistency/compare/keep-primary.ts';
import { type FakeNode, InstantClock, threeNodes } from '../compare/fake-nodes.ts';

function three(rowCount = 200): ReturnType<typeof threeNodes> {
  return threeNodes(rowCount);
}

function check(nodes: readonly FakeNode[]): Promise<CheckReport> {
  return runCheck(optionsOf(nodes));
}

function optionsOf(nodes: readonly FakeNode[]): CheckRunOptions {
  return {
    nodes,
    clock: new InstantClock(),
    wanted: [],
    isBackground: false,
    signal: new AbortController().signal,
    onProgress: () => undefined,
  };
}

test('a repair is not committed if a statement has changed its table meanwhile', async () => {
  const nodes = three();
  nodes[1].rows.set(100, 'other');
  nodes[0].isChanged = () => nodes[1].asked.includes('repair');

  expect((await check(nodes)).rebuilds).toEqual([
    { node: 'n2', refusal: 'a statement changed shop.orders during its repair' },
  ]);

  expect([nodes[1].rows.get(100), nodes[1].rebuiltFor]).toEqual(['other', []]);
});

test('one transaction repairs a follower, whichever of its rows differ', async () => {
  const harm = fc.tuple(fc.integer({ min: -5, max: 205 }), fc.constantFrom('other', null));
  await fc.assert(
    fc.property(fc.array(harm, { maxLength: 30 }), async (harms) => {
      const nodes = three();
      for (const [key, value] of [...harms, [100, 'other'] as const])
        if (value === null) nodes[1].rows.delete(key);
        else nodes[1].rows.set(key, value);
      let commits = 0;
      nodes[1].onAsk = (request) => {
        if (request.name === 'repair' && request.with.step === 'commit') commits += 1;
        return undefined;
      };

      expect(await check(nodes)).toMatchObject({ repairs: [{ node: 'n2' }], rebuilds: [] });

      expect([nodes[1].rows, commits]).toEqual([nodes[0].rows, 1]);
    }),
    { numRuns: 15 },
  );
});

test('the number of requests for one wrong row hardly grows with the table', async () => {
  const nodes = three(5000);
  nodes[1].rows.set(3333, 'other');

  await check(nodes);

  expect(nodes[1].asked.filter((name) => name === 'repair')).toHaveLength(5);
  expect(nodes[1].asked.filter((name) => name === 'hash').length).toBeLessThan(80);
});

test('a follower keeps its data if the primary is outvoted in a later range', async () => {
  const nodes = three();
  nodes[1].rows.set(10, 'other');
  nodes[0].rows.delete(150);

  const { rebuilds } = await check(nodes);

  expect(rebuilds).toEqual([{ node: 'n2', refusal: expect.stringContaining('do not confirm') }]);
  expect([nodes[1].rows.get(10), nodes[1].rebuiltFor]).toEqual(['other', []]);
});

test.for([
  { fault: 'moment', times: 2, rebuiltFor: [] },
  { fault: 'moment', times: 3, rebuiltFor: ['shop.orders'] },
  { fault: 'never', times: 1, rebuiltFor: ['shop.orders'] },
] as const)('a copy is the last resort: %o', async ({ fault, times, rebuiltFor }) => {
  const nodes = three();
  nodes[1].rows.delete(10);
  let left: number = times;
  nodes[1].fault = (name) => (name === 'repair' && left-- > 0 ? [fault, 'not now'] : null);

  await check(nodes);

  expect([nodes[1].rebuiltFor, nodes[1].rows.has(10)]).toEqual([rebuiltFor, times === 2]);
});

test('a follower that is lost during its repair is not told to rebuild', async () => {
  const nodes = three();
  nodes[1].rows.delete(10);
  nodes[1].fault = () => (nodes[1].asked.includes('repair') ? ['unreachable', 'no answer'] : null);

  expect(await check(nodes)).toMatchObject({ rebuilds: [{ refusal: 'no answer' }] });

  expect(nodes[1].asked).not.toContain('rebuild');
});

test.for([
  { command: 'check', keys: [1990], distant: 500 },
  { command: 'check', keys: [3, 7], distant: 1500 },
  { command: 'keep', keys: [3, 7], distant: 1500 },
  { command: 'keep', keys: [1981, 1983, 1985, 1987, 1989, 1991, 1993], distant: 500 },
])('a comparison and its repair read other rows once: %o', async ({ command, keys, distant }) => {
  const nodes = three(2000);
  for (const key of keys) nodes[1].rows.set(key, 'other');
  let reads = 0;
  nodes[0].onAsk = (request) => {
    if (request.name !== 'hash') return;
    const { after, upTo } = request.with.range;
    if (Number(after?.[0]?.raw ?? 0) < distant && distant <= Number(upTo?.[0]?.raw ?? Infinity))
      reads += 1;
  };
  const choice = { primary: 'n1', stuck: [], appliedIndex: 0, copies: undefined };

  const report = await (command === 'check'
    ? check(nodes)
    : keepPrimary({ ...optionsOf(nodes), ...choice }));

  expect([nodes[1].rows, reads]).toEqual([nodes[0].rows, 1]);
  expect(JSON.stringify(report)).not.toContain('raw');
});

test.each([
  ['the primary', 0, 1],
  ['one replica', 1, 0],
] as const)(
  'to keep the primary while %s differs from most (%i) is sent to the primary %i times',
  async (_, odd, count) => {
    const nodes = three();
    nodes[odd].rows.set(5, 'other');
    const spies = nodes.map((node) => vi.spyOn(node, 'ask'));
    const choice = { primary: 'n1', stuck: [], appliedIndex: 0, copies: undefined };

    const { differences } = await keepPrimary({ ...optionsOf(nodes), ...choice });

    const announced = spies.map(({ mock }) => mock.calls.filter(([name]) => name === 'kept'));
    const request = ['kept', { tables: [differences[0]?.table] }];
    expect(announced).toEqual([Array(count).fill(request), [], []]);
  },
);
