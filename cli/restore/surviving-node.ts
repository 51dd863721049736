import { existsSync } from 'node:fs';
import { copyFile, mkdir, mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { FatalError } from '../../base/fatal.ts';
import { listTree } from '../../base/list-tree.ts';
import { silentLogger } from '../../base/logger.ts';
import { openReadOnlyLog, type ReadOnlyLog } from '../../log-store/read-only-log.ts';
import type { ReadableLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import { SnapshotDirectory } from '../../mysql-bridge/storage/snapshot/snapshot-directory.ts';
import type { DataIdentity } from '../../node/directory/data-directory.ts';
import { readIdentity } from '../../node/directory/data-directory.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { snapshotPaths } from '../../node/wiring/snapshot-wiring.ts';
import type { EntryId } from '../../raft/core/types.ts';
import { logIndex, nodeId, term } from '../../raft/core/types.ts';

/** The contents of a stopped node's data directory. */
export interface SurvivingNode extends AsyncDisposable {
  readonly directory: string;
  readonly identity: DataIdentity;
  readonly store: ReadOnlyLog;
  readonly snapshots: SnapshotDirectory;
  /** The term and the index of its newest log entry. */
  readonly last: EntryId;
}

/**
 * Opens the data directory without changing it. Rejects with the FatalError DATA_FOREIGN,
 * DATA_IN_USE or LOG_STORE_CORRUPT.
 */
export async function readSurvivingNode(directory: string, clock: Clock): Promise<SurvivingNode> {
  const identity = readIdentity(directory);
  if (identity === null || !existsSync(dataPath(directory, 'logDatabase')))
    throw new FatalError(
      'DATA_FOREIGN',
      `${directory} is not the data directory of a node, which has node.json and log/`,
    );
  await using closers = new AsyncDisposableStack();
  const mirror = await mkdtemp(join(tmpdir(), 'binraft-recover-'));
  closers.defer(() => rm(mirror, { recursive: true, force: true }));
  await mirrorLog(dataPath(directory, 'log'), mirror);
  const store = await openReadOnlyLog({
    clusterId: identity.clusterId,
    directory: mirror,
    nodeId: nodeId(identity.node),
  }).catch((thrown: unknown) => {
    if (thrown instanceof Error)
      thrown.message = `${identity.node}: ${thrown.message.replaceAll(mirror, dataPath(directory, 'log'))}`;
    throw thrown;
  });
  closers.use(store);
  const snapshots = await SnapshotDirectory.open({
    clock,
    logger: silentLogger,
    ...snapshotPaths(directory),
    mebibytesPerSecond: 0,
  });
  const { lastIndex: index, termRuns, snapshot } = store.opened;
  const last = { index, term: termRuns.at(-1)?.term ?? snapshot?.last.term ?? term(0) };
  const kept = closers.move();
  return {
    directory,
    identity,
    store,
    snapshots,
    last,
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** The node's log from this index on. All of it counts as committed. */
export function logOf({ store, last }: SurvivingNode, first: number): ReadableLog {
  return {
    status: {
      firstIndex: logIndex(first),
      lastIndex: last.index,
      commitIndex: last.index,
      leaderReadyIndex: last.index,
      isTailDecided: true,
    },
    read: (range) => store.read(range),
    onProgress: () => () => undefined,
  };
}

/**
 * Opening a log writes to some of its files, but never into a table or a segment: so those are
 * linked, and the rest is copied. The linked lock keeps the node from running meanwhile.
 */
async function mirrorLog(log: string, mirror: string): Promise<void> {
  for (const found of await listTree(log)) {
    const from = join(found.parentPath, found.name);
    const to = join(mirror, relative(log, from));
    await mkdir(found.isDirectory() ? to : dirname(to), { recursive: true });
    if (!found.isDirectory())
      await (/(?:\.ldb|\.segment|\.spare|LOCK)$/.test(from) ? symlink : copyFile)(from, to);
  }
}
