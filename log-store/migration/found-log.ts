import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import { bytesBetween, type Engine } from '../engine.ts';
import type { LogOutline } from '../log-outline.ts';
import { logFormat, type StoredSnapshot, type StoredState } from '../meta-codec.ts';
import type { LockedFiles } from '../open-files.ts';
import { type RecordRange, RecordReader } from '../record-reader.ts';
import { SegmentFiles } from '../segments/segment-files.ts';
import { readSpans } from '../segments/segment-log.ts';
import type { Recovered } from '../segments/segment-recovery.ts';
import { replayJournal } from './journal.ts';
import { entryKey, termRunKeysEnd } from './level-keys.ts';
import { readLevelRecords } from './level-records.ts';
import { readLevelLog, readLevelState } from './level-state.ts';

/** Version 0.2.0 wrote this format, whose newest batches may be in the journal only. */
const formatWithJournal = 4;

/**
 * A log in any format. Versions 0.3.0 to 0.7.0 continued an older log in segments, and left its
 * entries in LevelDB. So the number of the format does not say where the entries are.
 */
export interface FoundLog {
  readonly state: StoredState;
  /** Null when nothing was compacted away. */
  readonly snapshot: StoredSnapshot | null;
  readonly outline: LogOutline;
  /** Null in the formats before segments. */
  readonly recovered: Recovered | null;
  /** The entries before this index are in LevelDB. */
  readonly segmentsFrom: LogIndex;
  readonly reader: RecordReader;
}

/** Replays the newest batches, and checks the state against the mark. Moves no entry. */
export async function findLog(files: LockedFiles): Promise<FoundLog> {
  const { engine, directory, identity } = files;
  const recovered = identity.formatVersion === logFormat ? await files.recoverSegments() : null;
  const { state, snapshot, outline } = recovered?.contents ?? (await openLevelLog(files));
  const index = recovered?.contents.index;
  const segmentsFrom = index?.firstIndex ?? logIndex(state.lastIndex + 1);
  async function* read(range: RecordRange): AsyncGenerator<readonly Uint8Array[]> {
    const lastInLevel = logIndex(Math.min(range.last, segmentsFrom - 1));
    if (range.first <= lastInLevel)
      yield* readLevelRecords(engine, { ...range, last: lastInLevel });
    if (index === undefined || range.last < segmentsFrom) return;
    const first = logIndex(Math.max(range.first, segmentsFrom));
    yield* readSpans(new SegmentFiles(directory), index.spans(first, range.last), first);
  }
  const reader = new RecordReader(read, outline);
  return { state, snapshot, outline, recovered, segmentsFrom, reader };
}

/** About how many bytes the entries of the log take, without those in LevelDB's write buffer. */
export async function bytesOfLog(engine: Engine, log: FoundLog): Promise<number> {
  const { firstIndex } = log.state;
  // With a closer end, LevelDB would leave out the last block of each table.
  const inLevel = await bytesBetween(engine, entryKey(firstIndex), termRunKeysEnd);
  return inLevel + (log.recovered?.contents.index.bytesFrom(firstIndex) ?? 0);
}

async function openLevelLog(
  files: LockedFiles,
): Promise<Pick<FoundLog, 'state' | 'snapshot' | 'outline'>> {
  const { engine, directory, identity } = files;
  if (identity.formatVersion === formatWithJournal)
    await replayJournal(engine, directory, (await readLevelState(engine)).sequence);
  const state = await readLevelState(engine);
  files.checkState(state);
  return { state, ...(await readLevelLog(engine, state)) };
}
