import { lstat, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { decodeChecked, encodeChecked } from '../../../base/checked-json.ts';
import { cutText } from '../../../base/cut-text.ts';
import { replaceFile, syncDirectory, unfinishedPathOf } from '../../../base/durable-files.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { rebuildCauseOf } from '../../replication/role/core/role-types.ts';
import { MySqlServerError } from '../errors.ts';
import type { RebuildMark } from '../mysql-server.ts';

// The file that marks a data directory for rebuild. Stored names call such data "condemned".

/**
 * The mark is inside the data directory, so both are always moved or deleted together. mysqld
 * ignores it.
 */
const markName = 'binraft-condemned.json';
/**
 * The name while the mark is being written. It counts too, because the decision was already made.
 */
const unfinishedName = unfinishedPathOf(markName);
const markBytesMax = 1024 * 1024;
/** Longer texts are truncated. The mark applies to the whole directory, whatever it names. */
const textCharactersMax = 64 * 1024;

const version = 1;
const markSchema = z.object({
  version: z.literal(version),
  reason: z.string(),
  gtids: z.string(),
  isFresh: z.boolean().optional(),
  isOutdated: z.boolean().optional(),
  isInCopies: z.boolean().optional(),
  wasPrimary: z.boolean().optional(),
  heldGtids: z.string().optional(),
  at: z.string().refine((text) => !Number.isNaN(Date.parse(text))),
});

/** Marks a data directory for a rebuild. The mark is durable when the promise resolves. */
export async function writeRebuildMark(dataDirectory: string, mark: RebuildMark): Promise<void> {
  try {
    await replaceFile(join(dataDirectory, markName), encodeMark(mark));
  } catch (thrown) {
    // A directory that is gone needs no mark, because no server can start on it.
    if (codeOf(thrown) !== 'ENOENT' || (await isThere(dataDirectory))) throw thrown;
  }
}

export async function removeRebuildMark(dataDirectory: string): Promise<void> {
  for (const name of [unfinishedName, markName])
    await rm(join(dataDirectory, name), { force: true, recursive: true });
  await syncDirectory(dataDirectory);
}

async function isThere(path: string): Promise<boolean> {
  try {
    await lstat(path);
    return true;
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return false;
    throw thrown;
  }
}

/**
 * Returns the rebuild mark of a data directory, or null if it has none. An unreadable mark counts
 * too.
 */
export async function readRebuildMark(dataDirectory: string): Promise<RebuildMark | null> {
  const whole = await readMark(join(dataDirectory, markName));
  return whole ?? (await readMark(join(dataDirectory, unfinishedName)));
}

export function markedForRebuildError({ reason, gtids, atMs }: RebuildMark): MySqlServerError {
  const about = gtids === '' ? '' : ` (${gtids})`;
  return new MySqlServerError(
    'MYSQL_SERVER_CONDEMNED',
    `the server was marked for rebuild at ${timeText(atMs)}: ${reason}${about}; it must be rebuilt`,
  );
}

async function readMark(path: string): Promise<RebuildMark | null> {
  let atMs = 0;
  try {
    const stat = await lstat(path);
    atMs = Math.round(stat.mtimeMs);
    if (!stat.isFile()) throw new Error('it is not a file');
    if (stat.size > markBytesMax) throw new Error(`it has ${stat.size} bytes`);
    return decodeMark(await readFile(path, 'utf8'));
  } catch (thrown) {
    const code = codeOf(thrown);
    if (code === 'ENOENT' || code === 'ENOTDIR') return null;
    const reason = `${path} cannot be read, but still marks the data for rebuild: ${messageOf(thrown)}`;
    return { reason, gtids: '', atMs };
  }
}

function encodeMark(mark: RebuildMark): string {
  const { reason, gtids, atMs, wasPrimary, heldGtids } = mark;
  const fields: z.input<typeof markSchema> = {
    version,
    ...rebuildCauseOf(mark),
    reason: cutText(reason, textCharactersMax),
    gtids: gtids.slice(0, textCharactersMax),
    wasPrimary,
    heldGtids,
    at: timeText(atMs),
  };
  return encodeChecked(fields);
}

function decodeMark(text: string): RebuildMark {
  const { at, wasPrimary, heldGtids, ...found } = markSchema.parse(decodeChecked(text));
  return {
    ...rebuildCauseOf(found),
    atMs: Date.parse(at),
    ...(wasPrimary !== undefined && { wasPrimary }),
    ...(heldGtids !== undefined && { heldGtids }),
  };
}

function timeText(atMs: number): string {
  return new Date(atMs).toISOString();
}
