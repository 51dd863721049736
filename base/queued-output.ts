import type { ChildProcess } from 'node:child_process';
import { constants, fstatSync, openSync, readFileSync, write, writeSync } from 'node:fs';
import { after, type Clock } from './clock.ts';
import { codeOf } from './errors.ts';
import { visibleText } from './visible-text.ts';

// Output that never makes the main thread wait: not for a reader that hangs, a terminal that is
// paused, or a file on a frozen disk.

const queuedBytesMax = 1024 * 1024;
const retryMs = 50;
const exitWaitMs = 1000;
/** After these errors, the same write may succeed later. */
const transientErrors: readonly unknown[] = ['EAGAIN', 'ENOSPC', 'EDQUOT'];

const newline = 0x0a;

let droppedByAll = 0;

/** Lines whose writer waits for the result: the error, or null. */
interface AwaitedLines {
  readonly bytes: Buffer;
  readonly settle: (error: unknown) => void;
}

/** The lines that all outputs of this process have dropped. */
export function droppedLineCount(): number {
  return droppedByAll;
}

/** Writes lines in order. When too many wait, it drops the oldest, and counts them. */
export class QueuedOutput {
  /** Called when the output has caught up after a loss. */
  onDropped: (lines: number) => void = () => undefined;
  readonly #descriptor: number;
  readonly #isFile: boolean;
  readonly #clock: Clock;
  readonly #queue: Buffer[] = [];
  #queuedBytes = 0;
  readonly #awaited: AwaitedLines[] = [];
  /** What is being written. It is not in the queue, so that no line is dropped halfway. */
  #current: Buffer = Buffer.alloc(0);
  /** Set while `#current` comes from `writeWhenIdle`. */
  #settleCurrent: AwaitedLines['settle'] | null = null;
  /** The output of a child process may end in the middle of a line. */
  #isLineOpen = false;
  #state: 'idle' | 'writing' | 'in-pool' | 'waiting' = 'idle';
  #dropped = 0;

  constructor(descriptor: number, clock: Clock) {
    this.#isFile = fstatSync(descriptor).isFile();
    this.#descriptor = this.#isFile ? descriptor : reopened(descriptor);
    this.#clock = clock;
  }

  write(line: string | Uint8Array): void {
    const bytes = Buffer.from(line);
    while (this.#queuedBytes + bytes.length > queuedBytesMax && this.#queue.length > 0) {
      this.#take(1);
      this.#dropped += 1;
      droppedByAll += 1;
    }
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    if (this.#state === 'idle') this.#drain();
  }

  /**
   * Writes whole lines once nothing else is queued. They are never dropped and displace nothing, so
   * the caller must await each call. Resolves with the error of the write, or with null.
   */
  writeWhenIdle(bytes: Buffer): Promise<unknown> {
    return new Promise((settle) => {
      this.#awaited.push({ bytes, settle });
      if (this.#state === 'idle') this.#drain();
    });
  }

  /** Blocks to write the rest. A reader that takes nothing delays the exit by a second. */
  flushAtExit(): void {
    if (this.#state === 'in-pool') {
      // The pool completes that write by itself, but can no longer report it.
      this.#current = Buffer.alloc(0);
      this.#settleCurrent = null;
      sleep(retryMs);
    }
    this.#state = 'writing';
    for (let waitedMs = 0; waitedMs < exitWaitMs && this.#advance();) {
      if (this.#writeNow()) continue;
      sleep(retryMs);
      waitedMs += retryMs;
    }
  }

  /** A direct write survives `kill -9`, and works while a frozen disk occupies the thread pool. */
  #drain(): void {
    this.#state = 'writing';
    const mayBlock = this.#isFile || !isNonBlocking(this.#descriptor);
    while (this.#state === 'writing') {
      if (!this.#advance()) this.#state = 'idle';
      else if (mayBlock) this.#writeInPool();
      else if (!this.#writeNow()) this.#retryLater();
    }
  }

  /** Returns false if nothing is left. A pipe gets single lines, which it keeps whole. */
  #advance(): boolean {
    if (this.#current.length > 0) return true;
    if (this.#queue.length === 0 && this.#dropped > 0) {
      const lines = this.#dropped;
      this.#dropped = 0;
      this.onDropped(lines);
    }
    if (this.#queue.length > 0) this.#current = this.#take(this.#isFile ? this.#queue.length : 1);
    else {
      const next = this.#awaited.shift();
      if (next === undefined) return false;
      const { bytes, settle } = next;
      this.#current = this.#isLineOpen ? Buffer.concat([Buffer.of(newline), bytes]) : bytes;
      this.#settleCurrent = settle;
    }
    this.#isLineOpen = this.#current.at(-1) !== newline;
    return true;
  }

  #take(count: number): Buffer {
    const bytes = Buffer.concat(this.#queue.splice(0, count));
    this.#queuedBytes -= bytes.length;
    return bytes;
  }

  #writeNow(): boolean {
    try {
      return this.#settle(null, writeSync(this.#descriptor, this.#current));
    } catch (thrown) {
      return this.#settle(thrown, 0);
    }
  }

  #writeInPool(): void {
    this.#state = 'in-pool';
    write(this.#descriptor, this.#current, (error, written) =>
      this.#settle(error, written) ? this.#drain() : this.#retryLater(),
    );
  }

  /** Returns false if the write must be repeated later. */
  #settle(error: unknown, written: number): boolean {
    if (transientErrors.includes(codeOf(error))) return false;
    // The reader has left, so `onDropped` could tell nobody.
    if (error !== null && this.#settleCurrent === null)
      droppedByAll += this.#current.toString().split('\n').length - 1;
    this.#current = this.#current.subarray(error === null ? written : this.#current.length);
    if (this.#current.length === 0) {
      this.#settleCurrent?.(error);
      this.#settleCurrent = null;
    }
    return true;
  }

  #retryLater(): void {
    this.#state = 'waiting';
    after(this.#clock, retryMs, () => this.#drain());
  }
}

/** Opens a pipe or terminal again, for flags that no other process shares. A socket cannot be. */
function reopened(descriptor: number): number {
  const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = constants;
  try {
    return openSync(`/proc/self/fd/${descriptor}`, O_WRONLY | O_NONBLOCK | O_NOCTTY);
  } catch {
    return descriptor;
  }
}

/** Any process that shares a descriptor can change this at any time. */
function isNonBlocking(descriptor: number): boolean {
  try {
    const info = readFileSync(`/proc/self/fdinfo/${descriptor}`, 'latin1');
    const [, flags = '0'] = /^flags:\s+(\d+)/m.exec(info) ?? [];
    return (Number.parseInt(flags, 8) & constants.O_NONBLOCK) !== 0;
  } catch {
    return false;
  }
}

function sleep(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/**
 * Sends standard output and standard error through queues from now on, including Node's own
 * warnings. Returns the queue of standard output.
 */
export function queueStandardStreams(clock: Clock): QueuedOutput {
  const [first, second] = [fstatSync(1), fstatSync(2)];
  const output = new QueuedOutput(1, clock);
  const isShared = first.dev === second.dev && first.ino === second.ino;
  const errors = isShared ? output : new QueuedOutput(2, clock);
  redirect(process.stdout, output);
  redirect(process.stderr, errors);
  for (const queue of new Set([output, errors])) process.on('exit', () => queue.flushAtExit());
  return output;
}

/** A child that inherited standard error would make it blocking for this process too. */
export function passOnErrors({ stderr }: ChildProcess): void {
  stderr?.setEncoding('utf8').on('data', (text: string) => process.stderr.write(visibleText(text)));
}

function redirect(stream: NodeJS.WriteStream, queue: QueuedOutput): void {
  stream._write = (chunk, _encoding, done) => {
    queue.write(chunk);
    done();
  };
}
