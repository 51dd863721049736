import { createHash } from 'node:crypto';
import { chmod, lstat, mkdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { FatalError } from '../../../base/fatal.ts';

/** Unix limits a socket's path to 103 bytes on macOS, 107 on Linux. */
const socketPathBytesMax = 100;

/**
 * Returns the path of the server's Unix socket. It is inside the server's directory, or in a
 * temporary directory if that path would be too long.
 */
export function socketPathFor(directory: string): string {
  const path = join(directory, 'run', 'mysqld.sock');
  if (Buffer.byteLength(path) <= socketPathBytesMax) return path;
  const digest = createHash('sha256').update(directory).digest('hex').slice(0, 16);
  return join(tmpdir(), `binraft-${process.getuid?.() ?? 0}-${digest}`, 'mysqld.sock');
}

/**
 * Creates the socket's directory, private to this user. Refuses one that another user has created.
 */
export async function makeSocketDirectory(socketPath: string): Promise<void> {
  const directory = dirname(socketPath);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const status = await lstat(directory);
  const isOurs = status.uid === (process.getuid?.() ?? status.uid);
  if (!status.isDirectory() || !isOurs || (status.mode & 0o002) !== 0) {
    const message = `${directory} must be a directory that this user alone can write to; remove it, and the node creates it again`;
    throw new FatalError('DATA_NOT_WRITABLE', message);
  }
  // Kubernetes gives the pod's `fsGroup` write access to all of a volume whenever it mounts it.
  if ((status.mode & 0o020) !== 0) await chmod(directory, 0o700);
}

/**
 * Removes what a killed server leaves: when the process id in the lock file is alive again, as
 * another process or as a zombie, mysqld would refuse to start.
 */
export async function removeSocketFiles(socketPath: string): Promise<void> {
  await rm(socketPath, { force: true });
  await rm(`${socketPath}.lock`, { force: true });
}
