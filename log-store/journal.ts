import { randomBytes } from 'node:crypto';
import { constants, write } from 'node:fs';
import { type FileHandle, open, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { assert } from '../base/assert.ts';
import { syncFolder } from '../base/durable-files.ts';
import { codeOf } from '../base/errors.ts';
import { logStoreCorrupt } from './errors.ts';
import { blockBytes, decodeFrames, encodeFrame, type Frame, frameBytes } from './journal-codec.ts';
import type { JournalLabel } from './meta-codec.ts';
import type { BatchOperation } from './write-plan.ts';

declare const WebAssembly: {
  Memory: new (pages: { initial: number }) => { readonly buffer: ArrayBuffer };
};

export const defaultJournalBytes: number = 8 * 1024 * 1024;
/** A larger batch goes to the engine alone: writing it twice would cost more than the sync. */
const frameBytesMax = 256 * 1024;
const wasmPageBytes = 64 * 1024;
const fileName = 'journal';

/**
 * A file of fixed size that is overwritten in a circle. Its blocks exist already, so a synced write
 * changes no metadata and costs the file system no commit of its own. Writes run in the thread
 * pool: a disk that hangs must not stop heartbeats.
 */
export class Journal {
  readonly label: JournalLabel;
  readonly #file: FileHandle;
  readonly #buffer: Buffer;
  /** Positions count bytes since the journal was opened, and do not wrap. */
  #end = 0;
  #releasedTo = 0;

  private constructor(label: JournalLabel, file: FileHandle, buffer: Buffer) {
    this.label = label;
    this.#file = file;
    this.#buffer = buffer;
  }

  /** Creates the file durably. It counts for nothing until the engine holds its label. */
  static async create(directory: string, bytes: number): Promise<Journal> {
    const path = join(directory, fileName);
    try {
      await writeFile(path, new Uint8Array(bytes), { flush: true });
      await syncFolder(directory);
      return await Journal.open(directory, { bytes, salt: randomBytes(4).readUInt32LE() });
    } catch (thrown) {
      await rm(path, { force: true });
      throw thrown;
    }
  }

  /** Opens the file for writing from its start. The engine must hold all batches that are in it. */
  static async open(directory: string, label: JournalLabel): Promise<Journal> {
    const path = join(directory, fileName);
    const flags = constants.O_RDWR | constants.O_DSYNC;
    let direct: FileHandle | null = null;
    try {
      // Direct I/O needs memory that begins at a page, and Node has no other way to ask for that.
      const memory = new WebAssembly.Memory({ initial: frameBytesMax / wasmPageBytes });
      const buffer = Buffer.from(memory.buffer);
      direct = await open(path, flags | constants.O_DIRECT);
      await direct.read(buffer, 0, blockBytes, 0);
      return new Journal(label, direct, buffer);
    } catch {
      // Not every file system has direct I/O. Without it, a write is as durable and costs more.
      await direct?.close();
      return new Journal(label, await open(path, flags), Buffer.alloc(frameBytesMax));
    }
  }

  /** The position behind the newest frame. */
  get end(): number {
    return this.#end;
  }

  /** Whether these operations can be appended without overwriting a frame that is still needed. */
  hasRoomFor(operations: readonly BatchOperation[]): boolean {
    const bytes = frameBytes(operations);
    const inUse = this.#startOf(bytes) + bytes - this.#releasedTo;
    return bytes <= frameBytesMax && inUse <= this.label.bytes;
  }

  /** Resolves when the frame is durable. One call at a time, and only after `hasRoomFor`. */
  append(frame: Frame): Promise<void> {
    const bytes = frameBytes(frame.operations);
    const start = this.#startOf(bytes);
    this.#end = start + bytes;
    assert(this.#end - this.#releasedTo <= this.label.bytes, 'no needed frame is overwritten');
    encodeFrame(frame, this.label.salt, this.#buffer);
    return new Promise((resolve, reject) => {
      write(this.#file.fd, this.#buffer, 0, bytes, start % this.label.bytes, (error, written) => {
        if (error === null && written === bytes) resolve();
        else reject(error ?? new Error(`no space left: ${written} of ${bytes} bytes were written`));
      });
    });
  }

  /** Allows the frames before this position to be overwritten: the engine has synced them. */
  release(position: number): void {
    this.#releasedTo = position;
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  /** A frame that would cross the end of the file is written at its start. */
  #startOf(bytes: number): number {
    const left = this.label.bytes - (this.#end % this.label.bytes);
    return bytes <= left ? this.#end : this.#end + left;
  }
}

/**
 * The operations of all batches in the journal that are newer than `after`, in order. A batch is
 * begun only when the one before it is durable, so a gap is damage (LOG_STORE_CORRUPT). Whether a
 * missing last batch was torn or damaged, only the mark can tell.
 */
export async function readJournal(
  directory: string,
  label: JournalLabel,
  after: number,
): Promise<BatchOperation[]> {
  const path = join(directory, fileName);
  const bytes = await readFile(path).catch((thrown: unknown) => {
    if (codeOf(thrown) !== 'ENOENT') throw thrown;
    throw logStoreCorrupt({ index: null, reason: `${path} is gone` });
  });
  if (bytes.length !== label.bytes) {
    const reason = `${path} has ${bytes.length} bytes, and was created with ${label.bytes}`;
    throw logStoreCorrupt({ index: null, reason });
  }
  return decodeFrames(bytes, label.salt, after).flatMap(({ sequence, operations }, place) => {
    if (sequence === after + 1 + place) return operations;
    const reason = `${path} holds batch ${sequence}, but batch ${after + 1 + place} is missing`;
    throw logStoreCorrupt({ index: null, reason });
  });
}
