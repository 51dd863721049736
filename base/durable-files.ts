import { open, rename, rm, writeFile } from 'node:fs/promises';

/** A rename survives a power loss only after its directory has been synced. */
export async function syncFolder(path: string): Promise<void> {
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

/** Makes durable what any process has written to this file. */
export async function syncFile(path: string): Promise<void> {
  await using file = await open(path, 'r');
  await file.datasync();
}

/**
 * Replaces a file atomically, with mode 0600. The content is durable on return, but the rename
 * needs `syncDirectory`. Each attempt writes a new file, because after a failed sync the kernel may
 * mark pages as clean that never reached the disk.
 */
export async function replaceFile(
  path: string,
  text: string | Uint8Array | AsyncIterable<Uint8Array>,
): Promise<void> {
  const unfinished = `${path}.unfinished`;
  await rm(unfinished, { force: true });
  await writeFile(unfinished, text, { mode: 0o600, flag: 'wx', flush: true });
  await rename(unfinished, path);
}
