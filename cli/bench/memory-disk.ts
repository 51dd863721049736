import { statfs } from 'node:fs/promises';

/** tmpfs and ramfs, as statfs(2) numbers them. */
const memoryFileSystems: ReadonlySet<number> = new Set([0x01021994, 0x858458f6]);

/** In memory a sync costs nothing, so commits seem faster than on any disk. */
export async function isInMemory(directory: string): Promise<boolean> {
  return memoryFileSystems.has((await statfs(directory)).type);
}
