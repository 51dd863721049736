import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { syncDirectory } from '../../base/durable-files.ts';
import { openFlagFile } from './flag-file.ts';
import { dataPath } from './layout.ts';

/** These may be mount points or links to other disks, so only their contents are deleted. */
const emptied = ['log', 'mysql', 'snapshots'] as const;
const deleted = [
  'origin',
  'ledger',
  'logStarts',
  'rebuildHistory',
  'verification',
  'check',
  'members',
  'restoring',
] as const;

/**
 * Deletes the Raft log, MySQL's data and their state files, and then runs `refill`. A flag file
 * exists during both steps, so that `isDiscardUnfinished` detects a crash or an error.
 */
export async function discardData(directory: string, refill?: () => Promise<void>): Promise<void> {
  const flag = openFlagFile(directory, 'discarding');
  await flag.write(true);
  for (const path of emptied.map((entry) => dataPath(directory, entry)).filter(existsSync)) {
    for (const name of await readdir(path))
      if (name !== 'lost+found') await rm(join(path, name), { recursive: true, force: true });
    await syncDirectory(path);
  }
  for (const entry of deleted)
    await rm(dataPath(directory, entry), { recursive: true, force: true });
  await syncDirectory(directory);
  await refill?.();
  await flag.write(false);
}

export function isDiscardUnfinished(directory: string): boolean {
  return existsSync(dataPath(directory, 'discarding'));
}
