import { constants, writev } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { totalLength } from '../../base/bytes.ts';
import { withDescriptor } from '../../base/descriptors.ts';
import { syncDirectory } from '../../base/durable-files.ts';
import type { Done } from '../accepted-log.ts';

/** For a larger batch, the time to transfer its bytes outweighs the cost of growing the file. */
const smallBatchBytesMax = 64 * 1024;
/** Space is preallocated after so many small batches in a row, and not between large ones. */
const smallBatchesMin = 16;
const preallocatedBytes = 512 * 1024;
/** Linux caches each write as one unit, and every later batch would dirty all of a large one. */
const zeros = new Uint8Array(16 * 1024);

/**
 * Writes batches to the end of one segment, each with one synced system call.
 *
 * A synced write that makes a file grow also waits for the file system's own journal. So while
 * batches are small, the blocks ahead of them are filled with zeros in the background. Large
 * batches are only appended, because the zeros would double the bytes written.
 *
 * Writes run in the thread pool: a disk that hangs must not stop heartbeats.
 */
export class SegmentWriter {
  readonly #path: string;
  readonly #file: FileHandle;
  /** The size of the file, without a preallocation that is under way. */
  #size: number;
  #smallBatches = 0;
  /** Stays set if it fails, so that the failure reaches the batch that needs the space. */
  #preallocation: Promise<void> | null = null;

  private constructor(path: string, file: FileHandle, size: number) {
    this.#path = path;
    this.#file = file;
    this.#size = size;
  }

  /** A file that has no batch yet is created or emptied, and its directory is synced. */
  static async open(
    path: string,
    { isEmpty }: { readonly isEmpty: boolean },
  ): Promise<SegmentWriter> {
    const flags =
      constants.O_WRONLY |
      constants.O_DSYNC |
      (isEmpty ? constants.O_CREAT | constants.O_TRUNC : 0);
    const file = await withDescriptor(() => open(path, flags));
    try {
      if (isEmpty) await syncDirectory(dirname(path));
      return new SegmentWriter(path, file, (await file.stat()).size);
    } catch (thrown) {
      await file.close();
      throw thrown;
    }
  }

  /** Calls back when the buffers are durable. One call at a time. */
  write(buffers: readonly Uint8Array[], start: number, done: Done): void {
    const bytes = totalLength(buffers);
    const end = start + bytes;
    // The zeros must not land on top of the batch.
    if (end > this.#size && this.#preallocation !== null) {
      this.#preallocation.then(() => this.write(buffers, start, done), done);
      return;
    }
    writeAll(this.#file, buffers, start, (error) => {
      if (error === null) this.#wrote(bytes, end);
      done(error);
    });
  }

  #wrote(bytes: number, end: number): void {
    this.#size = Math.max(this.#size, end);
    this.#smallBatches = bytes <= smallBatchBytesMax ? this.#smallBatches + 1 : 0;
    const isDue = this.#smallBatches >= smallBatchesMin && this.#size - end < preallocatedBytes / 2;
    if (!isDue || this.#preallocation !== null) return;
    this.#preallocation = this.#preallocate();
    this.#preallocation.catch(() => undefined);
  }

  async close(): Promise<void> {
    await this.#preallocation?.catch(() => undefined);
    await this.#file.close();
  }

  /**
   * Linux reports a failed write-back once for each open file. So this opens its own: it must not
   * receive the error that a batch has to get.
   */
  async #preallocate(): Promise<void> {
    await using file = await withDescriptor(() => open(this.#path, constants.O_WRONLY));
    const writes = Array.from({ length: preallocatedBytes / zeros.length }, (_, at) =>
      promisify(writeAll)(file, [zeros], this.#size + at * zeros.length),
    );
    await Promise.allSettled(writes);
    await Promise.all(writes);
    await file.datasync();
    this.#size += preallocatedBytes;
    this.#preallocation = null;
  }
}

function writeAll(
  file: FileHandle,
  buffers: readonly Uint8Array[],
  start: number,
  done: Done,
): void {
  const bytes = totalLength(buffers);
  writev(file.fd, buffers, start, (error, written) => {
    if (error !== null || written === bytes) done(error);
    else done(new Error(`no space left: ${written} of ${bytes} bytes were written`));
  });
}
