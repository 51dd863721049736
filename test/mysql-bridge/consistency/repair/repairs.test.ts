import { expect, test } from 'vitest';
import type { CopySource } from '../../../../mysql-bridge/consistency/repair/copy-source.ts';
import { Repairs } from '../../../../mysql-bridge/consistency/repair/repairs.ts';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { FakeWorld, settle } from '../../replication/role/bridge-fakes.ts';
import { replica } from '../../replication/role/test-bridge.ts';
import { healthyPrimary as healthy } from './repair-peers.ts';

const uuid = '83e5dba5-e55d-11f1-b697-02fc00000001';

async function opened(world: FakeWorld, source?: Partial<CopySource>): Promise<Repairs> {
  const copies = { wantSeed: () => undefined, isLogWhole: () => false, ...source } as CopySource;
  const repairs = new Repairs(
    { ...world.parts, ...(source && { copies }) },
    {
      state: () => ({ kind: 'replica' }),
      appliedIndex: () => 4,
      markForRebuild: () => undefined,
      transfer: () => Promise.resolve(),
      setMayLead: () => undefined,
    },
  );
  await repairs.open();
  return repairs;
}

test('a rebuild blocks other rebuilds, and counts as a replay, until the server has caught up', async () => {
  const world = new FakeWorld();
  world.server.rebuildTarget = `${uuid}:1-5`;
  const repairs = await opened(world);

  const during = [
    repairs.current.stage,
    repairs.isReplayed(`${uuid}:5`),
    repairs.isReplayed(`${uuid}:6`),
  ];
  await repairs.executed(GtidSet.parse(`${uuid}:1-4`));
  const almost = repairs.current.stage;
  const failure = { gtid: `${uuid}:5`, number: 1032, error: 'why', statement: '' };
  repairs.stuck({ ...failure, kind: 'data', isReplayed: true });
  await settle();
  const stuck = repairs.current.stage;
  repairs.stuck(null);
  const again = repairs.current.stage;
  await repairs.executed(GtidSet.parse(`${uuid}:1-6`));
  const restarted = await opened(world);

  expect([...during, almost]).toEqual(['under-way', true, false, 'under-way']);
  expect([stuck, again]).toEqual(['none', 'under-way']);
  expect([repairs.current.stage, repairs.isReplayed(`${uuid}:5`)]).toEqual(['none', false]);
  expect([restarted.current.stage, restarted.isReplayed(`${uuid}:5`)]).toEqual(['none', false]);
});

test('a server marked for rebuild waits at most a minute for an unreachable node', async () => {
  const world = new FakeWorld();
  world.others = [
    { id: 'n2', server: healthy },
    { id: 'n3', server: null },
  ];
  const repairs = await opened(world);
  const run = repairs.rebuild(new AbortController().signal);

  const pass = async (ms: number): Promise<boolean> => {
    for (let passed = 0; passed < ms; passed += 1000) {
      await settle();
      world.clock.advance(1000);
    }
    await settle();
    return world.calls.list.includes('rebuild');
  };
  const early = await pass(58_000);
  const waitsFor = repairs.current.status.waitsFor;
  const late = await pass(4000);
  await run;

  expect([early, late]).toEqual([false, true]);
  expect(waitsFor).toMatch(/^n3 does not answer/);
  expect(repairs.current.status.waitsFor).toBeNull();
});

test('a server that a comparison finds to differ runs until the others can spare it', async () => {
  await using node = await replica();
  const { world, bridge } = node;
  world.others = [
    { id: 'n2', server: healthy },
    { id: 'n3', server: { ...healthy, rebuild: 'under-way' } },
  ];

  await bridge.repairs.outvoted(['shop.t']);
  await node.pass(120_000);
  const { complaints, rebuild } = bridge.status;
  const before = world.calls.taken();
  world.others = world.others.map(({ id }) => ({ id, server: healthy }));
  await node.pass(3000);

  expect(before).not.toContain('mark-for-rebuild');
  expect(complaints).toEqual([expect.stringContaining('waits: n3 is being rebuilt')]);
  expect(rebuild).toBe('under-way');
  expect(
    world.calls.list.filter((call) => ['mark-for-rebuild', 'kill', 'rebuild'].includes(call)),
  ).toEqual(['mark-for-rebuild', 'kill', 'rebuild']);
});

test('a rebuild that finds MySQL running fails, and leaves the server and its data alone', async () => {
  await using node = await replica();

  await expect(node.bridge.repairs.rebuild(new AbortController().signal)).rejects.toMatchObject({
    code: 'PRECONDITION_FAILED',
  });

  expect([node.bridge.state.kind, node.world.calls.list]).toEqual(['replica', []]);
});

test('data without the rebuild mark is not deleted to make space', async () => {
  const world = new FakeWorld();
  world.others = ['n2', 'n3'].map((id) => ({ id, server: healthy }));
  const repairs = await opened(world, {
    replacementData: () => Promise.resolve({ kind: 'wait', reason: 'no copy' }),
    cloneSpaceFault: () => 'a clone does not fit',
    canDeleteData: () => Promise.resolve(true),
    deleteData: () => world.calls.make('delete'),
  });

  await expect(repairs.rebuild(new AbortController().signal)).rejects.toThrow(
    /PRECONDITION_FAILED.*marked for rebuild/,
  );

  expect(world.calls.list).toEqual([]);
});

test("a replica that is promoted before its reseed forbids the former primary's copies", async () => {
  const world = new FakeWorld();
  const barriers: unknown[] = [];
  const repairs = await opened(world, {
    origin: () => Promise.resolve(null),
    distrustAfter: () => Promise.resolve(),
    forbidReplay: async (barrier) => void barriers.push(barrier),
  });
  repairs.promoted();
  await repairs.overruled({ primary: 'n2', reason: 'it differs', after: 3, fromIndex: 4 });
  world.raft.commit(9);

  repairs.promoted();

  expect(barriers).toEqual([{ first: 9, last: 9 }]);
});
