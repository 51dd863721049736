import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';

/** Returns the text of a file; empty if it cannot be read. */
type ReadText = (path: string) => string;

/** The memory of the machine, or less if a container or a systemd slice limits this process. */
export function usableMemoryBytes(): number {
  return Math.min(totalmem(), cgroupMemoryLimit(readText));
}

/**
 * The lowest limit of this process's control group and its ancestors; infinite if there is none.
 * `process.constrainedMemory` does not look at the ancestors. A container may see its own group
 * as the root, under a path that does not exist in it.
 */
export function cgroupMemoryLimit(read: ReadText): number {
  const files = read('/proc/self/cgroup')
    .split('\n')
    .flatMap((line) => {
      const [, controllers, path = ''] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
      if (controllers === '')
        return limitFiles('/sys/fs/cgroup', path, ['memory.max', 'memory.high']);
      return controllers?.split(',').includes('memory')
        ? limitFiles('/sys/fs/cgroup/memory', path, ['memory.limit_in_bytes'])
        : [];
    });
  return Math.min(...files.map((file) => Number(read(file))).filter((bytes) => bytes > 0));
}

function limitFiles(root: string, path: string, names: readonly string[]): readonly string[] {
  const parts = path.split('/');
  return parts.flatMap((_, at) => names.map((name) => join(root, ...parts.slice(0, at + 1), name)));
}

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
