import { write } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { ByteWriter } from '../base/bytes.ts';
import type { Clock } from '../base/clock.ts';
import { replaceFile } from '../base/durable-files.ts';
import { codeOf } from '../base/errors.ts';
import { type ScheduledTask, schedule } from '../base/scheduler.ts';
import type { Done } from './accepted-log.ts';
import { logStoreCorrupt } from './errors.ts';
import {
  type DurableMark,
  decodeDurableMark,
  durableMarkLength,
  encodeDurableMark,
} from './meta-codec.ts';

/**
 * The file has two slots in separate blocks. They are written in turn, so a torn write leaves one
 * of them intact.
 */
const slotDistance = 4096;
const slotCount = 2;

/**
 * Records, outside LevelDB and the segments, which batch was last reported durable. Recovery takes
 * a damaged end of a log for an unfinished write, and drops it silently. Only a record in another
 * file can distinguish such damage from a crash (Alagappan et al., Protocol-Aware Recovery,
 * FAST'18; HAZARDS R16, H25).
 *
 * This high-water mark is written after the batch is synced and before it is acknowledged, but is
 * itself synced only in the background. After `kill -9` it is exact, and after a power loss it is
 * at most a second old. It is never ahead of the durable log.
 */
export class DurableMarker {
  readonly #file: FileHandle;
  readonly #encoded = new Uint8Array(new ArrayBuffer(durableMarkLength));
  #isDirty = false;
  #task: ScheduledTask | null = null;

  private constructor(file: FileHandle) {
    this.#file = file;
  }

  /** Creates the file atomically and durably. */
  static async create(path: string, mark: DurableMark): Promise<DurableMarker> {
    const bytes = new Uint8Array(slotDistance * slotCount);
    for (let slot = 0; slot < slotCount; slot += 1) {
      bytes.set(encodeDurableMark(mark), slot * slotDistance);
    }
    await replaceFile(path, bytes);
    return new DurableMarker(await open(path, 'r+'));
  }

  /** Returns null if the file is missing. Rejects with LOG_STORE_CORRUPT if no slot is intact. */
  static async open(
    path: string,
  ): Promise<{ readonly marker: DurableMarker; readonly mark: DurableMark } | null> {
    const file = await openExisting(path);
    if (file === null) return null;
    const marks = await readMarks(file);
    const mark = marks.toSorted((left, right) => right.sequence - left.sequence)[0];
    if (mark === undefined) {
      await file.close();
      throw logStoreCorrupt({ index: null, reason: `no mark in ${path} is whole` });
    }
    return { marker: new DurableMarker(file), mark };
  }

  /**
   * It only changes a cached page, but even that blocks while the file system is frozen. One call
   * at a time.
   */
  write(mark: DurableMark, done: Done): void {
    const position = (mark.sequence % slotCount) * slotDistance;
    const bytes = encodeDurableMark(mark, new ByteWriter(this.#encoded));
    write(this.#file.fd, bytes, 0, durableMarkLength, position, (error) => {
      if (error === null) this.#isDirty = true;
      done(error);
    });
  }

  /**
   * Syncs in the background while marks change. A failed sync is reported once and not tried again.
   */
  keepSynced(clock: Clock, onFailure: (cause: unknown) => void): void {
    const sync = (): Promise<void> =>
      this.#sync().catch((cause: unknown) => {
        void this.#task?.stop();
        onFailure(cause);
      });
    const run = (): Promise<void> | undefined => (this.#isDirty ? sync() : undefined);
    this.#task = schedule({ clock }, 'durableMark', { run });
  }

  async close(): Promise<void> {
    await this.#task?.stop();
    try {
      if (this.#isDirty) await this.#sync();
    } finally {
      await this.#file.close();
    }
  }

  async #sync(): Promise<void> {
    this.#isDirty = false;
    await this.#file.datasync();
  }
}

async function openExisting(path: string): Promise<FileHandle | null> {
  try {
    return await open(path, 'r+');
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return null;
    throw thrown;
  }
}

async function readMarks(file: FileHandle): Promise<DurableMark[]> {
  const marks: DurableMark[] = [];
  for (let slot = 0; slot < slotCount; slot += 1) {
    const bytes = new Uint8Array(durableMarkLength);
    await file.read(bytes, 0, bytes.length, slot * slotDistance);
    const mark = decodeDurableMark(bytes);
    if (mark !== null) marks.push(mark);
  }
  return marks;
}
