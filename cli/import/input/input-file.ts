import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { basename, relative } from 'node:path';
import type { Chunks } from './byte-stream.ts';
import type { FileTraits } from './sql-text.ts';

/** A file on disk or in a zip archive. It can be read more than once. */
export interface InputFile {
  /** As messages name it. */
  readonly label: string;
  /** Its name within its directory or archive. */
  readonly name: string;
  /** Null for a file in an archive, and for standard input. */
  readonly path: string | null;
  /** The number of bytes that `read` yields. */
  readonly size: number;
  readonly traits: FileTraits;
  read(): Chunks;
  /** Present if the text needs changes before the `mysql` client could run it. */
  readonly prepare?: (text: Chunks) => Chunks;
}

const readBytes = 1024 * 1024;

export async function fileAt(path: string): Promise<InputFile> {
  const short = relative(process.cwd(), path);
  return {
    label: short.startsWith('..') ? path : short,
    name: basename(path),
    path,
    size: (await stat(path)).size,
    traits: new Set(),
    read: () => createReadStream(path, { highWaterMark: readBytes }),
  };
}
