import { once } from 'node:events';
import { createReadStream, createWriteStream, type Dirent } from 'node:fs';
import { mkdir, stat } from 'node:fs/promises';
import { connect } from 'node:net';
import { join, relative } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { syncDirectory } from '../../base/durable-files.ts';
import { codeOf } from '../../base/errors.ts';
import { listTree } from '../../base/list-tree.ts';
import { silentLogger } from '../../base/logger.ts';
import { stateFile } from '../../base/state-file.ts';
import { wereGtidsReset } from '../../mysql-bridge/consistency/repair/held-gtids.ts';
import { VerificationState } from '../../mysql-bridge/consistency/verify/verification-state.ts';
import { encodeCheckpoint } from '../../mysql-bridge/replication/ledger/ledger-checkpoint.ts';
import { purgedMark, startingRecord } from '../../mysql-bridge/replication/ledger/ledger-start.ts';
import { emptyRecord } from '../../mysql-bridge/replication/ledger/ledger-state.ts';
import { storedCopy } from '../../mysql-bridge/server/copy/snapshot-files.ts';
import type { SnapshotManifest } from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import { bytesOfTables } from '../../mysql-bridge/server/disk/data-directory.ts';
import { readRebuildMark } from '../../mysql-bridge/server/disk/rebuild-mark.ts';
import { socketPathFor } from '../../mysql-bridge/server/process/socket-path.ts';
import { readRootPassword } from '../../mysql-bridge/storage/snapshot/write-copy.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { seriesOfData } from '../../node/directory/data-series.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { logIndex, term } from '../../raft/core/types.ts';
import type { StartCopy } from './install-start.ts';
import { logOf, type SurvivingNode } from './surviving-node.ts';

// A node's own MySQL data stands in for a snapshot at the beginning of its log, because the node
// compacts only what that data has on disk.

/** What belongs to one server, and to no copy of its data. */
const ownFiles = /^(?:auto\.cnf|mysqld\.pid|binlog\..*|relay\..*|binraft-.*)$/;
const marksMax = 4;

export interface SurvivorData extends StartCopy {
  readonly node: SurvivingNode;
  readonly bytes: number;
  /** How the data differs from the lost primary's; null if nothing is known against it. */
  readonly flaw: string | null;
  /** It is marked for rebuild, and so may have errant transactions. */
  readonly isMarked: boolean;
}

/** The data that the newest log can continue, the best first, and why other data cannot serve. */
export async function findSurvivorData(
  newest: SurvivingNode,
  nodes: readonly SurvivingNode[],
): Promise<{ readonly usable: readonly SurvivorData[]; readonly faults: readonly string[] }> {
  const usable: SurvivorData[] = [];
  const faults: string[] = [];
  for (const node of nodes) {
    const found = await dataOf(node, newest);
    if (typeof found === 'string') faults.push(`${node.identity.node} ${found}`);
    else usable.push(found);
  }
  const rank = ({ flaw, isMarked, node }: SurvivorData): number =>
    (isMarked ? 4 : 0) +
    (flaw === null ? 0 : 2) +
    (firstIndexOf(node) >= firstIndexOf(newest) ? 0 : 1);
  return { usable: usable.toSorted((one, other) => rank(one) - rank(other)), faults };
}

/** Whether this entry at the top of a data directory stays out of its copies. */
export function isServerOwnFile(entry: Dirent): boolean {
  return !entry.isDirectory() && ownFiles.test(entry.name) && !entry.name.endsWith('.ibd');
}

/** The node's data, or the reason why it cannot serve. */
async function dataOf(node: SurvivingNode, newest: SurvivingNode): Promise<SurvivorData | string> {
  const { directory, identity } = node;
  const data = dataPath(directory, 'mysqlData');
  const series = seriesOfData(directory);
  if (series === null) return 'has no MySQL data';
  const mark = await readRebuildMark(data);
  if (mark !== null && (mark.isOutdated || mark.heldGtids !== undefined || wereGtidsReset(mark)))
    return `has data whose place in the log is unknown: ${mark.reason}`;
  const known = new VerificationState(stateFile(dataPath(directory, 'verification')));
  await known.load(0);
  if (known.record.damage !== null) return `has damaged pages: ${known.record.damage}`;
  const base = firstIndexOf(node) >= firstIndexOf(newest) ? node : newest;
  if (Math.min(node.last.index, newest.last.index) < firstIndexOf(base) - 1)
    return `has data that the log of ${newest.identity.node} does not continue`;
  const start = await startOfLog(base);
  if (start === null) return `lacks the record of what came before its log`;
  const manifest: SnapshotManifest = {
    ...start,
    version: 2,
    mysqlVersion: `${series}.0`,
    takenBy: identity.node,
    takenAt: (await stat(join(data, 'mysql.ibd'))).mtime.toISOString(),
    reachesAtMost: newest.last.index,
    rootPassword: await readRootPassword(dataPath(directory, 'mysql')).catch(() => ''),
    files: [],
  };
  const bytes = await bytesOfTables(data);
  return {
    ...storedCopy(manifest, data),
    node,
    bytes,
    flaw: mark?.reason ?? known.record.reseed?.reason ?? null,
    isMarked: mark !== null,
    copyOwnData: async (target, onShare) => {
      await checkServerStopped(node);
      await copyData(data, target, (copied) => onShare(Math.min(1, copied / bytes)));
    },
  };
}

function firstIndexOf({ store }: SurvivingNode): number {
  return store.opened.firstIndex;
}

/** What the cluster had committed before the first entry of this node's log; null if unknown. */
export async function startOfLog(
  node: SurvivingNode,
): Promise<Pick<SnapshotManifest, 'index' | 'term' | 'ledger' | 'membership'> | null> {
  const { directory, snapshots, store } = node;
  const log = logOf(node, firstIndexOf(node));
  const record = await startingRecord(
    {
      raft: log,
      checkpointPath: dataPath(directory, 'ledger'),
      snapshots: { held: [...snapshots.held, ...snapshots.starts] },
      logger: silentLogger,
      onFailure: () => undefined,
    },
    marksMax,
  ).catch((thrown: unknown) => {
    if (codeOf(thrown) !== 'MYSQL_LEDGER_LOG_COMPACTED') throw thrown;
    return null;
  });
  if (record === null) return null;
  const { index, committed } = await purgedMark({ raft: log }, record);
  const { snapshot } = store.opened;
  const last = { index, term: snapshot?.last.term ?? term(0) };
  const empty = emptyRecord(marksMax);
  const nobody = { index: logIndex(0), membership: { incoming: [], outgoing: [] } };
  return {
    ...last,
    membership: snapshot?.membership ?? nobody,
    ledger: encodeCheckpoint({ ...empty, settled: { ...empty.settled, ...last }, committed }),
  };
}

/** A copy of files that change is worthless. `binraft rescue` may be running the server. */
export async function checkServerStopped({ directory, identity }: SurvivingNode): Promise<void> {
  const socket = connect(socketPathFor(dataPath(directory, 'mysql')));
  const isRunning = await once(socket, 'connect').then(
    () => true,
    () => false,
  );
  socket.destroy();
  if (isRunning)
    throw new BackupError('RESTORE_REFUSED', `the MySQL of ${identity.node} is running: stop it`);
}

/**
 * Without its binlog, MySQL rolls back what was not acknowledged. Pages are not verified here,
 * because crash recovery repairs those that a power cut has torn.
 */
async function copyData(
  source: string,
  target: string,
  onCopied: (bytes: number) => void,
): Promise<void> {
  const entries = await listTree(source);
  const pathOf = ({ parentPath, name }: Dirent): string => relative(source, join(parentPath, name));
  const directories = ['', ...entries.filter((entry) => entry.isDirectory()).map(pathOf)];
  for (const path of directories) await mkdir(join(target, path), { recursive: true, mode: 0o750 });
  let copied = 0;
  async function* counted(pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const piece of pieces) {
      copied += piece.length;
      onCopied(copied);
      yield piece;
    }
  }
  for (const entry of entries) {
    const path = pathOf(entry);
    if (!entry.isFile() || (path === entry.name && isServerOwnFile(entry))) continue;
    await pipeline(
      createReadStream(join(source, path), { highWaterMark: 1024 * 1024 }),
      counted,
      createWriteStream(join(target, path), { mode: 0o640, flush: true }),
    );
  }
  for (const path of directories) await syncDirectory(join(target, path));
}
