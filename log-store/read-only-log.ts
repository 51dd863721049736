import type { Disk } from '../raft/core/disk.ts';
import { compacted } from '../raft/errors.ts';
import type { LogStore } from '../raft/log-store.ts';
import { defaultEngineOptions } from './engine.ts';
import { findLog } from './migration/found-log.ts';
import { checkEntries, checkLast, readMemberships } from './open-check.ts';
import { type OpenFilesOptions, openFiles } from './open-files.ts';
import { defaultSegmentSizes } from './segments/segment-log.ts';
import { checkTables } from './table-check.ts';

export interface ReadOnlyLog extends Pick<LogStore, 'opened' | 'read'>, AsyncDisposable {
  readonly disk: Disk;
}

/**
 * Opens a log of any format for reading, and never migrates it. It writes to LevelDB and to the
 * mark, but not into a table or a segment. Rejects like `openLevelLogStore`.
 */
export async function openReadOnlyLog(
  options: Pick<OpenFilesOptions, 'directory' | 'clusterId' | 'nodeId'>,
): Promise<ReadOnlyLog> {
  const engineOptions = defaultEngineOptions;
  const files = await openFiles({ ...options, engineOptions }, async (locked) => {
    await checkTables(locked.uncheckedTables);
    const log = await findLog(locked);
    return { log, state: log.state };
  });
  await using closers = new AsyncDisposableStack();
  closers.defer(() => files.engine.close());
  closers.defer(() => files.marker.close());
  const { state, outline, reader, recovered, segmentsFrom } = files.log;
  const { firstIndex, hardState } = state;
  // LevelDB drops a damaged batch of its write-ahead log silently, so its entries are all checked.
  const inSegments = segmentsFrom > firstIndex ? undefined : recovered?.contents;
  const checkedFrom = inSegments?.recentFrom(defaultSegmentSizes.checkpointBytes) ?? firstIndex;
  await checkEntries(reader, files.log, checkedFrom);
  await checkLast(reader, state);
  const membershipEntries = await readMemberships(reader, state);
  const kept = closers.move();
  return {
    disk: files.disk,
    opened: { hardState, ...outline.state(), membershipEntries },
    async read(range) {
      if (range.first < firstIndex) throw compacted(range.first, firstIndex);
      return (await reader.range({ ...range, countMin: 1 })).map(({ entry }) => entry);
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
