import { randomBytes } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { assert } from '../base/assert.ts';
import { syncFolder } from '../base/durable-files.ts';
import { FatalError } from '../base/fatal.ts';
import { type Disk, isDiskId } from '../raft/core/disk.ts';
import { logIndex, type NodeId, term } from '../raft/core/types.ts';
import { DurableMarker } from './durable-marker.ts';
import { type Engine, type EngineOptions, holdsTables, openEngine } from './engine.ts';
import { logStoreCorrupt, readFailure, writeFailure } from './errors.ts';
import { Journal, readJournal } from './journal.ts';
import { allKeys, diskKey, identityKey, journalKey, snapshotKey, stateKey } from './keys.ts';
import {
  decodeDisk,
  decodeIdentity,
  decodeJournalLabel,
  decodeSnapshot,
  decodeState,
  encodeDisk,
  encodeIdentity,
  encodeState,
  formatVersions,
  type Identity,
  isKnownFormat,
  type JournalLabel,
  type StoredSnapshot,
  type StoredState,
} from './meta-codec.ts';
import { checkMark } from './open-check.ts';
import { chainStart } from './record-codec.ts';
import { checkTablesBeforeOpen } from './table-check.ts';

const engineFolder = 'level';
const markerFile = 'durable-mark';

/**
 * Of the tables' blocks, so many bytes are read before the engine opens; the background check reads
 * the others.
 */
const tableBytesMax = 64 * 1024 * 1024;

export interface OpenFilesOptions {
  readonly directory: string;
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly engineOptions: EngineOptions;
}

export interface OpenedFiles {
  readonly engine: Engine;
  readonly marker: DurableMarker;
  /** Null until the formats of this release are on. */
  readonly journal: Journal | null;
  readonly state: StoredState;
  /** Null when nothing was compacted away. */
  readonly snapshot: StoredSnapshot | null;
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
 * Opens or makes the engine and the mark, replays the journal, and checks that they are this node's
 * and agree. The mark is made last and before the first write: a folder without it never had
 * anything reported durable, or has lost it.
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
  const engineDirectory = join(options.directory, engineFolder);
  const markerPath = join(options.directory, markerFile);
  const hadTables = await holdsTables(engineDirectory);
  const uncheckedTables = await checkTablesBeforeOpen(engineDirectory, tableBytesMax);
  const existing = await DurableMarker.open(markerPath);
  let marker = existing?.marker ?? null;
  let engine: Engine | null = null;
  try {
    // The engine would take a folder without its list of tables for a new one, and delete the
    // tables.
    const mayCreate = existing === null && !hadTables;
    engine = await openEngine(engineDirectory, { ...options.engineOptions, mayCreate });
    const { state: stored, identity } = await readOrMakeState(engine, {
      ...options,
      isNew: existing === null,
    });
    const label = await readJournalLabel(engine, identity);
    const state = label === null ? stored : await replay(engine, { ...options, label, stored });
    if (existing !== null) checkMark(state, existing.mark);
    const snapshot = await readSnapshot(engine, state);
    const disk = await readOrNameDisk(engine, state);
    marker ??= await makeMarker(markerPath, state);
    const { sequence, hardState, lastIndex } = state;
    marker.write({ sequence, term: hardState.term, lastIndex });
    const journal = label === null ? null : await Journal.open(options.directory, label);
    return { engine, marker, journal, state, snapshot, identity, disk, uncheckedTables };
  } catch (thrown) {
    // Whatever else goes wrong, the reason of the refusal is what must be told.
    await Promise.allSettled([marker?.close(), engine?.close()]);
    throw thrown;
  }
}

async function readJournalLabel(engine: Engine, identity: Identity): Promise<JournalLabel | null> {
  if (identity.formatVersion < formatVersions.withJournal) return null;
  const bytes = await engine.get(journalKey).catch((thrown: unknown) => {
    throw readFailure(null, thrown);
  });
  const label = bytes === undefined ? null : decodeJournalLabel(bytes);
  if (label !== null) return label;
  throw logStoreCorrupt({ index: null, reason: 'the label of its journal is missing or damaged' });
}

/** Gives the engine the batches that are only in the journal, and returns the state after them. */
async function replay(
  engine: Engine,
  found: { readonly directory: string; readonly label: JournalLabel; readonly stored: StoredState },
): Promise<StoredState> {
  const operations = await readJournal(found.directory, found.label, found.stored.sequence);
  const last = operations.at(-1);
  if (last === undefined) return found.stored;
  const state = last.type === 'put' ? decodeState(last.value) : null;
  assert(state !== null, 'a batch ends with the state');
  await engine.batch(operations, { sync: true });
  return state;
}

async function makeMarker(path: string, state: StoredState): Promise<DurableMarker> {
  const { sequence, hardState, lastIndex } = state;
  if (sequence > 0) {
    const reason = `${path} is gone, nothing tells what was reported durable`;
    throw logStoreCorrupt({ index: null, reason });
  }
  const marker = await DurableMarker.create(path, { sequence, term: hardState.term, lastIndex });
  await syncFolder(dirname(dirname(path)));
  return marker;
}

async function readOrMakeState(
  engine: Engine,
  options: OpenFilesOptions & { readonly isNew: boolean },
): Promise<Pick<OpenedFiles, 'state' | 'identity'>> {
  const [identityBytes, stateBytes] = await engine
    .getMany([identityKey, stateKey])
    .catch((thrown: unknown) => {
      throw readFailure(null, thrown);
    });
  if (identityBytes === undefined && stateBytes === undefined && options.isNew) {
    return makeState(engine, options);
  }
  const identity = checkIdentity(identityBytes, options);
  const state = stateBytes === undefined ? null : decodeState(stateBytes);
  if (state !== null) return { state, identity };
  const reason = `the record of its state is ${stateBytes === undefined ? 'missing' : 'damaged'}`;
  throw logStoreCorrupt({ index: null, reason });
}

/** A log that begins behind entry 1 must know behind what. */
async function readSnapshot(engine: Engine, state: StoredState): Promise<StoredSnapshot | null> {
  const bytes = await engine.get(snapshotKey).catch((thrown: unknown) => {
    throw readFailure(null, thrown);
  });
  const snapshot = bytes === undefined ? null : decodeSnapshot(bytes);
  const isFound = bytes === undefined || snapshot !== null;
  const last = snapshot?.meta.last.index ?? 0;
  if (isFound && last + 1 === state.firstIndex) return snapshot;
  const reason = `the log begins at ${state.firstIndex}, and what it begins behind is ${isFound ? `entry ${last}` : 'damaged'}`;
  throw logStoreCorrupt({ index: null, reason });
}

/** A log that has entries and no name for its disk was written before there were any. */
async function readOrNameDisk(engine: Engine, { lastIndex }: StoredState): Promise<Disk> {
  const bytes = await engine.get(diskKey).catch((thrown: unknown) => {
    throw readFailure(null, thrown);
  });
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

async function makeState(
  engine: Engine,
  options: OpenFilesOptions,
): Promise<Pick<OpenedFiles, 'state' | 'identity'>> {
  const [strayKey] = await engine.keys({ ...allKeys, limit: 1 }).all();
  if (strayKey !== undefined) {
    throw logStoreCorrupt({ index: null, reason: 'it holds records, but not whose they are' });
  }
  const { clusterId, nodeId } = options;
  const identity = { formatVersion: formatVersions.plain, clusterId, nodeId };
  await engine.batch(
    [
      { type: 'put', key: identityKey, value: encodeIdentity(identity) },
      { type: 'put', key: stateKey, value: encodeState(emptyState) },
    ],
    { sync: true },
  );
  return { state: emptyState, identity };
}

function checkIdentity(bytes: Uint8Array | undefined, options: OpenFilesOptions): Identity {
  const identity = bytes === undefined ? null : decodeIdentity(bytes);
  if (identity === null) {
    const reason = `the record of whose it is is ${bytes === undefined ? 'missing' : 'damaged'}`;
    throw logStoreCorrupt({ index: null, reason });
  }
  const { directory, clusterId, nodeId } = options;
  if (!isKnownFormat(identity.formatVersion)) {
    throw new FatalError(
      'DATA_FOREIGN',
      `${directory} has log format ${identity.formatVersion}, this program has ${formatVersions.withJournal}; use the program that wrote it`,
    );
  }
  if (identity.clusterId !== clusterId || identity.nodeId !== nodeId) {
    throw new FatalError(
      'DATA_FOREIGN',
      `${directory} holds the log of node ${identity.nodeId} of cluster ${identity.clusterId}, not of node ${nodeId} of cluster ${clusterId}; give this node its own data folder`,
    );
  }
  return identity;
}
