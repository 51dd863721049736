import { expect, test } from 'vitest';
import type { CopySource } from '../../../../mysql-bridge/consistency/repair/copy-source.ts';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { Bridge } from '../../../../mysql-bridge/replication/role/bridge.ts';
import type { SnapshotOrigin } from '../../../../mysql-bridge/server/copy/install-snapshot.ts';
import { originFrom } from '../../../../mysql-bridge/server/copy/install-snapshot.ts';
import type { SnapshotCopy } from '../../../../mysql-bridge/server/copy/snapshot-files.ts';
import { madeSnapshot } from '../../storage/snapshot/made-snapshot.ts';
import { FakeWorld, fakeOptions, settle } from './bridge-fakes.ts';

// Tests how the bridge rebuilds its server from snapshots.

const uuid = '83e5dba5-e55d-11f1-b697-02fc00000001';
const copy = madeSnapshot({}, { gtids: `${uuid}:1-5` });

/** A replica whose server is built from what the supply offers; `executed` is what it then has. */
async function rebuilt(executed: string, committed = '') {
  const world = new FakeWorld();
  world.ledger.committed = GtidSet.parse(committed);
  let origin: SnapshotOrigin | null = null;
  const asked: Parameters<CopySource['replacementData']>[] = [];
  const distrusted: (number | null)[] = [];
  const copies: CopySource = {
    origin: () => Promise.resolve(origin),
    replacementData: (...question) => {
      asked.push(question);
      return Promise.resolve({ kind: 'ready', copy: asked.length === 1 ? copy : null });
    },
    distrust: () => {
      distrusted.push(origin?.index ?? null);
      return Promise.resolve();
    },
    distrustAfter: () => Promise.resolve(),
    forbidReplay: () => Promise.resolve(),
    isLogWhole: () => true,
    wantSeed: () => undefined,
    hasSeed: () => false,
    isVerified: () => true,
    cloneSpaceFault: () => null,
    canDeleteData: () => Promise.resolve(false),
    deleteData: () => Promise.resolve(),
    discard: () => Promise.resolve(),
  };
  const built: (number | null)[] = [];
  const rebuild = world.server.rebuild.bind(world.server);
  world.server.rebuild = (from?: SnapshotCopy | null) => {
    built.push(from?.manifest.index ?? null);
    origin = from ? originFrom(from.manifest) : null;
    world.admin.executed = from ? executed : '';
    return rebuild();
  };
  const bridge = new Bridge({ ...world.parts, copies }, fakeOptions);
  await bridge.open();
  world.follow(2);
  await settle();
  world.admin.executed = `${uuid}:9`;
  for (let turn = 0; turn < 30; turn += 1) {
    world.clock.advance(100);
    await settle();
  }
  const { state } = bridge;
  await bridge.close();
  return { state, built, asked, distrusted, writers: world.ledger.writers };
}

test('a server with an errant transaction is rebuilt from a snapshot', async () => {
  const { state, built, asked, distrusted } = await rebuilt(`${uuid}:1-5`, `${uuid}:1-5`);

  expect(built).toEqual([7]);
  expect(asked[0]).toEqual([
    expect.objectContaining({ gtids: `${uuid}:9`, isFresh: true, atMs: expect.any(Number) }),
  ]);
  expect(distrusted).toEqual([]);
  expect(state.kind).toBe('replica');
});

test('only data that has just come from a snapshot may lack the statements of another server (H37)', async () => {
  const { writers } = await rebuilt(`${uuid}:1-5`, `${uuid}:1-5`);

  expect(writers).toEqual([expect.any(String), null]);
});

test('a snapshot that lacks GTIDs of its log index is replaced by a rebuild from the whole log', async () => {
  const { state, built, asked, distrusted } = await rebuilt('');

  expect(built).toEqual([7, null]);
  expect(asked[1]).toEqual([
    expect.objectContaining({
      reason: `its data is from the snapshot of log index 7, and lacks ${uuid}:1-5`,
    }),
  ]);
  expect(distrusted).toEqual([7]);
  expect(asked[1]?.[0]?.isFresh).toBeUndefined();
  expect(state.kind).toBe('replica');
});
