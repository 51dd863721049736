import { mkdir, open, readdir, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { withDescriptor } from '../../base/descriptors.ts';
import { syncDirectory } from '../../base/durable-files.ts';
import { codeOf } from '../../base/errors.ts';
import { logStoreCorrupt } from '../errors.ts';

export const segmentsDirectory = 'segments';
const namePattern = /^\d{10}\.segment$/;

/** The directory of the segment files, which are named by their numbers. */
export class SegmentFiles {
  readonly #directory: string;

  constructor(storeDirectory: string) {
    this.#directory = join(storeDirectory, segmentsDirectory);
  }

  pathOf(number: number): string {
    return join(this.#directory, `${String(number).padStart(10, '0')}.segment`);
  }

  /** Creates the directory durably, and empty. An interrupted attempt may have left one. */
  async createDirectory(): Promise<void> {
    await rm(this.#directory, { recursive: true, force: true });
    await mkdir(this.#directory);
    await syncDirectory(dirname(this.#directory));
  }

  /** Returns the numbers of the segment files, in ascending order. */
  async numbers(): Promise<number[]> {
    const names = await withDescriptor(() => readdir(this.#directory)).catch(
      refuseIfGone(this.#directory),
    );
    return names
      .filter((name) => namePattern.test(name))
      .map((name) => Number.parseInt(name, 10))
      .toSorted((left, right) => left - right);
  }

  async sizeOf(number: number): Promise<number> {
    const path = this.pathOf(number);
    return (await stat(path).catch(refuseIfGone(path))).size;
  }

  async read(number: number, start: number, end: number): Promise<Buffer> {
    const path = this.pathOf(number);
    await using file = await withDescriptor(() => open(path, 'r')).catch(refuseIfGone(path));
    const bytes = Buffer.allocUnsafeSlow(end - start);
    for (let done = 0; done < bytes.length;) {
      const { bytesRead } = await file.read(bytes, done, bytes.length - done, start + done);
      if (bytesRead === 0) throw tooShort(path, { bytes: start + done, expected: end });
      done += bytesRead;
    }
    return bytes;
  }

  /** Durably replaces damaged bytes. */
  async overwrite(number: number, start: number, bytes: Uint8Array): Promise<void> {
    await using file = await withDescriptor(() => open(this.pathOf(number), 'r+'));
    for (let done = 0; done < bytes.length;)
      done += (await file.write(bytes, done, bytes.length - done, start + done)).bytesWritten;
    await file.datasync();
  }

  /** Durably removes what a failed write has left after the first `bytes`. */
  async truncate(number: number, bytes: number): Promise<void> {
    await using file = await withDescriptor(() => open(this.pathOf(number), 'r+'));
    await file.truncate(bytes);
    await file.sync();
  }

  /** The removal is not synced: a file that comes back after a power cut is removed again. */
  async removeBefore(number: number): Promise<void> {
    for (const found of await this.numbers()) if (found < number) await rm(this.pathOf(found));
  }

  /** A journaling file system counts the space as free only when its release is durable. */
  async removeFrom(number: number): Promise<void> {
    for (const found of await this.numbers()) if (found >= number) await rm(this.pathOf(found));
    await syncDirectory(this.#directory);
  }
}

export function tooShort(
  path: string,
  { bytes, expected }: { readonly bytes: number; readonly expected: number },
): Error {
  const reason = `${path} ends after ${bytes} bytes, but ${expected} were written`;
  return logStoreCorrupt({ index: null, reason });
}

function refuseIfGone(path: string): (thrown: unknown) => never {
  return (thrown) => {
    if (codeOf(thrown) !== 'ENOENT') throw thrown;
    throw logStoreCorrupt({ index: null, reason: `${path} is gone` });
  };
}
