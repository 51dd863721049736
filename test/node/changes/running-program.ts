import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface, type Interface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { eventually } from '../../support/eventually.ts';

const main = fileURLToPath(new URL('../../../cli/main.ts', import.meta.url));

/** A consumer as a process, with the lines that it has printed. Disposal kills it. */
export class RunningProgram implements Disposable {
  readonly lines: string[] = [];
  /** Settles with the exit status, after the last line. */
  readonly ended: Promise<number | null>;
  /** While it is paused, the program cannot print. */
  readonly output: Interface;
  errors = '';
  readonly #child: ChildProcess;

  constructor([program = '', ...args]: readonly string[], cwd?: string) {
    const child = spawn(program, args, { cwd, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child = child;
    this.output = createInterface(child.stdout).on('line', (line) => this.lines.push(line));
    child.stderr.on('data', (chunk) => {
      this.errors += chunk;
    });
    this.ended = once(child, 'close').then(([status]) => status);
  }

  static changes(args: readonly string[]): RunningProgram {
    return new RunningProgram([process.execPath, main, 'changes', ...args]);
  }

  /** Rejects at once if the program ends first. */
  async until(isDone: () => boolean, what: string): Promise<void> {
    const hasEnded = (): boolean => this.#child.exitCode !== null;
    await eventually(() => Promise.resolve(isDone() || hasEnded() || null), what);
    if (!isDone()) throw new Error(`it ended before ${what}: ${this.errors}`);
  }

  /** Stops the program as Ctrl-C does. */
  async stop(): Promise<number | null> {
    this.#child.kill('SIGINT');
    return await this.ended;
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }
}
