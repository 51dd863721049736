import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { decodeChecked, encodeChecked } from '../../../base/checked-json.ts';
import { replaceFile } from '../../../base/durable-files.ts';
import { codeOf } from '../../../base/errors.ts';

/** This file is outside the data directory, because it must outlast the replacement of the data. */
const fileName = 'replayed.json';
const fileSchema = z.object({ version: z.literal(1), gtids: z.string(), at: z.iso.datetime() });

/** The transactions that a rebuilt server has to apply, and when the rebuild began. */
export interface RebuildTarget {
  /** The GTID set of the log at that time. */
  readonly gtids: string;
  readonly atMs: number;
}

/** Durably records the target of a rebuild. Call it before the data is touched. */
export async function writeRebuildTarget(
  directory: string,
  { gtids, atMs }: RebuildTarget,
): Promise<void> {
  const fields: z.input<typeof fileSchema> = {
    version: 1,
    gtids,
    at: new Date(atMs).toISOString(),
  };
  await replaceFile(join(directory, fileName), encodeChecked(fields));
}

/** Returns null if the server was never rebuilt. Rejects if the file is unreadable. */
export async function readRebuildTarget(directory: string): Promise<RebuildTarget | null> {
  const path = join(directory, fileName);
  try {
    const { gtids, at } = fileSchema.parse(decodeChecked(await readFile(path, 'utf8')));
    return { gtids, atMs: Date.parse(at) };
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return null;
    throw new Error(`${path} cannot be read`, { cause: thrown });
  }
}
