import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SystemClock } from '../../../../base/clock.ts';
import { silentLogger } from '../../../../base/logger.ts';
import { emptyRecord } from '../../../../mysql-bridge/replication/ledger/ledger-state.ts';
import type { RoleState } from '../../../../mysql-bridge/replication/role/core/role-types.ts';
import { SqlConnection } from '../../../../mysql-bridge/server/connection/sql-connection.ts';
import type { OpenSqlSession } from '../../../../mysql-bridge/server/connection/sql-session.ts';
import { isUntrusted } from '../../../../mysql-bridge/storage/snapshot/core/snapshot-trust.ts';
import { SnapshotDirectory } from '../../../../mysql-bridge/storage/snapshot/snapshot-directory.ts';
import { SnapshotManager } from '../../../../mysql-bridge/storage/snapshot/snapshot-manager.ts';
import type { SnapshotParts } from '../../../../mysql-bridge/storage/snapshot/snapshot-parts.ts';
import { logIndex, term } from '../../../../raft/core/types.ts';
import { eventually } from '../../../support/eventually.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

/**
 * A manager whose server copies one small file, or waits until its statement is killed. The test
 * sets the state of the other nodes.
 */
async function managerOf(directory: string, how: { copies: 'at once' | 'never' }) {
  const clock = new SystemClock();
  const statements: string[] = [];
  const listeners: ((state: RoleState) => void)[] = [];
  let kill = (): void => undefined;
  const openSession: OpenSqlSession = () =>
    Promise.resolve({
      threadId: 7,
      destroy: () => undefined,
      query: async (sql) => {
        statements.push(sql);
        if (sql.startsWith('KILL')) kill();
        const [, location = ''] = /^CLONE .*'(.+)'$/.exec(sql) ?? [];
        if (location === '') return [];
        mkdirSync(location);
        writeFileSync(join(location, 'ibdata1'), 'abc');
        if (how.copies === 'never')
          await new Promise<void>((_, reject) => {
            kill = () => reject(new Error('Query execution was interrupted'));
          });
        return [];
      },
    });
  const node = { index: 5, role: { kind: 'replica' } as RoleState };
  const become = (role: RoleState): void => {
    node.role = role;
    for (const listener of listeners) listener(role);
  };
  mkdirSync(join(directory, 'data'));
  writeFileSync(join(directory, 'root.password'), 'secret\n');
  const pollMs = how.copies === 'never' ? 600_000 : 10;
  const options = {
    storage: await SnapshotDirectory.open({
      directory: join(directory, 'snapshots'),
      serverDirectory: directory,
      logDirectory: directory,
      logStartsPath: join(directory, 'log-start.json'),
      mebibytesPerSecond: 1000,
      clock,
      logger: silentLogger,
    }),
    limits: { everyLogBytes: 0, kept: 2, logBytesMin: 0, pollMs },
    raft: {
      status: {
        id: 'n1',
        firstIndex: 1,
        commitIndex: 700,
        persistedIndex: 700,
        appliedIndex: 700,
        peers: [{ id: 'n2' }],
        membership: { incoming: [] },
      },
      describeSnapshot: (index: number) => ({
        last: { index: logIndex(index), term: term(1) },
        membership: null,
      }),
    },
    ledger: {
      ledgerIndex: 700,
      get record() {
        const record = emptyRecord(4);
        return { ...record, settled: { ...record.settled, index: logIndex(node.index) } };
      },
    },
    bridge: {
      get state() {
        return node.role;
      },
      get status() {
        return {
          appliedIndex: node.index,
          rebuild: 'none',
          replicationStop: null,
          dataState: 'trusted',
          repair: { cause: null },
        };
      },
      get trustedPolls() {
        return clock.monotonicMs();
      },
      makeDurable: () => Promise.resolve(true),
      onState: (listener: (state: RoleState) => void) => {
        listeners.push(listener);
        return () => undefined;
      },
    },
    onDamage: () => undefined,
    installation: { version: '9.7.4' },
    connect: () =>
      new SqlConnection(
        { user: 'u', password: 'p', endpoint: { kind: 'port', port: 1 } },
        clock,
        openSession,
      ),
    lostIndex: () => null,
    logBytesAfter: () => Promise.resolve(0),
    peers: () => Promise.resolve([]),
    nextPoll: (signal: AbortSignal) => clock.delay(pollMs, { signal }).then(() => []),
    replicas: () => [],
    clock,
    logger: silentLogger,
  } as unknown as SnapshotParts;
  return { manager: new SnapshotManager(options), node, become, statements, clock, options };
}

async function over(manager: SnapshotManager): Promise<void> {
  await eventually(
    () => Promise.resolve(manager.status.isTaking ? null : true),
    'the snapshot is over',
  );
}

test("a request takes a snapshot at the ledger's index, and the two newest snapshots stay", async () => {
  using directory = temporaryDirectory();
  const { manager, node } = await managerOf(directory.path, { copies: 'at once' });
  manager.open();

  for (const index of [5, 5, 60, 700]) {
    node.index = index;
    expect(manager.request()).toEqual({ outcome: 'begun', reason: '' });
    await over(manager);
    expect(manager.status.fault).toBeNull();
  }

  await eventually(
    async () => (manager.status.held.length === 2 ? true : null),
    'the oldest is removed',
  );
  await manager.close();
  expect(manager.status.held).toMatchObject([
    { index: 60, bytes: 3 },
    { index: 700, bytes: 3 },
  ]);
  const names = readdirSync(join(directory.path, 'snapshots'));
  expect(names.filter((name) => name !== 'memory.json').toSorted()).toEqual(['60', '700']);
});

test('a replica that is promoted kills its snapshot in progress, and removes its files', async () => {
  using directory = temporaryDirectory();
  const { manager, become, statements } = await managerOf(directory.path, { copies: 'never' });
  manager.open();
  manager.request();
  await eventually(
    () => Promise.resolve(statements.some((sql) => sql.startsWith('CLONE')) ? true : null),
    'the copy has begun',
  );

  become({ kind: 'catching-up', term: 2 });
  await over(manager);

  expect(statements).toContain('KILL QUERY 7');
  expect(manager.status).toMatchObject({ held: [], fault: expect.stringContaining('catching-up') });
  expect(readdirSync(join(directory.path, 'snapshots'))).toEqual([]);
  expect(manager.request()).toMatchObject({ outcome: 'refused' });
  await manager.close();
});

test('a snapshot that was dated ahead, and is now only in a backup, is distrusted with its node', async () => {
  using directory = temporaryDirectory();
  const { manager, clock, options } = await managerOf(directory.path, { copies: 'at once' });
  clock.wallMs = () => Date.now() + 20 * 86_400_000;
  manager.request();
  await over(manager);
  const { held } = manager.status;
  manager.open();
  await eventually(async () => options.storage.memory, 'the memory is saved');
  await manager.close();
  await options.storage.keep([]);
  clock.wallMs = Date.now;

  const restarted = new SnapshotManager(options);
  await restarted.rebuilds.distrust(clock.wallMs());

  expect(held.map((one) => isUntrusted(one, restarted.status.suspicions))).toEqual([true]);
});
