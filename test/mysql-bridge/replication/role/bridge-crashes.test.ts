import { expect, test } from 'vitest';
import { settle } from './bridge-fakes.ts';
import { primary, replica } from './test-bridge.ts';

const killed = { status: null, signal: 'SIGKILL', lastErrors: [] };
const crash = { reason: 'mysqld ended with signal SIGKILL', count: 1 };

test.each([
  ['before the node kills it', { wanted: false, isSudden: true }],
  ['after the node has sent its own signal', { wanted: true, isSudden: true }],
])('a crash that ends the dump first is counted when it is reported %s', async (_, exit) => {
  await using node = await replica();

  node.world.intake.lost('the server closed the connection');
  node.world.server.exit({ ...killed, ...exit });

  expect(node.bridge.status.lastCrash).toMatchObject(crash);
});

test('a primary is fenced as soon as it crashes, and its exit gives the reason', async () => {
  await using node = await primary();
  const { server } = node.world;
  expect(server.isWatched).toBe(true);

  server.crash();
  expect([node.bridge.state.kind, server.isWatched]).toEqual(['fencing', false]);
  server.exit({ ...killed, wanted: true, isSudden: true });

  expect(node.bridge.status.lastCrash).toMatchObject(crash);
});

test('a running server that the node fences has not crashed', async () => {
  await using node = await replica();

  node.world.intake.lost('the server closed the connection');
  node.world.server.exit({ ...killed, wanted: true, isSudden: false });
  await settle();

  expect(node.bridge.status.lastCrash).toBeNull();
});

test('the crash of each server process is counted', async () => {
  await using node = await replica();

  for (const count of [1, 2]) {
    node.world.server.exit({ ...killed, wanted: false, isSudden: true });
    await node.pass(5000);
    expect(node.bridge.status).toMatchObject({
      state: { kind: 'replica' },
      lastCrash: { ...crash, count },
    });
  }
});
