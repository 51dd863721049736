import { readdir, readFile, rm } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { replaceFile } from '../../../base/durable-files.ts';
import { codeOf } from '../../../base/errors.ts';
import { FatalError } from '../../../base/fatal.ts';

/** Enough for the paths of a million binlog files. */
const indexBytesMax = 64 * 1024 * 1024;

/**
 * Returns the names of a stopped server's binlog files, oldest first, or none if it never opened a
 * binlog. Rejects with FatalError BINLOG_UNDECIDABLE if a file is outside the data directory.
 */
export async function readBinlogIndex(options: {
  readonly dataDirectory: string;
  readonly baseName: string;
}): Promise<readonly string[]> {
  const directory = resolve(options.dataDirectory);
  const index = join(directory, `${options.baseName}.index`);
  // MySQL replaces its index by deleting it and renaming a complete copy. After a crash between
  // the two steps it starts from that copy.
  const text = (await readIfThere(index)) ?? (await readIfThere(`${index}_crash_safe`)) ?? '';
  if (text.length > indexBytesMax) throw undecidable(`an index of ${text.length} bytes`);
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const path = resolve(directory, line);
      if (dirname(path) !== directory) {
        throw undecidable(`the index names ${line}, which is not in ${directory}`);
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
  // MySQL encodes a dot in a database name, so this cannot match a database's directory.
  const names = (await namesIn(dataDirectory)).filter((name) => name.startsWith(`${baseName}.`));
  if (names.length === 0) return;
  await replaceFile(join(dataDirectory, index), '');
  for (const name of names) {
    if (name !== index) await rm(join(dataDirectory, name), { force: true });
  }
}

async function namesIn(directory: string): Promise<readonly string[]> {
  try {
    return await readdir(directory);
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
