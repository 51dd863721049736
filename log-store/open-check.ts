import { type Entry, EntryKind } from '../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../raft/core/types.ts';
import { logStoreCorrupt } from './errors.ts';
import type { DurableMark, StoredSnapshot, StoredState } from './meta-codec.ts';
import { chainStart, type DecodedRecord } from './record-codec.ts';
import { checkChain, type RecordReader } from './record-reader.ts';

/**
 * A larger chunk of small records would outlive V8's young generation, and the heap of a process
 * does not shrink again.
 */
const chunkBytesMax = 256 * 1024;

/** The newest state must not be older than what was reported durable (HAZARDS R16, H25, R12). */
export function checkMark(state: StoredState, mark: DurableMark): void {
  const reported = `batch ${mark.sequence} (term ${mark.term}, log up to ${mark.lastIndex}) was reported durable`;
  if (state.sequence < mark.sequence) {
    const reason = `${reported}, the newest found is batch ${state.sequence} (term ${state.hardState.term}, log up to ${state.lastIndex})`;
    throw logStoreCorrupt({ index: null, reason });
  }
  const isSame = state.hardState.term === mark.term && state.lastIndex === mark.lastIndex;
  if (state.sequence === mark.sequence && !isSame) {
    const reason = `${reported}, that batch says term ${state.hardState.term} and log up to ${state.lastIndex}`;
    throw logStoreCorrupt({ index: null, reason });
  }
}

/**
 * Checks the first record, and every record from `checkedFrom` to the end. The background check
 * reads those between them.
 */
export async function checkEntries(
  reader: RecordReader,
  found: { readonly state: StoredState; readonly snapshot: StoredSnapshot | null },
  checkedFrom: LogIndex,
): Promise<void> {
  const { firstIndex, lastIndex, lastChecksum } = found.state;
  const baseChecksum = found.snapshot?.checksum ?? chainStart;
  if (lastIndex < firstIndex) {
    if (lastChecksum === baseChecksum) return;
    throw logStoreCorrupt({ index: null, reason: 'it is empty, but its last entry is known' });
  }
  await checkFirst(reader, { firstIndex, baseChecksum });
  await checkTail(reader, { from: checkedFrom, lastIndex });
}

/** Checks that the log ends with the entry that the state describes. */
export async function checkLast(reader: RecordReader, state: StoredState): Promise<void> {
  const { firstIndex, lastIndex, lastChecksum } = state;
  if (lastIndex < firstIndex || (await reader.checksumAt(lastIndex)) === lastChecksum) return;
  throw logStoreCorrupt({ index: lastIndex, reason: 'it is not the entry that was written last' });
}

/** Reads the newest membership entries, at the indexes that the state lists. */
export async function readMemberships(
  reader: RecordReader,
  state: StoredState,
): Promise<readonly Entry[]> {
  const found: Entry[] = [];
  for (const index of state.membershipIndexes) {
    if (index < state.firstIndex) continue;
    if (index > state.lastIndex) {
      throw logStoreCorrupt({ index, reason: 'the state names it, and it is past the end' });
    }
    const records = await reader.range({ first: index, last: index, bytesMax: 1, countMin: 1 });
    const entry = records[0]?.entry;
    if (entry?.kind !== EntryKind.membership) {
      throw logStoreCorrupt({ index, reason: 'it should hold a configuration' });
    }
    found.push(entry);
  }
  return found;
}

/** Checks that the first record continues the checksum chain of the compacted entries. */
async function checkFirst(
  reader: RecordReader,
  expected: { readonly firstIndex: LogIndex; readonly baseChecksum: number },
): Promise<void> {
  const { firstIndex, baseChecksum } = expected;
  const range = { first: firstIndex, last: firstIndex, bytesMax: 1, countMin: 1 };
  const [first] = await reader.range(range);
  if (first?.previousChecksum === baseChecksum) return;
  const reason = 'it was written behind another entry than the one that was compacted away';
  throw logStoreCorrupt({ index: firstIndex, reason });
}

/** Checks every record up to the end, in chunks, so that memory does not grow with the log. */
async function checkTail(
  reader: RecordReader,
  range: { readonly from: LogIndex; readonly lastIndex: LogIndex },
): Promise<void> {
  let previous: DecodedRecord | undefined;
  for (let first = range.from; first <= range.lastIndex;) {
    const records = await reader.range({
      first,
      last: range.lastIndex,
      bytesMax: chunkBytesMax,
      countMin: 1,
    });
    const [oldest] = records;
    if (oldest !== undefined) checkChain(previous, oldest);
    previous = records.at(-1);
    first = logIndex(first + records.length);
  }
}
