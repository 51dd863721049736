import type { Dirent } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * Everything below a directory, each directory before its content. A symbolic link is one entry:
 * the option `recursive` of Node.js would follow it out of the directory, or in a circle.
 */
export async function listTree(directory: string): Promise<readonly Dirent[]> {
  const entries = await readdir(directory, { withFileTypes: true });
  // The loop also reaches the entries that it appends.
  for (const entry of entries) {
    if (!entry.isDirectory()) continue;
    const path = join(entry.parentPath, entry.name);
    for (const inner of await readdir(path, { withFileTypes: true })) entries.push(inner);
  }
  return entries;
}
