import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import type { Engine } from '../engine.ts';
import type { RecordRange } from '../record-reader.ts';
import { entryKey } from './level-keys.ts';

/** Limits on what LevelDB returns in one round trip to the thread pool. */
const chunkRecordsMax = 128;
const chunkBytesMin = 16 * 1024;
const chunkBytesMax = 1024 * 1024;

/** Reads entries that are in LevelDB. Each record carries its index, so the keys are not read. */
export async function* readLevelRecords(
  engine: Engine,
  range: RecordRange,
): AsyncGenerator<Uint8Array[]> {
  // Unlike a read by keys, an iterator has a byte limit. A few records may add up to a gigabyte.
  const iterator = engine.values({
    gte: entryKey(range.first),
    lte: entryKey(range.last),
    fillCache: false,
    highWaterMarkBytes: Math.min(Math.max(range.bytesMax, chunkBytesMin), chunkBytesMax),
  });
  try {
    for (let left = range.last - range.first + 1; left > 0;) {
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
 * A closed iterator keeps its last chunk until a full garbage collection, which V8 does not start
 * because it cannot see that memory. Seeking past the end and reading once more frees the chunk.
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
