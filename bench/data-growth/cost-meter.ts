import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { processesNaming } from '../../test/support/processes.ts';

const processPollMs = 200;
const diskPollMs = 500;
const mebibyte = 1024 * 1024;

export interface Costs {
  /** Sent to the disk by all processes together. */
  readonly writtenMiB: number;
  /** How far the directory that grew most rose above its size at the beginning. */
  readonly diskRiseMiB: number;
  /** The private memory of the largest process other than MySQL. */
  readonly memoryMiB: number;
  readonly seconds: number;
}

export interface Metered {
  /** Every process whose command line names this directory is measured. */
  readonly root: string;
  readonly directories: readonly string[];
}

/** Runs an action, and returns the resources that it used. */
export async function measureCosts(metered: Metered, action: () => Promise<void>): Promise<Costs> {
  const processes = new ProcessMeter(metered.root);
  const before = await sizesMiB(metered.directories);
  let diskRiseMiB = 0;
  let isOver = false;
  const pollDisk = async (): Promise<void> => {
    const sizes = await sizesMiB(metered.directories);
    diskRiseMiB = Math.max(diskRiseMiB, ...sizes.map((size, at) => size - (before[at] ?? 0)));
  };
  const polling = (async (): Promise<void> => {
    for (; !isOver; await delay(diskPollMs)) await pollDisk();
  })();
  using _timer = setInterval(() => processes.poll(), processPollMs);
  const begunMs = performance.now();
  try {
    await action();
  } finally {
    isOver = true;
  }
  const seconds = (performance.now() - begunMs) / 1000;
  processes.poll();
  await polling;
  await pollDisk();
  return { writtenMiB: processes.writtenMiB, diskRiseMiB, memoryMiB: processes.memoryMiB, seconds };
}

/** Counts by thread, because the count of a process includes its children that have ended. */
class ProcessMeter {
  readonly #root: string;
  readonly #written = new Map<string, number>();
  readonly #beforeBytes: number;
  memoryMiB = 0;

  constructor(root: string) {
    this.#root = root;
    this.poll();
    this.#beforeBytes = this.#totalBytes;
  }

  get writtenMiB(): number {
    return (this.#totalBytes - this.#beforeBytes) / mebibyte;
  }

  poll(): void {
    for (const pid of processesNaming(this.#root)) {
      if (pid === process.pid) continue;
      try {
        this.#read(pid);
      } catch {
        // The process or one of its threads has just ended.
      }
    }
  }

  get #totalBytes(): number {
    return this.#written.values().reduce((sum, bytes) => sum + bytes, 0);
  }

  #read(pid: number): void {
    const isServer = readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('mysqld');
    const memoryMiB = isServer ? 0 : fieldOf(`/proc/${pid}/status`, 'RssAnon') / 1024;
    this.memoryMiB = Math.max(this.memoryMiB, memoryMiB);
    for (const thread of readdirSync(`/proc/${pid}/task`))
      this.#written.set(thread, fieldOf(`/proc/${pid}/task/${thread}/io`, 'write_bytes'));
  }
}

function fieldOf(path: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(readFileSync(path, 'utf8'))?.[1] ?? 0);
}

/** `du` complains about files that vanish meanwhile, and still prints the sums. */
function sizesMiB(directories: readonly string[]): Promise<readonly number[]> {
  return new Promise((resolve) => {
    execFile('du', ['-sk', ...directories], (_, output) => {
      const lines = output.split('\n').map((line) => line.split('\t'));
      const kibibytesOf = (path: string): string => lines.find(([, at]) => at === path)?.[0] ?? '0';
      resolve(directories.map((path) => Number(kibibytesOf(path)) / 1024));
    });
  });
}
