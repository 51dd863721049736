import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Mounts a small in-memory file system on a directory. Only processes started with `launcher` see
 * it. It needs no root, and disappears however this process ends.
 */
export class SmallDisk implements Disposable {
  readonly launcher: readonly string[];
  readonly #keeper: ChildProcess;
  readonly #directory: string;

  private constructor(keeper: ChildProcess, directory: string) {
    const user = isRoot() ? [] : ['--user', '--preserve-credentials'];
    this.#keeper = keeper;
    this.#directory = directory;
    this.launcher = ['nsenter', '--target', String(keeper.pid), '--mount', ...user];
  }

  static async mount(directory: string, mebibytes: number): Promise<SmallDisk> {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    const script = `mount -t tmpfs -o size=${mebibytes}m,mode=700 small "$0" && echo mounted && exec cat`;
    const user = isRoot() ? [] : ['--map-root-user'];
    const keeper = spawn('unshare', [...user, '--mount', 'sh', '-c', script, directory], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const ended = once(keeper, 'exit').then(([status]) => {
      throw new Error(`no disk could be mounted: status ${status}`);
    });
    ended.catch(() => undefined);
    await Promise.race([once(keeper.stdout, 'data'), ended]);
    return new SmallDisk(keeper, directory);
  }

  /** Translates a path in the disk's mount namespace into one that this process can open. */
  reach(path: string): string {
    return join(`/proc/${this.#keeper.pid}/root`, path);
  }

  /** Fills the disk except for `leftMebibytes`, and returns the path of the filler file. */
  fill(leftMebibytes: number): string {
    const filler = this.reach(join(this.#directory, 'filler'));
    const { bavail, bsize } = statfsSync(this.reach(this.#directory));
    writeFileSync(filler, Buffer.alloc(bavail * bsize - leftMebibytes * 1024 * 1024));
    return filler;
  }

  [Symbol.dispose](): void {
    this.#keeper.kill('SIGKILL');
  }
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}
