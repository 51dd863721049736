import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../../support/eventually.ts';
import { isDead, kill, lifeOf, processesNaming } from '../../support/processes.ts';
import { identityIn, isAlive, type RunIdentity } from './run-identity.ts';
import { runTool } from './run-tool.ts';

// Cleans up the processes, network namespaces and mounts of a run. Before a run creates any, it
// lists its directories in a state file under its name. Any process that finds the name of a dead
// run can then remove them all.

const stateDirectory = join(tmpdir(), `binraft-faults-${process.getuid?.() ?? 0}`);
/** A killed server can take many seconds to exit on a busy machine. */
const removalMsMax = 120_000;
const dyingMsMax = 5_000;

/** The content of a run's state file. */
export interface RunState {
  /**
   * The run owns all mounts under these directories, and all processes that name a file in them.
   */
  readonly folders: readonly string[];
  /** A temporary directory, which is removed if the run reaches no verdict. */
  readonly temporary: string | null;
}

/** Writes the state file. Call it before the run creates anything. */
export function saveRunState({ name }: RunIdentity, state: RunState): void {
  mkdirSync(stateDirectory, { recursive: true });
  writeFileSync(join(stateDirectory, name), JSON.stringify(state));
}

/**
 * Removes everything that the run created, except its directories. It is idempotent, and two
 * processes may call it at once. Rejects if something cannot be removed.
 */
export async function removeRun(run: RunIdentity): Promise<void> {
  await eventually(
    async () => {
      await removeOnce(run);
      const remains = await remainsOf(run);
      if (remains.length > 0) throw new Error(`these remain: ${remains.join(', ')}`);
      return true;
    },
    `nothing is left of ${run.name}`,
    removalMsMax,
  );
}

/**
 * Like `removeRun`, for a run that has ended. It also removes the state file, and the temporary
 * directory of a run without a verdict.
 */
export async function forgetRun(
  run: RunIdentity,
  { hasVerdict }: { readonly hasVerdict: boolean },
): Promise<void> {
  await removeRun(run);
  const { temporary } = stateOf(run);
  if (temporary !== null && !hasVerdict) rmSync(temporary, { recursive: true, force: true });
  rmSync(join(stateDirectory, run.name), { force: true });
  try {
    rmdirSync(stateDirectory);
  } catch {
    // The directory still has the state file of another run.
  }
}

/** Cleans up after runs whose process has exited, and returns their names. */
export async function removeDeadRuns(): Promise<readonly string[]> {
  const names = [...recordedRuns(), ...(await allNamespaces())];
  const dead = new Map<string, RunIdentity>();
  for (const name of names) {
    const run = identityIn(name);
    if (run !== null && !isAlive(run)) dead.set(run.name, run);
  }
  for (const run of dead.values()) await forgetRun(run, { hasVerdict: false });
  return [...dead.keys()];
}

/** Describes what a run has left behind. */
export async function remainsOf(run: RunIdentity): Promise<readonly string[]> {
  const { folders: directories } = stateOf(run);
  return [
    ...(await processesOf(run, directories)).map((pid) => `process ${pid}`),
    ...(await namespacesOf(run)).map((name) => `namespace ${name}`),
    ...mountsIn(directories).map((point) => `mount ${point}`),
    ...loopDevicesIn(directories).map((name) => `loop device ${name}`),
  ];
}

/** Thaws all disks of the run. */
export async function thawAll(run: RunIdentity): Promise<void> {
  for (const point of mountsIn(stateOf(run).folders)) {
    await runTool('fsfreeze', ['--unfreeze', point]).catch(() => null);
  }
}

async function removeOnce(run: RunIdentity): Promise<void> {
  // A process that waits for a frozen disk cannot be killed.
  await thawAll(run);
  const { folders: directories } = stateOf(run);
  await endProcesses(await processesOf(run, directories));
  for (const point of mountsIn(directories)) await runTool('umount', [point]);
  for (const name of await namespacesOf(run)) await runTool('ip', ['netns', 'delete', name]);
}

/**
 * Sends SIGKILL, which also ends paused processes. Afterwards they have released their files and
 * ports, unless they are blocked on a disk.
 */
async function endProcesses(pids: readonly number[]): Promise<void> {
  const dying = pids.map(lifeOf);
  for (const pid of pids) kill(pid, 'SIGKILL');
  const gone = async (): Promise<true | null> => dying.every(isDead) || null;
  await eventually(gone, 'every process of the run is gone', dyingMsMax).catch(() => null);
}

async function processesOf(
  run: RunIdentity,
  directories: readonly string[],
): Promise<readonly number[]> {
  const pids = new Set(directories.flatMap((directory) => processesNaming(`${directory}/`)));
  for (const name of await namespacesOf(run)) {
    const listed = await runTool('ip', ['netns', 'pids', name]);
    for (const pid of listed.output.split('\n')) if (pid !== '') pids.add(Number(pid));
  }
  pids.delete(process.pid);
  return [...pids];
}

/** The state file exists until the run has ended and been cleaned up. */
export function isRecorded({ name }: RunIdentity): boolean {
  return existsSync(join(stateDirectory, name));
}

function stateOf({ name }: RunIdentity): RunState {
  try {
    return JSON.parse(readFileSync(join(stateDirectory, name), 'utf8'));
  } catch {
    return { folders: [], temporary: null };
  }
}

function recordedRuns(): readonly string[] {
  try {
    return readdirSync(stateDirectory);
  } catch {
    return [];
  }
}

async function namespacesOf({ name }: RunIdentity): Promise<readonly string[]> {
  return (await allNamespaces()).filter((namespace) => namespace.startsWith(`${name}-`));
}

/** Returns none if `ip` is missing, because no run can then have created any. */
async function allNamespaces(): Promise<readonly string[]> {
  const listed = await runTool('ip', ['netns', 'list']).catch(() => null);
  return (listed?.output ?? '').split('\n').flatMap((line) => line.split(' ')[0] || []);
}

/** Newest first: a mount may lie in another. */
function mountsIn(directories: readonly string[]): readonly string[] {
  const lines = readFileSync('/proc/self/mounts', 'utf8').split('\n');
  return lines
    .map((line) => line.split(' ')[1] ?? '')
    .filter((point) => isIn(directories, point))
    .reverse();
}

/** The loop devices that still hold a file. The kernel releases them shortly after the unmount. */
function loopDevicesIn(directories: readonly string[]): readonly string[] {
  return blockDevices().filter((name) => {
    try {
      const file = readFileSync(`/sys/block/${name}/loop/backing_file`, 'utf8');
      return isIn(directories, file.trim());
    } catch {
      return false;
    }
  });
}

function blockDevices(): readonly string[] {
  try {
    return readdirSync('/sys/block').filter((name) => name.startsWith('loop'));
  } catch {
    return [];
  }
}

function isIn(directories: readonly string[], path: string): boolean {
  return directories.some((directory) => path.startsWith(`${directory}/`));
}
