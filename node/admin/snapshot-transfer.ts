import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { z } from 'zod';
import { concatBytes } from '../../base/bytes.ts';
import type { Clock } from '../../base/clock.ts';
import { after } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf, OperationalError } from '../../base/errors.ts';
import type { SnapshotCopy } from '../../mysql-bridge/server/copy/snapshot-files.ts';
import { isDirectory } from '../../mysql-bridge/server/copy/snapshot-files.ts';
import {
  decodeManifest,
  encodeManifest,
  type SnapshotManifest,
} from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import type { SnapshotLabel } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import type { SnapshotManager } from '../../mysql-bridge/storage/snapshot/snapshot-manager.ts';
import { Throttle } from '../../mysql-bridge/storage/snapshot/throttle.ts';
import { SnapshotFetchError, SnapshotGoneError } from '../../raft/errors.ts';
import { badRequest, type Handler, refused } from './route.ts';

// The server and the client for sending the files of a snapshot to another node or a backup.

const path = '/snapshot';
/** Streams are limited because each reads from the disk that commits wait for. */
const streamsMax = 4;
/** A transfer that receives nothing for this long is aborted and resumed. */
const silenceMs = scaledDeadline(15_000);
/** A backup may pause while it uploads what it has. */
const unreadMsMax = 300_000;
/** Files up to this size are fetched together, so that speed depends on bytes and not on files. */
const smallFileBytesMax = 1024 * 1024;
const packBytesMax = 8 * 1024 * 1024;

const count = z.coerce.number().int().nonnegative();
const querySchema = z.object({
  index: count,
  takenAt: z.string(),
  file: count.optional(),
  from: count.default(0),
  lastFile: count.default(0),
});

export interface SnapshotLender extends Pick<SnapshotManager, 'lend' | 'holdFor'> {
  readonly mebibytesPerSecond: number;
}

/**
 * `GET /snapshot?index=N&takenAt=TIME`: the manifest of a snapshot; with `&file=K&from=BYTE`, one
 * of its files; with `&lastFile=L`, followed by the files up to L. A snapshot holds all data of the
 * cluster, so only administrators may read it.
 */
export function snapshotFilesRoute(lender: SnapshotLender, clock: Clock): Handler {
  let streams = 0;
  return (request, reply) => {
    const query = querySchema.safeParse(request.query).data;
    if (query === undefined)
      return badRequest(reply, 'the query is index=N&takenAt=TIME, as GET /status shows them');
    const { index, file, from, lastFile } = query;
    const copy = lender.lend(query);
    if (copy === null) return refused(reply, 410, new SnapshotGoneError(index).message);
    if (file === undefined) return reply.type('text/plain').send(encodeManifest(copy.manifest));
    if (isDirectory(copy.manifest.files[file] ?? { path: '/' }))
      return badRequest(reply, `the snapshot has no file ${file}`);
    if (streams >= streamsMax)
      return refused(reply, 503, `${streamsMax} others fetch snapshots of this node`);
    streams += 1;
    const stop = new AbortController();
    reply.raw.setTimeout(unreadMsMax, () => reply.raw.destroy());
    reply.raw.once('close', () => {
      streams -= 1;
      stop.abort();
    });
    const pieces = throttled(
      filesOf(copy, { file, from, lastFile }),
      new Throttle(clock, lender.mebibytesPerSecond, stop.signal),
    );
    return reply
      .type('application/octet-stream')
      .send(Readable.from(pieces, { objectMode: false }));
  };
}

async function* filesOf(
  copy: SnapshotCopy,
  { file, from, lastFile }: Readonly<Record<'file' | 'from' | 'lastFile', number>>,
): AsyncGenerator<Uint8Array> {
  yield* copy.read(file, from);
  for (const [at, next] of copy.manifest.files.slice(file + 1, lastFile + 1).entries())
    if (next.bytes > 0) yield* copy.read(file + 1 + at, 0);
}

async function* throttled(
  pieces: AsyncIterable<Uint8Array>,
  throttle: Throttle,
): AsyncGenerator<Uint8Array> {
  for await (const piece of pieces) {
    yield piece;
    await throttle.took(piece.length);
  }
}

/** Opens a snapshot on another node. `get` returns the body of a path there, or rejects. */
export async function openRemoteCopy(
  { index, takenAt }: SnapshotLabel,
  get: (path: string, signal: AbortSignal) => Promise<AsyncIterable<Uint8Array>>,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<SnapshotCopy> {
  async function* read(query: string): AsyncGenerator<Uint8Array> {
    const silent = new AbortController();
    const startTimeout = (): (() => void) =>
      after(clock, silenceMs, () => silent.abort(new Error(`nothing came for ${silenceMs} ms`)));
    let cancelTimeout = startTimeout();
    try {
      const url = `${path}?index=${index}&takenAt=${encodeURIComponent(takenAt)}${query}`;
      for await (const piece of await get(url, AbortSignal.any([signal, silent.signal]))) {
        cancelTimeout();
        yield piece;
        cancelTimeout = startTimeout();
      }
    } catch (cause) {
      if (cause instanceof OperationalError && !silent.signal.aborted) throw cause;
      throw new SnapshotFetchError(messageOf(silent.signal.reason ?? cause), cause);
    } finally {
      cancelTimeout();
    }
  }
  const manifest = decodeManifest(await text(read('')));
  const packs = new PackReader(manifest, read);
  return {
    manifest,
    async *read(file, from) {
      const small = from === 0 ? await packs.take(file) : undefined;
      yield* small === undefined ? read(`&file=${file}&from=${from}`) : [small];
    },
  };
}

/** The files of one request that arrived whole, by their number. */
type Pack = Map<number, Uint8Array>;

interface PackRequest {
  readonly first: number;
  readonly last: number;
  readonly pack: Promise<Pack>;
}

/** Fetches small files in packs. The next pack is on its way while the current one is used. */
class PackReader {
  readonly #manifest: SnapshotManifest;
  readonly #read: (query: string) => AsyncIterable<Uint8Array>;
  #current: Pack = new Map();
  #next: PackRequest | null = null;

  constructor(manifest: SnapshotManifest, read: (query: string) => AsyncIterable<Uint8Array>) {
    this.#manifest = manifest;
    this.#read = read;
  }

  /**
   * Undefined if the file is in no pack. A file is handed out once: if it is asked for again, after
   * a wrong checksum, it is fetched again.
   */
  async take(file: number): Promise<Uint8Array | undefined> {
    if (!this.#current.has(file)) await this.#advanceTo(file);
    const bytes = this.#current.get(file);
    this.#current.delete(file);
    return bytes;
  }

  async #advanceTo(file: number): Promise<void> {
    const ahead = this.#next;
    this.#next = null;
    const isAhead = ahead !== null && ahead.first <= file && file <= ahead.last;
    // One request at a time: the donor limits the rate of each.
    if (!isAhead) await ahead?.pack.catch(() => undefined);
    const request = isAhead ? ahead : this.#request(file);
    if (request === null) return;
    this.#current = await request.pack;
    if (this.#current.has(request.last)) this.#next = this.#request(request.last + 1);
  }

  /** Null unless several small files begin at this one. */
  #request(from: number): PackRequest | null {
    // A request must begin with a file, not with a directory.
    const first = this.#manifest.files.findIndex((one, at) => at >= from && !isDirectory(one));
    const sizes = first === -1 ? [] : packFrom(this.#manifest, first);
    if (sizes.length < 2) return null;
    const last = first + sizes.length - 1;
    const pack = Array.fromAsync(this.#read(`&file=${first}&from=0&lastFile=${last}`)).then(
      (pieces) => unpacked(concatBytes(pieces), first, sizes),
    );
    pack.catch(() => undefined);
    return { first, last, pack };
  }
}

/** The sizes of the small files from this one on that fit into one request. */
function packFrom({ files }: SnapshotManifest, first: number): readonly number[] {
  const sizes: number[] = [];
  let total = 0;
  for (const { bytes } of files.slice(first)) {
    total += bytes;
    if (bytes > smallFileBytesMax || total > packBytesMax) break;
    sizes.push(bytes);
  }
  return sizes;
}

/** The files that arrived whole, by their number. */
function unpacked(bytes: Uint8Array, first: number, sizes: readonly number[]): Pack {
  const files: Pack = new Map();
  let end = 0;
  for (const [at, size] of sizes.entries()) {
    end += size;
    if (end <= bytes.length) files.set(first + at, bytes.subarray(end - size, end));
  }
  return files;
}
