import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile, syncFolder } from '../../base/durable-files.ts';
import { codeOf } from '../../base/errors.ts';
import { makeFolder } from '../../base/make-folder.ts';
import type { ObjectStore } from './object-store.ts';
import { atStore } from './object-store.ts';

/** A file for each object, which only its owner can read. */
export function folderStore(place: string): ObjectStore {
  return {
    place,
    list: () =>
      atStore(`read ${place}`, async () => {
        const names = (await readdir(place).catch(nullIfMissing)) ?? [];
        return names.filter((name) => !name.endsWith('.unfinished') && name !== 'lost+found');
      }),
    get: (name) =>
      atStore(`read ${name} in ${place}`, () => readFile(join(place, name)).catch(nullIfMissing)),
    put: (name, bytes) =>
      atStore(`write to ${place}`, async () => {
        makeFolder(place);
        await replaceFile(join(place, name), bytes);
        await syncFolder(place);
      }),
    remove: (name) =>
      atStore(`remove ${name} in ${place}`, () => rm(join(place, name), { force: true })),
  };
}

function nullIfMissing(thrown: unknown): null {
  if (codeOf(thrown) === 'ENOENT') return null;
  throw thrown;
}
