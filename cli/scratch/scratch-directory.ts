import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, realpathSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { assert } from '../../base/assert.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { makeDirectory } from '../../base/make-directory.ts';
import { programPath } from '../../base/program-path.ts';
import { socketPathFor } from '../../mysql-bridge/server/process/socket-path.ts';
import { eventually } from './eventually.ts';
import { isDead, kill, lifeOf, type ProcessLife, processesNaming } from './processes.ts';

const prefix = 'binraft-scratch-';
const exitTimeoutMs = scaledDeadline(120_000);
/** These options identify nodes and servers. A user's `tail -f` of a log has none of them. */
const pathOptions = ['\0node\0--config\0', '--defaults-file=', '--datadir='];

/** Creates a directory that is removed even if this process is killed before it calls `remove`. */
export function makeScratchDirectory(parent: string): {
  readonly directory: string;
  remove(): Promise<void>;
} {
  let directory: string;
  try {
    makeDirectory(parent);
    directory = mkdtempSync(join(realpathSync(parent), prefix));
  } catch (cause) {
    const message = `cannot create a directory in ${parent}: ${messageOf(cause)}; give another --data-dir`;
    throw new FatalError('DATA_NOT_WRITABLE', message, { cause });
  }
  const dismissGuard = spawnGuard(programPath(import.meta.url, './guard-process'), directory);
  return { directory, remove: () => removeScratchDirectory(directory).then(dismissGuard) };
}

/** Kills the nodes and servers that use the directory, even paused ones, and removes it. */
export async function removeScratchDirectory(directory: string): Promise<void> {
  assert(basename(directory).startsWith(prefix), `${directory} is a scratch directory`);
  const killed: ProcessLife[] = [];
  const killAll = (): boolean => {
    const pids = pathOptions.flatMap((option) => processesNaming(`${option}${directory}/`));
    killed.push(...pids.map(lifeOf));
    for (const pid of pids) kill(pid, 'SIGKILL');
    // A node may have started a server just before it was killed, so the last search finds none.
    return pids.length === 0 && killed.every(isDead);
  };
  await eventually(async () => killAll() || null, 'the scratch cluster has exited', exitTimeoutMs);
  if (!existsSync(directory)) return;
  // If a path is too long for a socket, the socket has a directory elsewhere.
  const socketDirectories = readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => dirname(socketPathFor(join(directory, name, 'mysql'))));
  for (const path of [...socketDirectories, directory])
    rmSync(path, { recursive: true, force: true, maxRetries: 5 });
}

/**
 * Starts a program that cleans up after this process, however it ends: the program's standard
 * input closes then. Returns a function that dismisses the program.
 */
export function spawnGuard(program: string, argument: string): () => void {
  const guard = spawn(process.execPath, [program, argument], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  guard.on('error', () => undefined);
  guard.unref();
  guard.stdin.on('error', () => undefined);
  return () => guard.kill('SIGTERM');
}
