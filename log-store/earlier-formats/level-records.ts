import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import type { Engine } from '../engine.ts';
import { entryKey } from '../keys.ts';
import type { RecordRange } from '../record-reader.ts';

/** What LevelDB hands over in one round trip to the thread pool. */
const chunkRecordsMax = 128;
const chunkBytesMin = 16 * 1024;
const chunkBytesMax = 1024 * 1024;

/**
 * Reads entries from LevelDB, where releases up to 0.2.0 kept them. They stay there until the log
 * is compacted past them. Each record carries its index, so the keys are not read.
 */
export async function* readLevelRecords(
  engine: Engine,
  range: RecordRange,
): AsyncGenerator<Uint8Array[]> {
  // Not by keys: nobody knows the sizes of the records beforehand, and a few may be a gigabyte.
  const iterator = engine.values({
    gte: entryKey(range.first),
    lte: entryKey(range.last),
    fillCache: false,
    highWaterMarkBytes: Math.min(Math.max(range.bytesMax, chunkBytesMin), chunkBytesMax),
  });
  try {
    for (let left = range.last - range.first + 1; left > 0; ) {
      const values = await iterator.nextv(Math.min(chunkRecordsMax, left));
      if (values.length === 0) return;
      yield values;
      left -= values.length;
    }
  } finally {
    await closeEmpty(iterator, logIndex(range.last + 1));
  }
}

/**
 * A closed iterator keeps what it handed over last until V8 collects all garbage; V8 knows nothing
 * of that memory and sees no reason to. A seek past its end, and one step more, empty it.
 */
async function closeEmpty(iterator: ReturnType<Engine['values']>, end: LogIndex): Promise<void> {
  try {
    iterator.seek(entryKey(end));
    await iterator.nextv(1);
  } catch {
    // The read has already delivered its records or its error.
  } finally {
    await iterator.close();
  }
}
