import { bytesEqual } from '../../base/bytes.ts';
import type { SnapshotMeta } from '../../raft/core/snapshot.ts';
import type { TermRun } from '../../raft/core/term-runs.ts';
import type { LogIndex } from '../../raft/core/types.ts';
import { type Engine, readKey, readValue } from '../engine.ts';
import { logStoreCorrupt } from '../errors.ts';
import { frameKind, unframe } from '../frame-codec.ts';
import { LogOutline } from '../log-outline.ts';
import {
  readSnapshot,
  readState,
  readTermRun,
  type StoredSnapshot,
  type StoredState,
} from '../meta-codec.ts';
import {
  entryKey,
  entryKeyIndex,
  entryKeysEnd,
  snapshotKey,
  stateKey,
  termRunKey,
  termRunKeysEnd,
} from './level-keys.ts';

// Version 0.2.0 and earlier wrote the log formats 2 to 4. This file opens such a log.

export function readLevelState(engine: Engine): Promise<StoredState> {
  return readValue(engine, stateKey, {
    decode: (bytes) => unframe(bytes, frameKind.state, readState),
    name: 'the record of its state',
  });
}

/** Also checks that LevelDB's entries begin and end where the state says. */
export async function readLevelLog(
  engine: Engine,
  state: StoredState,
): Promise<{ readonly snapshot: StoredSnapshot | null; readonly outline: LogOutline }> {
  const snapshot = await findSnapshot(engine, state);
  const outline = await readOutline(engine, state, snapshot?.meta ?? null);
  await checkEnds(engine, outline);
  return { snapshot, outline };
}

/** A log that begins after entry 1 must have a snapshot record for the compacted entries. */
async function findSnapshot(engine: Engine, state: StoredState): Promise<StoredSnapshot | null> {
  const bytes = await readKey(engine, snapshotKey);
  const snapshot = bytes === undefined ? null : unframe(bytes, frameKind.snapshot, readSnapshot);
  const isFound = bytes === undefined || snapshot !== null;
  const last = snapshot?.meta.last.index ?? 0;
  if (isFound && last + 1 === state.firstIndex) return snapshot;
  const reason = `the log begins at ${state.firstIndex}, and the entry before that is ${isFound ? `entry ${last}` : 'damaged'}`;
  throw logStoreCorrupt({ index: null, reason });
}

/** Builds the outline from the stored term runs, without reading an entry. */
async function readOutline(
  engine: Engine,
  state: StoredState,
  snapshot: SnapshotMeta | null,
): Promise<LogOutline> {
  const { firstIndex, lastIndex } = state;
  const termRuns: TermRun[] = [];
  // Runs before the first index are compacted, but may not have been deleted yet.
  const range = { gte: termRunKey(firstIndex), lt: termRunKeysEnd, fillCache: false };
  for await (const [key, value] of engine.iterator(range)) {
    const run = unframe(value, frameKind.termRun, readTermRun);
    if (run === null || !bytesEqual(key, termRunKey(run.firstIndex))) {
      throw logStoreCorrupt({ index: null, reason: 'the record of a term is damaged' });
    }
    const previous = termRuns.at(-1);
    if (run.firstIndex > lastIndex || (previous !== undefined && run.term <= previous.term)) {
      const reason = `term ${run.term} cannot begin here, in a log up to ${lastIndex}`;
      throw logStoreCorrupt({ index: run.firstIndex, reason });
    }
    termRuns.push(run);
  }
  const isEmpty = lastIndex < firstIndex;
  if (!isEmpty && termRuns[0]?.firstIndex !== firstIndex) {
    throw logStoreCorrupt({ index: firstIndex, reason: 'no term is known for it' });
  }
  return new LogOutline({ snapshot, firstIndex, lastIndex, termRuns });
}

async function checkEnds(engine: Engine, outline: LogOutline): Promise<void> {
  // Entries before the first index are ignored, because a crash may have come between a compaction
  // and their deletion.
  const { firstIndex, lastIndex } = outline;
  const [oldest, newest] = await Promise.all([
    oneKey(engine, { gte: entryKey(firstIndex), reverse: false }),
    oneKey(engine, { gte: entryKey(firstIndex), reverse: true }),
  ]);
  if (lastIndex < firstIndex) {
    if (oldest === undefined) return;
    throw logStoreCorrupt({ index: oldest, reason: 'it is there, but the log should be empty' });
  }
  if (oldest !== firstIndex) {
    const reason = oldest === undefined ? 'no entry is there' : `the oldest entry is ${oldest}`;
    throw logStoreCorrupt({ index: firstIndex, reason });
  }
  if (newest !== lastIndex) {
    throw logStoreCorrupt({ index: lastIndex, reason: `the newest entry is ${newest}` });
  }
}

async function oneKey(
  engine: Engine,
  options: { readonly gte: Uint8Array; readonly reverse: boolean },
): Promise<LogIndex | undefined> {
  const [key] = await engine.keys({ ...options, lt: entryKeysEnd, limit: 1 }).all();
  if (key === undefined) return undefined;
  const index = entryKeyIndex(key);
  if (index === null) throw logStoreCorrupt({ index: null, reason: 'it holds a foreign key' });
  return index;
}
