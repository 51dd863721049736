import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf, messageOf, OperationalError } from '../../base/errors.ts';
import { installSnapshot, originOf } from '../../mysql-bridge/server/copy/install-snapshot.ts';
import type { SnapshotCopy } from '../../mysql-bridge/server/copy/snapshot-files.ts';
import type { SnapshotManifest } from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import { bytesOf } from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import { dataDirectoryOf } from '../../mysql-bridge/server/disk/data-directory.ts';
import { canGiveData, takersText } from '../../mysql-bridge/storage/snapshot/core/data-versions.ts';
import type { SnapshotLabel } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import { incomingDirectoryOf } from '../../mysql-bridge/storage/snapshot/server-directory.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { SnapshotDamagedError } from '../../raft/errors.ts';
import type { Terminal } from '../text/terminal.ts';
import type { RestoreDoubt } from './doubts.ts';

/** A snapshot, or the data directory of a stopped node. */
export interface StartCopy extends SnapshotCopy {
  /** Copies the data of a stopped node, whose files no manifest lists. */
  readonly copyOwnData?: (target: string, onShare: (share: number) => void) => Promise<void>;
}

export interface RestoreStarts {
  /** The snapshots that a restore may begin from, the best first; null is an empty server. */
  readonly starts: readonly (SnapshotLabel | null)[];
  /** If `starts` are only the newest ones, this returns all. */
  readonly allStarts?: (() => Promise<RestoreStarts['starts']>) | undefined;
  open(start: SnapshotLabel): Promise<StartCopy>;
  /** A snapshot with damaged pages is better than none, because its other tables can be read. */
  readonly acceptsDamagedPages?: boolean;
}

type Destination = Parameters<typeof installSnapshot>[1] & {
  readonly version: string;
  readonly terminal: Terminal;
  readonly signal: AbortSignal;
  readonly onDoubt: (doubt: RestoreDoubt) => void;
};

/** Installs the best snapshot, unless data exists. Returns the manifest of the data's snapshot. */
export async function installStart(
  source: RestoreStarts,
  destination: Destination,
): Promise<SnapshotManifest | null> {
  if (source.allStarts === undefined) return await installBest(source, destination);
  try {
    return await installBest({ ...source, acceptsDamagedPages: false }, destination);
  } catch (thrown) {
    if (!(thrown instanceof BackupError) || destination.signal.aborted) throw thrown;
  }
  return await installBest({ ...source, starts: await source.allStarts() }, destination);
}

async function installBest(
  { starts, open, acceptsDamagedPages }: RestoreStarts,
  destination: Destination,
): Promise<SnapshotManifest | null> {
  const { directory, version } = destination;
  if (existsSync(dataDirectoryOf(directory))) {
    const origin = await originOf(dataDirectoryOf(directory));
    const start = starts.find((one) => one?.index === origin?.index);
    if (start === undefined) throw holdsLaterData(directory);
    return start && (await open(start)).manifest;
  }
  const usable = starts.filter((one) => one === null || canGiveData(one.mysqlVersion, version));
  if (usable.length === 0) {
    const needed = takersText(starts.flatMap((one) => one?.mysqlVersion ?? []));
    const message = `the snapshot is of MySQL ${starts[0]?.mysqlVersion}, this is ${version}: give --mysqld with ${needed}`;
    throw new BackupError('RESTORE_REFUSED', message);
  }
  try {
    return await installFirst(usable, open, destination);
  } catch (thrown) {
    if (codeOf(thrown) !== 'BACKUP_DAMAGED' || acceptsDamagedPages !== true) throw thrown;
  }
  const onDamagedPage: SnapshotCopy['onDamagedPage'] = ({ file }) =>
    destination.onDoubt({
      kind: 'damaged-pages',
      text: `no snapshot is intact, so ${file} is restored with damaged pages. MySQL may crash when it reads them.`,
    });
  return await installFirst(
    usable,
    async (one) => ({ ...(await open(one)), onDamagedPage }),
    destination,
  );
}

async function installFirst(
  starts: RestoreStarts['starts'],
  open: RestoreStarts['open'],
  destination: Destination,
): Promise<SnapshotManifest | null> {
  const { directory, terminal } = destination;
  let damage = '';
  for (const start of starts) {
    if (start === null) return null;
    try {
      const copy = await open(start);
      await installCopy(copy, destination);
      return copy.manifest;
    } catch (thrown) {
      if (!(thrown instanceof SnapshotDamagedError)) throw notWritten(directory, thrown);
      terminal.line(thrown.message);
      damage = thrown.message;
    }
  }
  throw new BackupError('BACKUP_DAMAGED', damage);
}

async function installCopy(copy: StartCopy, destination: Destination): Promise<void> {
  const { directory, terminal, signal } = destination;
  const { copyOwnData, manifest } = copy;
  const what = copyOwnData === undefined ? 'the snapshot' : `the data of ${manifest.takenBy}`;
  const onShare = (share: number): void => {
    if (signal.aborted) throw new BackupError('RESTORE_INCOMPLETE', 'it was stopped');
    terminal.progress(`copying ${what}`, share);
  };
  if (copyOwnData !== undefined) {
    const movableFrom = join(incomingDirectoryOf(directory), 'data');
    await rm(movableFrom, { recursive: true, force: true });
    await copyOwnData(movableFrom, onShare);
    return await installSnapshot({ ...copy, movableFrom }, destination);
  }
  const count = { bytes: 0, total: bytesOf(manifest) };
  await installSnapshot(copy, destination, (bytes) => {
    count.bytes += bytes;
    onShare(count.bytes / count.total);
  });
}

function notWritten(directory: string, thrown: unknown): unknown {
  if (thrown instanceof OperationalError || codeOf(thrown) === undefined) return thrown;
  return new BackupError(
    'RESTORE_INCOMPLETE',
    `cannot write to ${directory}: ${messageOf(thrown)}`,
    thrown,
  );
}

export function holdsLaterData(directory: string): BackupError {
  return new BackupError(
    'RESTORE_INCOMPLETE',
    `${directory} holds transactions that came later: give a new directory`,
  );
}
