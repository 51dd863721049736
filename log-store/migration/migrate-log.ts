import { FatalError } from '../../base/fatal.ts';
import { sizeText } from '../../base/size-text.ts';
import { logIndex } from '../../raft/core/types.ts';
import { type BatchOperation, bytesBetween, type Engine, reclaim } from '../engine.ts';
import { identityKey } from '../keys.ts';
import { encodeIdentity, logFormat } from '../meta-codec.ts';
import { readMemberships } from '../open-check.ts';
import type { LockedFiles } from '../open-files.ts';
import { checkpointWrites, newSalt } from '../segments/checkpoint-writes.ts';
import { LogReserve } from '../segments/log-reserve.ts';
import { SegmentFiles } from '../segments/segment-files.ts';
import type { Segment } from '../segments/segment-index.ts';
import { fullSegmentBytes, type SegmentSizes } from '../segments/segment-log.ts';
import type { Recovered } from '../segments/segment-recovery.ts';
import { checkTables } from '../table-check.ts';
import { copyLog } from './copy-log.ts';
import { bytesOfLog, type FoundLog, findLog } from './found-log.ts';
import { removeJournal } from './journal.ts';
import { entryKey, journalKey, snapshotKey, stateKey, termRunKeysEnd } from './level-keys.ts';
import { type MigrationContext, type OnProgress, progressLog } from './progress-log.ts';

/** Covers the journal's entries, which LevelDB does not count yet, and LevelDB's own writes. */
const spareBytes = 24 * 1024 * 1024;
/** Covers the indexes of the segments, and the error of LevelDB's estimate. */
const spareShare = 0.01;
/** The space is released after each so many keys. */
const chunkKeysMax = 65_536;

export interface MigrationOptions extends MigrationContext {
  readonly segmentSizes: SegmentSizes;
}

/**
 * Returns the log with all its entries in segments. If LevelDB has any, the log is copied into new
 * segments, one synced write makes the copy the log, and then the old entries are deleted. The next
 * open after a crash begins the copy again, or continues the deletion. The disk id, the mark and
 * LevelDB's lock are not touched.
 */
export async function migrateLog(
  files: LockedFiles,
  options: MigrationOptions,
): Promise<Recovered> {
  const { clock, logger } = options;
  const startedMs = clock.monotonicMs();
  const onProgress = progressLog(options);
  const log = await findLog(files);
  const current = log.segmentsFrom > log.state.firstIndex ? null : log.recovered;
  const bytes = current === null ? await prepareCopy(files, log) : 0;
  await checkTables(files.uncheckedTables, (share) => onProgress('check', share));
  if (current === null) {
    const segmentBytes = fullSegmentBytes(options.segmentSizes, bytes);
    await copyAndCommit(files, log, segmentBytes, (copied) => onProgress('copy', copied / bytes));
  }
  await removeJournal(files.directory);
  await removeLevelEntries(files.engine, onProgress);
  if (current !== null) return current;
  const tookMs = Math.round(clock.monotonicMs() - startedMs);
  logger.info('log-store-migrated', { fromFormat: files.identity.formatVersion, bytes, tookMs });
  return await files.recoverSegments();
}

/** Removes an interrupted copy, and returns the size of the log. Rejects with DISK_FULL. */
async function prepareCopy({ engine, directory }: LockedFiles, log: FoundLog): Promise<number> {
  const segments = new SegmentFiles(directory);
  if (log.recovered === null) await segments.createDirectory();
  else await segments.removeFrom(firstNewSegment(log));
  const bytes = await bytesOfLog(engine, log);
  const needed = bytes * (1 + spareShare) + spareBytes;
  const free = await new LogReserve(directory).freeBytes();
  if (free >= needed) return bytes;
  throw new FatalError(
    'DISK_FULL',
    `the log in ${directory} has entries in the format of version 0.2.0 or earlier, and must be copied once. That needs ${sizeText(needed)} of free space, and the disk has ${sizeText(free)}. The log is unchanged: free some space, or start the previous version again`,
  );
}

async function copyAndCommit(
  { engine, directory, identity }: LockedFiles,
  log: FoundLog,
  segmentBytes: number,
  onCopied: (bytes: number) => void,
): Promise<void> {
  const { state, snapshot, outline } = log;
  const files = new SegmentFiles(directory);
  const firstSegment = firstNewSegment(log);
  await readMemberships(log.reader, state);
  const segments = await copyLog(log, { files, firstSegment, segmentBytes, onCopied }).catch(
    async (thrown: unknown) => {
      await files.removeFrom(firstSegment).catch(() => undefined);
      throw thrown;
    },
  );
  const active = segments.at(-1) as Segment;
  const { termRuns } = outline;
  const checkpoint = { salt: newSalt(), state, snapshot, termRuns, firstSegment, active };
  const operations: BatchOperation[] = [
    ...checkpointWrites(checkpoint, segments, log.recovered?.stored ?? { from: 1, to: 1 }),
    {
      type: 'put',
      key: identityKey,
      value: encodeIdentity({ ...identity, formatVersion: logFormat }),
    },
    ...[stateKey, snapshotKey, journalKey].map((key) => ({ type: 'del', key }) as const),
  ];
  // The store's first checkpoint removes the old segments, as it does after a compaction.
  await engine.batch(operations, { sync: true });
}

function firstNewSegment({ recovered }: FoundLog): number {
  return (recovered?.contents.index.active.number ?? 0) + 1;
}

/** Nothing reads these keys any more, so the deletions need no sync. */
async function removeLevelEntries(engine: Engine, onProgress: OnProgress): Promise<void> {
  const [start, lt] = [entryKey(logIndex(0)), termRunKeysEnd];
  const firstKey = async (gte: Uint8Array): Promise<Uint8Array | undefined> =>
    (await engine.keys({ gte, lt, limit: 1 }).all())[0];
  const bytes = await bytesBetween(engine, start, lt);
  // Space without a key remains if a crash has come between a deletion and the release.
  if (bytes === 0 && (await firstKey(start)) === undefined) return;
  for (let gte = start; gte !== lt;) {
    await engine.clear({ gte, lt, limit: chunkKeysMax });
    const next = (await firstKey(gte)) ?? lt;
    await reclaim(engine, gte, next);
    gte = next;
    onProgress('delete', 1 - (await bytesBetween(engine, gte, lt)) / bytes);
  }
}
