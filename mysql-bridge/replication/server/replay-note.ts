import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { decodeChecked, encodeChecked } from '../../../base/checked-json.ts';
import { replaceFile } from '../../../base/durable-files.ts';
import { codeOf } from '../../../base/errors.ts';

/**
 * Beside the data folder: it must be there before the old data is moved away, and when the new data
 * is made.
 */
const noteName = 'replayed.json';
const noteSchema = z.object({ version: z.literal(1), gtids: z.string(), at: z.iso.datetime() });

/** What a server that was rebuilt was to apply, and when that began. */
export interface ReplayNote {
  /** All that the log held then, as a GTID set. */
  readonly gtids: string;
  readonly atMs: number;
}

/**
 * Remembers, before anything is done to the data, that it is rebuilt from this log. Settles when
 * that is on disk.
 */
export async function writeReplayNote(
  directory: string,
  { gtids, atMs }: ReplayNote,
): Promise<void> {
  const fields: z.input<typeof noteSchema> = {
    version: 1,
    gtids,
    at: new Date(atMs).toISOString(),
  };
  await replaceFile(join(directory, noteName), encodeChecked(fields));
}

/** Null where no server was rebuilt. Rejects when there is a note that cannot be read. */
export async function readReplayNote(directory: string): Promise<ReplayNote | null> {
  const path = join(directory, noteName);
  try {
    const { gtids, at } = noteSchema.parse(decodeChecked(await readFile(path, 'utf8')));
    return { gtids, atMs: Date.parse(at) };
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return null;
    throw new Error(`${path} cannot be read`, { cause: thrown });
  }
}
