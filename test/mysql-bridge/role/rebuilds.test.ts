import { expect, test } from 'vitest';
import { GtidSet } from '../../../mysql-bridge/binlog/gtid-set.ts';
import { Rebuilds } from '../../../mysql-bridge/role/rebuilds.ts';
import { FakeWorld, settle } from './bridge-fakes.ts';
import { replica } from './test-bridge.ts';

const uuid = '83e5dba5-e55d-11f1-b697-02fc00000001';
const healthy = {
  isUp: true,
  isPrimary: true,
  rebuild: 'none',
  appliedIndex: 9,
  standstill: null,
} as const;

async function opened(world: FakeWorld): Promise<Rebuilds> {
  const rebuilds = new Rebuilds(world.parts);
  await rebuilds.open();
  return rebuilds;
}

test('others wait for a server that was rebuilt until it has had everything, and so long it counts as a replay', async () => {
  const world = new FakeWorld();
  world.server.note = `${uuid}:1-5`;
  const rebuilds = await opened(world);

  const during = [rebuilds.stage, rebuilds.covers(`${uuid}:5`), rebuilds.covers(`${uuid}:6`)];
  await rebuilds.executed(GtidSet.parse(`${uuid}:1-4`));
  const almost = rebuilds.stage;
  rebuilds.getsOn(false);
  const stuck = rebuilds.stage;
  rebuilds.getsOn(true);
  const again = rebuilds.stage;
  await rebuilds.executed(GtidSet.parse(`${uuid}:1-6`));
  const nextLife = await opened(world);

  expect([...during, almost]).toEqual(['under-way', true, false, 'under-way']);
  expect([stuck, again]).toEqual(['none', 'under-way']);
  expect([rebuilds.stage, rebuilds.covers(`${uuid}:5`)]).toEqual(['none', false]);
  expect([nextLife.stage, nextLife.covers(`${uuid}:5`)]).toEqual(['none', false]);
});

test('a condemned server waits a minute for a node that does not answer, and no longer', async () => {
  const world = new FakeWorld();
  world.others = [
    { id: 'n2', server: healthy },
    { id: 'n3', server: null },
  ];
  const rebuilds = await opened(world);
  const run = rebuilds.run(new AbortController().signal);

  const pass = async (ms: number): Promise<boolean> => {
    for (let passed = 0; passed < ms; passed += 1000) {
      await settle();
      world.clock.advance(1000);
    }
    await settle();
    return world.calls.list.includes('rebuild');
  };
  const early = await pass(58_000);
  const waitsFor = rebuilds.waitsFor;
  const late = await pass(4000);
  await run;

  expect([early, late]).toEqual([false, true]);
  expect(waitsFor).toMatch(/^n3 does not answer/);
  expect(rebuilds.waitsFor).toBeNull();
});

test('a server that a comparison finds to differ runs until the others can spare it', async () => {
  await using node = await replica();
  const { world, bridge } = node;
  world.others = [
    { id: 'n2', server: healthy },
    { id: 'n3', server: { ...healthy, rebuild: 'under-way' } },
  ];

  bridge.differs('shop.t differs');
  await node.pass(120_000);
  const { complaints, rebuild } = bridge.status;
  const before = world.calls.taken();
  world.others = world.others.map(({ id }) => ({ id, server: healthy }));
  await node.pass(3000);

  expect(before).not.toContain('condemn');
  expect(complaints).toEqual([expect.stringContaining('waits: n3 is being rebuilt')]);
  expect(rebuild).toBe('under-way');
  expect(world.calls.list.filter((call) => ['condemn', 'kill', 'rebuild'].includes(call))).toEqual([
    'condemn',
    'kill',
    'rebuild',
  ]);
});
