import { mkdir, readdir } from 'node:fs/promises';
import { Level } from 'level';
import { codeOf, messageOf, type OperationalError } from '../base/errors.ts';
import { FatalError } from '../base/fatal.ts';
import { engineCause, logStoreCorrupt, readFailure, writeFailure } from './errors.ts';

/** A LevelDB database with binary keys and values. */
export type Engine = Level<Uint8Array, Uint8Array>;

export type BatchOperation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };

export interface EngineOptions {
  /** Bytes of a block inside a table, the unit of a read from disk. */
  readonly blockBytes: number;
  /** Bytes gathered in memory, and in the write-ahead log, before a table is written. */
  readonly writeBufferBytes: number;
}

export const defaultEngineOptions: EngineOptions = {
  blockBytes: 16 * 1024,
  writeBufferBytes: 4 * 1024 * 1024,
};

/**
 * Open tables are memory-mapped, and count towards this process's memory. LevelDB keeps ten fewer
 * than this open, of two to four megabytes each, and does not accept a smaller number.
 */
const openFilesMax = 74;
const blockCacheBytes = 4 * 1024 * 1024;

/**
 * Opens LevelDB, or rejects with DATA_IN_USE, LOG_STORE_CORRUPT, DISK_FULL, DATA_NOT_WRITABLE or
 * LOG_STORE_FAILED.
 */
export async function openEngine(
  directory: string,
  options: EngineOptions & { readonly mayCreate: boolean },
): Promise<Engine> {
  const engine: Engine = new Level<Uint8Array, Uint8Array>(directory, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    createIfMissing: options.mayCreate,
    // The sync dominates the cost of a write, and Snappy would slow every table write and read.
    compression: false,
    cacheSize: blockCacheBytes,
    writeBufferSize: options.writeBufferBytes,
    blockSize: options.blockBytes,
    maxOpenFiles: openFilesMax,
  });
  try {
    await mkdir(directory, { recursive: true });
    await engine.open();
    return engine;
  } catch (thrown) {
    throw openFailure(directory, thrown);
  }
}

export function readKey(engine: Engine, key: Uint8Array): Promise<Uint8Array | undefined> {
  return engine.get(key).catch((thrown: unknown) => {
    throw readFailure(null, thrown);
  });
}

/** Reads a value that must be there. Rejects with LOG_STORE_CORRUPT, using `name` for the value. */
export async function readValue<Value>(
  engine: Engine,
  key: Uint8Array,
  { decode, name }: { readonly decode: (bytes: Uint8Array) => Value | null; readonly name: string },
): Promise<Value> {
  const bytes = await readKey(engine, key);
  const value = bytes === undefined ? null : decode(bytes);
  if (value !== null) return value;
  const reason = `${name} is ${bytes === undefined ? 'missing' : 'damaged'}`;
  throw logStoreCorrupt({ index: null, reason });
}

/** Whether the directory has any table or log file of LevelDB, even an incomplete one. */
export async function holdsTables(directory: string): Promise<boolean> {
  try {
    const names = await readdir(directory);
    return names.some((name) => /^\d+\.(ldb|sst|log)$/.test(name));
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return false;
    throw thrown;
  }
}

function openFailure(directory: string, thrown: unknown): OperationalError {
  const cause = engineCause(thrown);
  const reason = messageOf(cause);
  switch (codeOf(cause)) {
    case 'LEVEL_LOCKED':
      return new FatalError(
        'DATA_IN_USE',
        `${directory} is in use by another process (${reason}); stop that one first`,
        { cause },
      );
    case 'LEVEL_CORRUPTION':
      return logStoreCorrupt({ index: null, reason, cause });
    default:
  }
  if (/does not exist \(create_if_missing|no such file/i.test(reason)) {
    return logStoreCorrupt({
      index: null,
      reason: `files are gone from ${directory} (${reason})`,
      cause,
    });
  }
  return writeFailure(thrown);
}

/** LevelDB's methods that are missing from the portable types of the level package. */
interface RangeFunctions {
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>;
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>;
}

/** About how many bytes the files hold for these keys. */
export function bytesBetween(engine: Engine, start: Uint8Array, end: Uint8Array): Promise<number> {
  return rangeFunctions(engine).approximateSize(start, end);
}

/**
 * Compacts a range to free the space of deleted keys, which LevelDB may otherwise keep for long.
 */
export function reclaim(engine: Engine, start: Uint8Array, end: Uint8Array): Promise<void> {
  return rangeFunctions(engine).compactRange(start, end);
}

function rangeFunctions(engine: Engine): RangeFunctions {
  return engine as unknown as RangeFunctions;
}
