import { expect, test } from 'vitest';
import { Bridge } from '../../../../mysql-bridge/replication/role/bridge.ts';
import { logIndex, nodeId } from '../../../../raft/core/types.ts';
import { healthyPrimary } from '../../consistency/repair/repair-peers.ts';
import { FakeWorld, fakeOptions, settle } from './bridge-fakes.ts';
import { replica, type TestNode } from './test-bridge.ts';

// A server whose applier stopped with an error keeps its data. It is rebuilt at most once, and only
// when the other nodes allow it.

const uuid = '83e5dba5-e55d-11f1-b697-02fc00000001';
const gtid = `${uuid}:5`;

/** The applier of this node meets an error at the same transaction, whatever is tried. */
function stop(node: TestNode, number: number, error = 'why'): void {
  node.world.admin.replica = [`applier stopped: ${number} ${error}`];
  node.world.admin.failure = { gtid, number, error, statement: 'INSERT' };
}

test.for([
  [1114, 'the table is full'],
  [1205, 'lock wait timeout'],
  [1037, 'out of memory'],
  [3944, 'not in row format'],
  [1118, 'row size too large'],
] as const)('error %i %s causes neither a restart nor a rebuild', async ([number, error]) => {
  await using node = await replica();
  stop(node, number, error);

  await node.pass(300_000);

  const { calls } = node.world;
  expect(calls.list).toContain('apply-again');
  expect(
    calls.list.filter((call) => ['kill', 'mark-for-rebuild', 'rebuild'].includes(call)),
  ).toEqual([]);
  expect(node.bridge.status.replicationStop).toMatchObject({ gtid, number });
  expect(node.bridge.status.complaints).toEqual([expect.stringContaining(`cannot apply ${gtid}`)]);
});

test('a rows-only channel that refuses SQL is reconfigured at once, and no replication stop is shown', async () => {
  await using node = await replica();
  stop(node, 3944);

  await node.pass(2200);

  expect(node.world.calls.list).toEqual(['apply-again']);
  expect(node.bridge.status.replicationStop).toBeNull();
});

test('a damaged relay log is replaced, and the server is restarted only if the error recurs', async () => {
  await using node = await replica();
  stop(node, 13121);

  await node.pass(2200);
  expect(node.world.calls.list).toEqual(['follow']);
  await node.pass(2200);
  expect(node.world.calls.list).toContain('kill');
});

test('a plug-in that is missing is installed before the next try', async () => {
  await using node = await replica();
  stop(node, 1524, "Plugin 'mysql_no_login' is not loaded");

  await node.pass(2200);

  expect(node.world.calls.list).toEqual(['install-mysql_no_login', 'apply-again']);
});

test('differing data is rebuilt once, in its turn, and never again, even after a restart', async () => {
  const node = await replica();
  const { world } = node;
  world.others = [
    { id: 'n2', server: healthyPrimary },
    { id: 'n3', server: null },
  ];
  stop(node, 1062);

  await node.pass(60_000);
  const waiting = node.bridge.status;
  world.others = world.others.map(({ id }) => ({ id, server: healthyPrimary }));
  await node.pass(10_000);
  const rebuilds = world.calls.taken().filter((call) => call === 'rebuild');
  stop(node, 1062);
  await node.pass(300_000);
  const again = world.calls.taken();
  await node.bridge.close();
  const restarted = new Bridge(world.parts, fakeOptions);
  await restarted.open();
  await settle();
  stop(node, 1062);
  for (let passed = 0; passed < 60_000; passed += 100) {
    world.clock.advance(100);
    await settle();
  }
  const { replicationStop, complaints } = restarted.status;
  await restarted.close();

  expect(waiting.rebuild).toBe('wanted');
  expect(waiting.complaints.join()).toMatch(/waits: too few other copies .* n3/);
  expect(rebuilds).toEqual(['rebuild']);
  expect([...again, ...world.calls.taken()]).not.toContain('rebuild');
  expect(replicationStop).toMatchObject({ gtid, isReplayed: true });
  expect(complaints.join()).toContain('docs/operating/replication-stopped.md');
});

test('a leader that cannot apply the log abdicates only if another member has applied more', async () => {
  await using node = await replica();
  const { world } = node;
  world.admin.waitForExecuted = () => world.clock.delay(250).then(() => false);
  world.lead(3);
  await settle();
  stop(node, 1118);

  await node.pass(10_000);
  const alone = world.calls.taken();
  const peer = { id: nodeId('n2'), kind: 'voter', isCaughtUp: null, matchIndex: null } as const;
  world.raft.change({
    peers: [{ ...peer, appliedIndex: logIndex(5), isConnected: true }],
  });
  await node.pass(3000);

  expect(alone).not.toContain('abdicate');
  expect([...alone, ...world.calls.list]).not.toContain('kill');
  expect(world.calls.list).toContain('abdicate');
});

test('a server is not rebuilt without free space for a second copy', async () => {
  await using node = await replica();
  node.world.others = [{ id: 'n2', server: healthyPrimary }];
  node.world.server.spaceFault = 'no room';
  stop(node, 1062);

  await node.pass(30_000);

  expect(node.world.calls.list).not.toContain('mark-for-rebuild');
  expect(node.bridge.status.complaints.join()).toContain('waits: no room');
});

test('a transaction that the feed can send in a careful form is received again within a second', async () => {
  const world = new FakeWorld();
  const answers = [true];
  const replay = { retry: (): boolean => answers.shift() ?? false };
  const bridge = new Bridge({ ...world.parts, replay }, fakeOptions);
  await bridge.open();
  world.follow(2);
  world.raft.change({ commitIndex: logIndex(1000) });
  await settle();
  world.calls.taken();
  world.admin.failure = { gtid, number: 1032, error: 'why', statement: 'DELETE' };

  for (let passed = 0; passed < 1000; passed += 100) {
    world.clock.advance(100);
    await settle();
  }
  const calls = world.calls.taken();
  await bridge.close();

  expect(calls).toEqual(['follow']);
});
