import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile, syncDirectory } from '../../../base/durable-files.ts';
import { codeOf } from '../../../base/errors.ts';
import { makeDirectory } from '../../../base/make-directory.ts';
import type { ObjectStore, OwnerCheck } from './object-store.ts';
import { atStore } from './object-store.ts';

/** Every release ignores files with this suffix. */
const unfinished = '.unfinished';
const stagingName = /^writer\..*\.unfinished$/;

/** Stores each object as a file in a directory. Only the owner can read the files. */
export function directoryStore(directory: string): ObjectStore {
  const store: ObjectStore = {
    location: directory,
    list: () =>
      atStore(`read ${directory}`, async () => {
        const names = (await readdir(directory).catch(nullIfMissing)) ?? [];
        return names.filter((name) => !name.endsWith(unfinished) && name !== 'lost+found');
      }),
    get: (name) =>
      atStore(`read ${name} in ${directory}`, () =>
        readFile(join(directory, name)).catch(nullIfMissing),
      ),
    put: (name, bytes) =>
      atStore(`write to ${directory}`, async () => {
        makeDirectory(directory);
        await replaceFile(join(directory, name), bytes);
      }),
    remove: (name) =>
      atStore(`remove ${name} in ${directory}`, () => rm(join(directory, name), { force: true })),
    forWriter: async (checkOwner) => ({ ...store, ...(await fencedWrites(directory, checkOwner)) }),
  };
  return store;
}

/**
 * Every change is a rename from or into a staging directory of this writer. A successor removes
 * that directory, so the file system itself refuses all later changes, also over NFS.
 */
async function fencedWrites(
  directory: string,
  checkOwner: OwnerCheck,
): Promise<Pick<ObjectStore, 'put' | 'remove'>> {
  const own = `writer.${randomUUID()}${unfinished}`;
  const staging = join(directory, own);
  await atStore(`write to ${directory}`, async () => {
    makeDirectory(directory);
    await mkdir(staging, { mode: 0o700 });
    for (const name of await readdir(directory))
      if (stagingName.test(name) && name !== own)
        await rm(join(directory, name), { recursive: true, force: true, maxRetries: 5 });
  });
  let count = 0;
  const change = async (
    { what, name }: { readonly what: string; readonly name: string },
    act: (staged: string) => Promise<void>,
  ): Promise<void> => {
    count += 1;
    const staged = join(staging, String(count));
    try {
      await atStore(what, () => act(staged));
    } catch (thrown) {
      await rm(staged, { force: true }).catch(() => undefined);
      // If a successor is the cause, the owner check says so.
      if (!existsSync(staging)) await checkOwner(name);
      throw thrown;
    }
  };
  return {
    put: (name, bytes) =>
      change({ what: `write to ${directory}`, name }, async (staged) => {
        await writeFile(staged, bytes, { mode: 0o600, flag: 'wx', flush: true });
        await rename(staged, join(directory, name));
        await syncDirectory(directory);
      }),
    remove: (name) =>
      change({ what: `remove ${name} in ${directory}`, name }, async (staged) => {
        await rename(join(directory, name), staged).catch((thrown: unknown) => {
          if (codeOf(thrown) !== 'ENOENT' || !existsSync(staging)) throw thrown;
        });
        await rm(staged, { force: true });
      }),
  };
}

function nullIfMissing(thrown: unknown): null {
  if (codeOf(thrown) === 'ENOENT') return null;
  throw thrown;
}
