import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, statfsSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { codeOf } from '../../base/errors.ts';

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

  /** Processes that see the new disk also see `earlier`. */
  static async mount(
    directory: string,
    mebibytes: number,
    earlier?: SmallDisk,
  ): Promise<SmallDisk> {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    const script = `mount -t tmpfs -o size=${mebibytes}m,mode=700 small "$0" && echo mounted && exec cat`;
    const user = isRoot() || earlier ? [] : ['--map-root-user'];
    const [program = '', ...args] = [...(earlier?.launcher ?? []), 'unshare', ...user];
    const holder = spawn(program, [...args, '--mount', 'sh', '-c', script, directory], {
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

  /** Sizes a filler file so that `leftMebibytes` stay free, and returns its path. */
  fill(leftMebibytes: number): string {
    const filler = this.reach(join(this.#directory, 'filler'));
    const { bavail, frsize } = statfsSync(this.reach(this.#directory));
    const bytes = bavail * frsize - leftMebibytes * 1024 * 1024;
    try {
      if (bytes < 0) truncateSync(filler, statSync(filler).size + bytes);
      else appendFileSync(filler, Buffer.alloc(bytes));
    } catch (thrown) {
      // Another process has written in the meantime.
      if (codeOf(thrown) !== 'ENOSPC') throw thrown;
    }
    return filler;
  }

  [Symbol.dispose](): void {
    this.#holder.kill('SIGKILL');
  }
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}
