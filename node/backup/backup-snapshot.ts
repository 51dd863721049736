import { promisify } from 'node:util';
import { zstdDecompress } from 'node:zlib';
import { BytesError, fromUtf8, utf8 } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import { TaskWindow } from '../../base/task-window.ts';
import { PageScanner } from '../../mysql-bridge/formats/innodb/page-check.ts';
import type { SnapshotCopy } from '../../mysql-bridge/server/copy/snapshot-files.ts';
import type { SnapshotManifest } from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import {
  bytesOf,
  decodeManifest,
  encodeManifest,
} from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import type { SnapshotLabel } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import { labelOf } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import { SnapshotDamagedError } from '../../raft/errors.ts';
import type { BackupSnapshot } from './manifests.ts';
import { segmentName } from './manifests.ts';
import { compress } from './segment-content.ts';
import type { ObjectStore } from './store/object-store.ts';

// A snapshot in a backup consists of its manifest, and its concatenated files in compressed blocks.

const blockBytes = 16 * 1024 * 1024;
/** The number of blocks that are compressed and written, or read, at the same time. */
const blocksAtOnce = 4;

export function snapshotName({ index, takenAt }: SnapshotLabel): string {
  return `snapshot.${segmentName(index)}.${Date.parse(takenAt)}`;
}

/**
 * Copies a snapshot into the backup, and resumes after any existing blocks. Rejects with
 * RAFT_SNAPSHOT_DAMAGED.
 */
export async function backUpSnapshot(
  store: ObjectStore,
  copy: SnapshotCopy,
  onProgress: (bytes: number) => void,
): Promise<BackupSnapshot> {
  const { manifest } = copy;
  const name = snapshotName(manifest);
  const names = new Set(await store.list());
  let block = 0;
  while (names.has(`${name}.${block}.zst`)) block += 1;
  await using writes = new TaskWindow(blocksAtOnce);
  for await (const bytes of blocksOf(checkedBytes(copy, block * blockBytes))) {
    const object = `${name}.${block}.zst`;
    onProgress(block * blockBytes + bytes.length);
    block += 1;
    await writes.add(compress(bytes).then((packed) => store.put(object, packed)));
  }
  await writes.finish();
  // Neither attempt has verified the file in which the copy was resumed.
  let verifiedBytes = 0;
  if (names.has(`${name}.0.zst`))
    await readWhole(storedCopy(store, manifest), (bytes) => {
      verifiedBytes += bytes;
      onProgress(verifiedBytes);
    });
  await putManifest(store, manifest);
  return summaryOf(manifest);
}

/** The log index of the newest snapshot among these objects whose copy was not finished. */
export function unfinishedSnapshotOf(
  names: readonly string[],
  finished: readonly SnapshotLabel[],
): number | undefined {
  return names
    .flatMap((name) => /^snapshot\.(\d+)\.\d+\.0\.zst$/.exec(name)?.[1] ?? [])
    .toSorted()
    .map(Number)
    .findLast((index) => finished.every((one) => one.index < index));
}

/** The snapshots that have an intact manifest among these objects, oldest first. */
export async function findBackupSnapshots(
  store: ObjectStore,
  names: readonly string[],
): Promise<readonly BackupSnapshot[]> {
  const snapshots = new Set(
    names.flatMap((name) => /^(snapshot\.\d+\.\d+)(?:\.copy)?\.json$/.exec(name)?.[1] ?? []),
  );
  const found: BackupSnapshot[] = [];
  for (const name of [...snapshots].toSorted()) {
    const { manifest } = await readManifest(store, name);
    if (manifest !== null) found.push(summaryOf(manifest));
  }
  return found;
}

/** Writes the manifest of a snapshot again if one of its two copies is lost. */
export async function repairManifest(store: ObjectStore, snapshot: SnapshotLabel): Promise<void> {
  const { manifest, lost } = await readManifest(store, snapshotName(snapshot));
  if (manifest !== null && lost.length > 0) await putManifest(store, manifest);
}

/** The blocks of a snapshot are useless without its manifest, so the manifest is stored twice. */
function manifestNames(snapshot: string): readonly string[] {
  return [`${snapshot}.json`, `${snapshot}.copy.json`];
}

async function putManifest(store: ObjectStore, manifest: SnapshotManifest): Promise<void> {
  // A backup holds no password. A restore gives root a new one.
  const bytes = utf8(encodeManifest({ ...manifest, rootPassword: '' }));
  for (const name of manifestNames(snapshotName(manifest))) await store.put(name, bytes);
}

/** `lost` names the objects that are damaged or missing. The manifest is null if both are. */
async function readManifest(
  store: ObjectStore,
  snapshot: string,
): Promise<{ readonly manifest: SnapshotManifest | null; readonly lost: readonly string[] }> {
  let manifest: SnapshotManifest | null = null;
  const lost: string[] = [];
  for (const name of manifestNames(snapshot)) {
    const bytes = (await store.get(name)) ?? new Uint8Array(0);
    try {
      manifest = decodeManifest(fromUtf8(bytes));
    } catch {
      lost.push(name);
    }
  }
  return { manifest, lost };
}

function summaryOf(manifest: SnapshotManifest): BackupSnapshot {
  return { ...labelOf(manifest), reachesAtMost: manifest.reachesAtMost, bytes: bytesOf(manifest) };
}

/** The memory of a block is used again for the block that comes `blocksAtOnce` later. */
async function* blocksOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const used: Uint8Array[] = [];
  let block: Uint8Array = new Uint8Array(blockBytes);
  let filled = 0;
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      const fitting = chunk.subarray(at, at + blockBytes - filled);
      block.set(fitting, filled);
      at += fitting.length;
      filled += fitting.length;
      if (filled < blockBytes) continue;
      yield block;
      const free = used.push(block) === blocksAtOnce ? used.shift() : undefined;
      block = free ?? new Uint8Array(blockBytes);
      filled = 0;
    }
  }
  if (filled > 0) yield block.subarray(0, filled);
}

/** Both the call and each later read may reject with RAFT_SNAPSHOT_DAMAGED. */
export async function openBackupSnapshot(
  store: ObjectStore,
  snapshot: SnapshotLabel,
): Promise<SnapshotCopy & { readonly lostManifests: readonly string[] }> {
  const { manifest, lost } = await readManifest(store, snapshotName(snapshot));
  if (manifest === null)
    throw new SnapshotDamagedError(snapshot.index, `${snapshotName(snapshot)}.json`);
  return { ...storedCopy(store, manifest), lostManifests: lost };
}

function storedCopy(store: ObjectStore, manifest: SnapshotManifest): SnapshotCopy {
  const load = async (block: number, length: number): Promise<Uint8Array> => {
    const name = `${snapshotName(manifest)}.${block}.zst`;
    const packed = (await store.get(name)) ?? new Uint8Array(0);
    return await unpack(packed, length).catch(() => {
      throw new SnapshotDamagedError(manifest.index, name);
    });
  };
  const total = bytesOf(manifest);
  const blocks = new Map<number, Promise<Uint8Array>>();
  const blockAt = (block: number): Promise<Uint8Array> => {
    const length = Math.min(blockBytes, total - block * blockBytes);
    const loading = blocks.get(block) ?? load(block, length);
    blocks.set(block, loading).delete(block - blocksAtOnce - 1);
    return loading;
  };
  let end = 0;
  const extents = manifest.files.map(({ bytes }) => {
    end += bytes;
    return { start: end - bytes, end };
  });
  return {
    manifest,
    async *read(file, from) {
      const extent = extents[file] ?? { start: 0, end: 0 };
      for (let at = extent.start + from; at < extent.end;) {
        const block = Math.floor(at / blockBytes);
        const bytes = await blockAt(block);
        const lastAhead = Math.min(block + blocksAtOnce, Math.ceil(total / blockBytes)) - 1;
        for (let next = block + 1; next <= lastAhead; next += 1)
          blockAt(next).catch(() => undefined);
        const chunk = bytes.subarray(at - block * blockBytes, extent.end - block * blockBytes);
        at += chunk.length;
        yield chunk;
      }
    },
  };
}

/**
 * Rejects with RAFT_SNAPSHOT_DAMAGED unless each file matches the manifest and has intact pages.
 */
export async function readWhole(
  copy: SnapshotCopy,
  onBytes = (_bytes: number): void => undefined,
): Promise<void> {
  for await (const chunk of checkedBytes(copy, 0)) onBytes(chunk.length);
}

async function unpack(packed: Uint8Array, length: number): Promise<Uint8Array> {
  const bytes = await promisify(zstdDecompress)(packed, {
    chunkSize: Math.max(length + 1, 1024),
    maxOutputLength: blockBytes,
  });
  if (bytes.length !== length) throw new BytesError(`it has ${bytes.length} of ${length} bytes`);
  return bytes;
}

/** Yields the concatenated files after the first `skipped` bytes, and verifies them. */
async function* checkedBytes(copy: SnapshotCopy, skipped: number): AsyncGenerator<Uint8Array> {
  let start = 0;
  for (const [at, file] of copy.manifest.files.entries()) {
    const from = Math.max(0, skipped - start);
    start += file.bytes;
    if (from >= file.bytes) continue;
    const sum = { bytes: from, crc32: 0 };
    // A snapshot that version 0.2.0 stored has never had its pages checked.
    const pages = from === 0 ? new PageScanner(file.path) : null;
    for await (const chunk of copy.read(at, from)) {
      const [damaged] = pages?.take(chunk) ?? [];
      if (damaged !== undefined)
        throw new SnapshotDamagedError(copy.manifest.index, `page ${damaged.page} of ${file.path}`);
      sum.bytes += chunk.length;
      sum.crc32 = crc32(chunk, sum.crc32);
      yield chunk;
    }
    if (sum.bytes !== file.bytes || (from === 0 && sum.crc32 !== file.crc32))
      throw new SnapshotDamagedError(copy.manifest.index, file.path);
  }
}
