import { open, rename, rm, writeFile } from 'node:fs/promises';

/** A rename survives a power loss only once its folder is on disk. */
export async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}

/** Makes durable what any process has written to this file. */
export async function syncFile(path: string): Promise<void> {
  await using file = await open(path, 'r');
  await file.datasync();
}

/**
 * Puts a text in place of a file whole or not at all, for its owner alone. It is durable but for
 * its name, which `syncFolder` takes care of. Each attempt writes a new file: after a failed sync
 * the pages of the old one may count as written although they are not.
 */
export async function replaceFile(path: string, text: string | Uint8Array): Promise<void> {
  const unfinished = `${path}.unfinished`;
  await rm(unfinished, { force: true });
  await writeFile(unfinished, text, { mode: 0o600, flag: 'wx', flush: true });
  await rename(unfinished, path);
}
