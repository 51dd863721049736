import { randomBytes } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { assert } from '../base/assert.ts';
import { syncDirectory } from '../base/durable-files.ts';
import { FatalError } from '../base/fatal.ts';
import { type Disk, isDiskId } from '../raft/core/disk.ts';
import { logIndex, type NodeId, term } from '../raft/core/types.ts';
import { DurableMarker } from './durable-marker.ts';
import { replayJournal } from './earlier-formats/journal.ts';
import { readLevelLog, readLevelState } from './earlier-formats/level-state.ts';
import {
  type Engine,
  type EngineOptions,
  holdsTables,
  openEngine,
  readKey,
  readValue,
} from './engine.ts';
import { logStoreCorrupt, writeFailure } from './errors.ts';
import { allKeys, diskKey, identityKey, stateKey } from './keys.ts';
import type { LogOutline } from './log-outline.ts';
import {
  type DurableMark,
  decodeDisk,
  decodeIdentity,
  encodeDisk,
  encodeIdentity,
  encodeState,
  formatVersions,
  type Identity,
  isKnownFormat,
  type StoredSnapshot,
  type StoredState,
} from './meta-codec.ts';
import { checkMark } from './open-check.ts';
import { chainStart } from './record-codec.ts';
import { type BatchRepairOptions, repairBatch } from './segments/batch-repair.ts';
import { SegmentFiles } from './segments/segment-files.ts';
import { type Recovered, recoverSegments } from './segments/segment-recovery.ts';
import { checkTablesBeforeOpen } from './table-check.ts';

const engineDirectoryName = 'level';
const markerFile = 'durable-mark';

/** This many bytes of tables are checked before LevelDB opens, and the rest in the background. */
const tableBytesMax = 64 * 1024 * 1024;

export interface OpenFilesOptions {
  readonly directory: string;
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly engineOptions: EngineOptions;
  /** Without it, a damaged batch is refused. */
  readonly repair?: BatchRepairOptions | undefined;
}

/** The log as it was found at open. */
export interface FoundLog {
  readonly state: StoredState;
  /** Null when nothing was compacted away. */
  readonly snapshot: StoredSnapshot | null;
  readonly outline: LogOutline;
  /** Null in the formats before segments. */
  readonly recovered: Recovered | null;
}

export interface OpenedFiles extends FoundLog {
  readonly engine: Engine;
  readonly marker: DurableMarker;
  readonly identity: Identity;
  readonly disk: Disk;
  /** Tables of the engine whose blocks were not read yet. */
  readonly uncheckedTables: readonly string[];
}

const emptyState: StoredState = {
  sequence: 0,
  hardState: { term: term(0), votedFor: null },
  firstIndex: logIndex(1),
  lastIndex: logIndex(0),
  lastChecksum: chainStart,
  recheckFrom: logIndex(1),
  membershipIndexes: [],
};

/**
 * Opens or creates LevelDB and the durable mark, replays the newest batches, and checks that they
 * belong to this node and are consistent. The mark is created last, before the first write. So a
 * directory without the mark has never reported a batch durable, or has lost the file.
 */
export async function openFiles(options: OpenFilesOptions): Promise<OpenedFiles> {
  try {
    await mkdir(options.directory, { recursive: true });
    return await openBoth(options);
  } catch (thrown) {
    throw writeFailure(thrown);
  }
}

async function openBoth(options: OpenFilesOptions): Promise<OpenedFiles> {
  const engineDirectory = join(options.directory, engineDirectoryName);
  const markerPath = join(options.directory, markerFile);
  const hadTables = await holdsTables(engineDirectory);
  const uncheckedTables = await checkTablesBeforeOpen(engineDirectory, tableBytesMax);
  const existing = await DurableMarker.open(markerPath);
  let marker = existing?.marker ?? null;
  let engine: Engine | null = null;
  try {
    // LevelDB would take a directory without a manifest for a new one, and delete its tables.
    const mayCreate = existing === null && !hadTables;
    engine = await openEngine(engineDirectory, { ...options.engineOptions, mayCreate });
    if (existing === null) await createIfEmpty(engine, options);
    const identity = await readIdentity(engine, options);
    const found = await readLog(engine, { ...options, identity, mark: existing?.mark ?? null });
    const disk = await readOrCreateDiskId(engine, found.state);
    marker ??= await makeMarker(markerPath, found.state);
    const { sequence, hardState, lastIndex } = found.state;
    await promisify(marker.write.bind(marker))({ sequence, term: hardState.term, lastIndex });
    return { ...found, engine, marker, identity, disk, uncheckedTables };
  } catch (thrown) {
    // An error while closing must not hide the original error.
    await Promise.allSettled([marker?.close(), engine?.close()]);
    throw thrown;
  }
}

async function readLog(
  engine: Engine,
  known: OpenFilesOptions & {
    readonly identity: Identity;
    readonly mark: DurableMark | null;
  },
): Promise<FoundLog> {
  const { directory, identity, mark, repair } = known;
  if (identity.formatVersion === formatVersions.withSegments) {
    const files = new SegmentFiles(directory);
    const recovered = await recoverSegments(engine, files, {
      checkState: (found) => mark && checkMark(found, mark),
      repair: async (batch) => repair !== undefined && (await repairBatch(batch, files, repair)),
    });
    const { state, snapshot, outline } = recovered.contents;
    return { state, snapshot, outline, recovered };
  }
  if (identity.formatVersion === formatVersions.withJournal)
    await replayJournal(engine, directory, (await readLevelState(engine)).sequence);
  const state = await readLevelState(engine);
  if (mark !== null) checkMark(state, mark);
  return { state, ...(await readLevelLog(engine, state)), recovered: null };
}

async function makeMarker(path: string, state: StoredState): Promise<DurableMarker> {
  const { sequence, hardState, lastIndex } = state;
  if (sequence > 0) {
    const reason = `${path} is missing, so it is unknown which writes were reported durable`;
    throw logStoreCorrupt({ index: null, reason });
  }
  const marker = await DurableMarker.create(path, { sequence, term: hardState.term, lastIndex });
  await syncDirectory(dirname(dirname(path)));
  return marker;
}

/** Version 0.1.0a had no disk ids, so a log that has entries but no id is not a new disk. */
async function readOrCreateDiskId(engine: Engine, { lastIndex }: StoredState): Promise<Disk> {
  const bytes = await readKey(engine, diskKey);
  if (bytes !== undefined) {
    const disk = decodeDisk(bytes);
    if (disk !== null) return disk;
    throw logStoreCorrupt({ index: null, reason: 'the name of its disk is damaged' });
  }
  const id = randomBytes(16).toString('hex');
  assert(isDiskId(id), 'a disk is named as the gateway asks for');
  const disk = { id, isNew: lastIndex === 0 };
  await engine.batch([{ type: 'put', key: diskKey, value: encodeDisk(disk) }], { sync: true });
  return disk;
}

async function createIfEmpty(engine: Engine, options: OpenFilesOptions): Promise<void> {
  const [anyKey] = await engine.keys({ ...allKeys, limit: 1 }).all();
  if (anyKey !== undefined) return;
  const { clusterId, nodeId } = options;
  const identity = { formatVersion: formatVersions.plain, clusterId, nodeId };
  await engine.batch(
    [
      { type: 'put', key: identityKey, value: encodeIdentity(identity) },
      { type: 'put', key: stateKey, value: encodeState(emptyState) },
    ],
    { sync: true },
  );
}

async function readIdentity(engine: Engine, options: OpenFilesOptions): Promise<Identity> {
  const name = 'the record of its owner';
  const identity = await readValue(engine, identityKey, { decode: decodeIdentity, name });
  const { directory, clusterId, nodeId } = options;
  if (!isKnownFormat(identity.formatVersion)) {
    throw new FatalError(
      'DATA_FOREIGN',
      `${directory} has log format ${identity.formatVersion}, this program has ${formatVersions.withSegments}; use the program that wrote it`,
    );
  }
  if (identity.clusterId !== clusterId || identity.nodeId !== nodeId) {
    throw new FatalError(
      'DATA_FOREIGN',
      `${directory} holds the log of node ${identity.nodeId} of cluster ${identity.clusterId}, not of node ${nodeId} of cluster ${clusterId}; give this node its own data directory`,
    );
  }
  return identity;
}
