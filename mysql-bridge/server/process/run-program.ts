import { spawn } from 'node:child_process';
import type { Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import { whileActive } from './activity-meter.ts';

/** The exit status and output of a finished program. */
export interface ProgramResult {
  /** Exit status; null when a signal or our deadline ended it, or it could not be started. */
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** Why there is no status: the signal, the deadline, or why it could not be started. */
  readonly failure: string | null;
}

export interface RunOptions {
  readonly timeoutMs: number;
  /** With a clock, `timeoutMs` limits only the time in which the program makes no progress. */
  readonly progressClock?: Clock;
  readonly signal?: AbortSignal;
  /** Added to the environment this process has. */
  readonly environment?: Readonly<Record<string, string>>;
  /** More output than this is cut; 4 MiB when left out. */
  readonly outputBytesMax?: number;
}

const usualBytesMax = 4 * 1024 * 1024;

/** Runs a program to its end. Never rejects: that it failed is part of the result. */
export function runProgram(
  command: readonly string[],
  options: RunOptions,
): Promise<ProgramResult> {
  // `env` adds to the environment, so that proxies and the like which the user set stay in force.
  const { outputBytesMax = usualBytesMax, progressClock: clock, timeoutMs } = options;
  const assignments = Object.entries(options.environment ?? {}).map((pair) => pair.join('='));
  const [program = '', ...args] =
    assignments.length === 0 ? command : ['env', ...assignments, ...command];
  return new Promise<ProgramResult>((resolve) => {
    const child = spawn(program, args, {
      stdio: ['ignore', 'pipe', 'pipe'],
      killSignal: 'SIGKILL',
      ...(options.signal === undefined ? {} : { signal: options.signal }),
    });
    if (clock === undefined) {
      // The timer of spawn's own option would keep this process alive after a failed start.
      const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
      child.once('close', () => clearTimeout(timer));
    } else {
      const closed = new Promise((settle) => child.once('close', settle));
      void whileActive(closed, { pid: child.pid, stallMs: timeoutMs, clock }).then(
        (isDone) => isDone || child.kill('SIGKILL'),
      );
    }
    const output = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const) {
      // A child that could not get its descriptors has no streams.
      child[name]?.setEncoding('utf8').on('data', (text: string) => {
        if (output[name].length < outputBytesMax) output[name] += text;
      });
    }
    child.on('error', (error) => resolve({ ...output, status: null, failure: messageOf(error) }));
    child.on('close', (status, signal) => {
      const failure = signal === null ? null : `ended by ${signal}`;
      resolve({ ...output, status, failure });
    });
    // `spawn` throws some errors, such as ENOMEM, instead of emitting them.
  }).catch((thrown) => ({ stdout: '', stderr: '', status: null, failure: messageOf(thrown) }));
}

/** Returns the exit reason of a failed program, for an error message. */
export function failureOf(result: ProgramResult): string {
  const stderrTail = result.stderr.trim().split('\n').slice(-4).join(' / ');
  return result.failure ?? (stderrTail === '' ? `exit status ${result.status}` : stderrTail);
}
