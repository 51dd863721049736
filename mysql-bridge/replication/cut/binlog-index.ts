import { readdir, readFile, rm } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { replaceFile } from '../../../base/durable-files.ts';
import { codeOf } from '../../../base/errors.ts';
import { FatalError } from '../../../base/fatal.ts';

/**
 * Lines of an index are paths; a million files are more than `max_binlog_files` of any server ever
 * held.
 */
const indexBytesMax = 64 * 1024 * 1024;

/**
 * The binlog files of a stopped server, oldest first, as names inside its data folder. None when
 * the server never opened a binlog. Rejects with FatalError BINLOG_UNDECIDABLE when a file is not
 * in that folder.
 */
export async function readBinlogIndex(options: {
  readonly dataDirectory: string;
  readonly baseName: string;
}): Promise<readonly string[]> {
  const folder = resolve(options.dataDirectory);
  const index = join(folder, `${options.baseName}.index`);
  // MySQL replaces its index by deleting it and renaming a complete copy. After a crash between
  // the two steps it starts from that copy.
  const text = (await readIfThere(index)) ?? (await readIfThere(`${index}_crash_safe`)) ?? '';
  if (text.length > indexBytesMax) throw undecidable(`an index of ${text.length} bytes`);
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const path = resolve(folder, line);
      if (dirname(path) !== folder) {
        throw undecidable(`the index names ${line}, which is not in ${folder}`);
      }
      return basename(path);
    });
}

/**
 * Removes every binlog file of a stopped server. The index is emptied first, durably and in one
 * step: MySQL ignores files that it does not list, so a crash leaves all files or none.
 */
export async function removeBinlog(options: {
  readonly dataDirectory: string;
  readonly baseName: string;
}): Promise<void> {
  const { dataDirectory, baseName } = options;
  const index = `${baseName}.index`;
  // MySQL encodes a dot in the name of a database, so none of these is one.
  const names = (await namesIn(dataDirectory)).filter((name) => name.startsWith(`${baseName}.`));
  if (names.length === 0) return;
  await replaceFile(join(dataDirectory, index), '');
  for (const name of names) {
    if (name !== index) await rm(join(dataDirectory, name), { force: true });
  }
}

async function namesIn(folder: string): Promise<readonly string[]> {
  try {
    return await readdir(folder);
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return [];
    throw thrown;
  }
}

async function readIfThere(path: string): Promise<string | null> {
  try {
    return await readFile(path, 'utf8');
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return null;
    throw thrown;
  }
}

function undecidable(reason: string): FatalError {
  return new FatalError('BINLOG_UNDECIDABLE', `the binlog index cannot be used: ${reason}`);
}
