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
import {
  type Engine,
  type EngineOptions,
  holdsTables,
  openEngine,
  readKey,
  readValue,
} from './engine.ts';
import { logStoreCorrupt, writeFailure } from './errors.ts';
import { checkpointKey, diskKey, identityKey } from './keys.ts';
import {
  type DurableMark,
  decodeDisk,
  decodeIdentity,
  encodeDisk,
  encodeIdentity,
  type Identity,
  logFormat,
  logFormatMin,
  type StoredState,
} from './meta-codec.ts';
import { checkMark } from './open-check.ts';
import { chainStart } from './record-codec.ts';
import { type BatchRepairOptions, repairBatch } from './segments/batch-repair.ts';
import { encodeCheckpoint } from './segments/checkpoint-codec.ts';
import { newSalt } from './segments/checkpoint-writes.ts';
import { SegmentFiles } from './segments/segment-files.ts';
import { emptySegment } from './segments/segment-index.ts';
import { type Recovered, recoverSegments } from './segments/segment-recovery.ts';
import { checkTablesBeforeOpen } from './table-check.ts';

const engineDirectoryName = 'level';
const markerFile = 'durable-mark';

/** This many bytes of tables are checked before LevelDB opens, and the rest before a long read. */
const tableBytesMax = 64 * 1024 * 1024;

export interface OpenFilesOptions {
  readonly directory: string;
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly engineOptions: EngineOptions;
  /** Without it, a damaged batch is refused. */
  readonly repair?: BatchRepairOptions | undefined;
}

/** A directory whose lock this process holds, and that belongs to this node. */
export interface LockedFiles {
  readonly directory: string;
  readonly engine: Engine;
  readonly identity: Identity;
  /** Tables of the engine whose blocks were not read yet. */
  readonly uncheckedTables: readonly string[];
  /** Throws if batches that were reported durable are missing. */
  checkState(state: StoredState): void;
  /** Loads the checkpoint, replays the batches after it, and checks the resulting state. */
  recoverSegments(): Promise<Recovered>;
}

/** Finds the log in the files. Its state has passed `checkState`. */
export type LoadLog<Log> = (
  files: LockedFiles,
) => Promise<{ readonly log: Log; readonly state: StoredState }>;

export interface OpenedFiles<Log> {
  readonly engine: Engine;
  readonly marker: DurableMarker;
  readonly disk: Disk;
  readonly log: Log;
}

const emptyState: StoredState = {
  sequence: 0,
  hardState: { term: term(0), votedFor: null },
  firstIndex: logIndex(1),
  lastIndex: logIndex(0),
  lastChecksum: chainStart,
  membershipIndexes: [],
};

/**
 * Opens or creates LevelDB and the durable mark, checks that they belong to this node, and loads
 * the log. The mark is created last, before the first write. So a directory without the mark has
 * never reported a batch durable, or has lost the file.
 */
export async function openFiles<Log>(
  options: OpenFilesOptions,
  load: LoadLog<Log>,
): Promise<OpenedFiles<Log>> {
  try {
    await mkdir(options.directory, { recursive: true });
    return await openBoth(options, load);
  } catch (thrown) {
    throw writeFailure(thrown);
  }
}

async function openBoth<Log>(
  options: OpenFilesOptions,
  load: LoadLog<Log>,
): Promise<OpenedFiles<Log>> {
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
    const checkState = (found: StoredState): void =>
      existing === null ? checkUnused(found, markerPath) : checkMark(found, existing.mark);
    const { log, state } = await load({
      directory: options.directory,
      engine,
      identity: await readIdentity(engine, options),
      uncheckedTables,
      checkState,
      recoverSegments: recovery(engine, options, checkState),
    });
    const disk = await readOrCreateDiskId(engine, state);
    const { sequence, hardState, lastIndex } = state;
    const mark = { sequence, term: hardState.term, lastIndex };
    marker ??= await makeMarker(markerPath, mark);
    await promisify(marker.write.bind(marker))(mark);
    return { engine, marker, disk, log };
  } catch (thrown) {
    // An error while closing must not hide the original error.
    await Promise.allSettled([marker?.close(), engine?.close()]);
    throw thrown;
  }
}

function recovery(
  engine: Engine,
  { directory, repair }: OpenFilesOptions,
  checkState: (state: StoredState) => void,
): () => Promise<Recovered> {
  const files = new SegmentFiles(directory);
  return () =>
    recoverSegments(engine, files, {
      checkState,
      repair: async (batch) => repair !== undefined && (await repairBatch(batch, files, repair)),
    });
}

function checkUnused({ sequence }: StoredState, markerPath: string): void {
  if (sequence === 0) return;
  const reason = `${markerPath} is missing, so it is unknown which writes were reported durable`;
  throw logStoreCorrupt({ index: null, reason });
}

async function makeMarker(path: string, mark: DurableMark): Promise<DurableMarker> {
  const marker = await DurableMarker.create(path, mark);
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
  const [anyKey] = await engine.keys({ limit: 1 }).all();
  if (anyKey !== undefined) return;
  const { directory, clusterId, nodeId } = options;
  await new SegmentFiles(directory).createDirectory();
  const identity = encodeIdentity({ formatVersion: logFormat, clusterId, nodeId });
  const empty = { state: emptyState, snapshot: null, termRuns: [], active: emptySegment(1) };
  const checkpoint = encodeCheckpoint({ ...empty, salt: newSalt(), firstSegment: 1 });
  await engine.batch(
    [
      { type: 'put', key: identityKey, value: identity },
      { type: 'put', key: checkpointKey, value: checkpoint },
    ],
    { sync: true },
  );
}

async function readIdentity(engine: Engine, options: OpenFilesOptions): Promise<Identity> {
  const name = 'the record of its owner';
  const identity = await readValue(engine, identityKey, { decode: decodeIdentity, name });
  const { directory, clusterId, nodeId } = options;
  if (identity.formatVersion < logFormatMin || identity.formatVersion > logFormat) {
    throw new FatalError(
      'DATA_FOREIGN',
      `${directory} has log format ${identity.formatVersion}, this program has ${logFormat}; use the program that wrote it`,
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
