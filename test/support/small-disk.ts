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
  readonly #holder: ChildProcess;
  readonly #directory: string;

  private constructor(holder: ChildProcess, directory: string) {
    const user = isRoot() ? [] : ['--user', '--preserve-credentials'];
    this.#holder = holder;
    this.#directory = directory;
    this.launcher = ['nsenter', '--target', String(holder.pid), '--mount', ...user];
  }

  static async mount(directory: string, mebibytes: number): Promise<SmallDisk> {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    const script = `mount -t tmpfs -o size=${mebibytes}m,mode=700 small "$0" && echo mounted && exec cat`;
    const user = isRoot() ? [] : ['--map-root-user'];
    const holder = spawn('unshare', [...user, '--mount', 'sh', '-c', script, directory], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const ended = once(holder, 'exit').then(([status]) => {
      throw new Error(`no disk could be mounted: status ${status}`);
    });
    ended.catch(() => undefined);
    await Promise.race([once(holder.stdout, 'data'), ended]);
    return new SmallDisk(holder, directory);
  }

  /** Translates a path in the disk's mount namespace into one that this process can open. */
  reach(path: string): string {
    return join(`/proc/${this.#holder.pid}/root`, path);
  }

  /** Fills the disk except for `leftMebibytes`, and returns the path of the filler file. */
  fill(leftMebibytes: number): string {
    const filler = this.reach(join(this.#directory, 'filler'));
    const { bavail, bsize } = statfsSync(this.reach(this.#directory));
    writeFileSync(filler, Buffer.alloc(bavail * bsize - leftMebibytes * 1024 * 1024));
    return filler;
  }

  [Symbol.dispose](): void {
    this.#holder.kill('SIGKILL');
  }
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}
