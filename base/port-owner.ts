import { readdir, readFile, readlink } from 'node:fs/promises';
import { readTcpTable, socketsIn } from './tcp-table.ts';

/**
 * Finds the process that listens on a TCP port, as `pid 123 (mysqld)`. It reads `/proc`, so it
 * returns null on systems other than Linux, and for processes that this user may not inspect.
 */
export async function findPortOwner(port: number): Promise<string | null> {
  const inodes = new Set(
    socketsIn(await readTcpTable(), 'listening')
      .filter(({ localPort }) => localPort === port)
      .map(({ inode }) => inode),
  );
  if (inodes.size === 0) return null;
  for (const pid of await entriesOf('/proc')) {
    if (/^\d+$/.test(pid) && (await holdsSocket(pid, inodes)))
      return `pid ${pid}${await commandOf(pid)}`;
  }
  return null;
}

async function holdsSocket(pid: string, inodes: ReadonlySet<string>): Promise<boolean> {
  for (const fd of await entriesOf(`/proc/${pid}/fd`)) {
    const target = await readlink(`/proc/${pid}/fd/${fd}`).catch(() => '');
    const inode = /^socket:\[(\d+)\]$/.exec(target)?.[1];
    if (inode !== undefined && inodes.has(inode)) return true;
  }
  return false;
}

/** Returns only the program, because its arguments may contain secrets (HAZARDS S2). */
async function commandOf(pid: string): Promise<string> {
  const [program = ''] = (await textOf(`/proc/${pid}/cmdline`)).split('\0');
  return program === '' ? '' : ` (${program})`;
}

// A path that has disappeared or cannot be read counts as empty.

async function entriesOf(path: string): Promise<string[]> {
  return await readdir(path).catch(() => []);
}

async function textOf(path: string): Promise<string> {
  return await readFile(path, 'utf8').catch(() => '');
}
