import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { open, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { withDescriptor } from './descriptors.ts';

/** A rename survives a power loss only after its directory has been synced. */
export async function syncDirectory(path: string): Promise<void> {
  const directory = await withDescriptor(() => open(path, 'r'));
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

/** Makes durable what any process has written to this file. */
export async function syncFile(path: string): Promise<void> {
  await using file = await withDescriptor(() => open(path, 'r'));
  await file.datasync();
}

const newPrivateFile = { mode: 0o600, flag: 'wx', flush: true } as const;

/**
 * Creates or replaces a file atomically, with mode 600. The new content survives a power loss once
 * the promise resolves. Each attempt writes a new file, because after a failed sync the kernel may
 * count the pages of the old one as written.
 */
export async function replaceFile(
  path: string,
  content: string | Uint8Array | AsyncIterable<Uint8Array>,
): Promise<void> {
  const unfinished = unfinishedPathOf(path);
  await rm(unfinished, { force: true });
  await writeFile(unfinished, content, newPrivateFile);
  await rename(unfinished, path);
  await syncDirectory(dirname(path));
}

const latestChanges = new Map<string, Promise<unknown>>();

/** Runs the changes of one file in the order of the calls. It is for a fixed set of paths. */
export function changeInTurn(path: string, change: () => Promise<void>): Promise<void> {
  const changed = (latestChanges.get(path) ?? Promise.resolve()).then(change, change);
  latestChanges.set(path, changed);
  return changed;
}

/** The blocking form of `replaceFile`, for commands and for a node that does not run Raft yet. */
export function replaceFileSync(path: string, content: string): void {
  const unfinished = unfinishedPathOf(path);
  rmSync(unfinished, { force: true });
  writeFileSync(unfinished, content, newPrivateFile);
  renameSync(unfinished, path);
  const directory = openSync(dirname(path), 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}

/** The file that a crash in the middle of `replaceFile` leaves behind. */
export function unfinishedPathOf(path: string): string {
  return `${path}.unfinished`;
}
