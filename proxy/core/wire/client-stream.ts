import { concatBytes, fromLatin1 } from '../../../base/bytes.ts';
import { hasText, statementHeadBytesMax } from '../guard/command-guard.ts';
import { namesStatement } from './command-table.ts';
import { type Run, WireCutter } from './wire-cutter.ts';

/** A larger command that waits during a switchover is answered with "not executed". */
const commandBytesMax = 4 * 1024 * 1024;

/** The proxy inspects the start of these commands, so it must arrive in one run. */
function isReadWhole(code: number): boolean {
  return hasText(code) || namesStatement(code);
}

/**
 * A schema file may be sent as one command. Only a whole command can be rewritten, or refused
 * without ending its session.
 */
const schemaBytesMax = 1024 * 1024;
const definition =
  /(?:create|alter|temporary)\s+table\b|create\s+(?:definer|function|procedure|trigger)\b/i;

function beginsSchema({ bytes, code, isLast, length }: Run): boolean {
  if (isLast || !hasText(code) || length > schemaBytesMax) return false;
  const head = fromLatin1(bytes.subarray(0, statementHeadBytesMax));
  return definition.test(head);
}

/** Queues the bytes that a client has sent and its session has not processed yet. */
export class ClientStream {
  readonly #cutter: WireCutter;
  readonly #queuedBytesMax: number;
  #isPaused = false;
  /** The bytes taken so far of the latest command; null if they are too many to keep. */
  #command: Uint8Array[] | null = null;
  #commandBytes = 0;
  #isCommandWhole = true;
  /** The size of the next command if all of it is waited for; otherwise 0. */
  #awaitedBytes = 0;

  constructor(queuedBytesMax: number) {
    this.#queuedBytesMax = queuedBytesMax;
    this.#cutter = new WireCutter(Math.min(statementHeadBytesMax, queuedBytesMax));
  }

  get isInsidePacket(): boolean {
    return this.#cutter.isInsidePacket;
  }

  push(bytes: Uint8Array): void {
    this.#cutter.push(bytes);
  }

  peek(): ReturnType<WireCutter['peek']> {
    return this.#cutter.peek();
  }

  /** The first run of a command contains as much of its statement as the guard needs. */
  next(position: { readonly beginsCommand: boolean }): Run | null {
    if (this.#cutter.queuedBytes < this.#awaitedBytes) return null;
    if (this.#awaitedBytes > 0) this.#cutter.join();
    this.#awaitedBytes = 0;
    const run = this.#cutter.next((head) => !position.beginsCommand || !isReadWhole(head[0] ?? -1));
    if (run === null) return null;
    if (position.beginsCommand && beginsSchema(run)) {
      this.#cutter.rewind([run.bytes]);
      this.#awaitedBytes = run.headerBytes + run.length;
      return this.next(position);
    }
    this.#keep(run, position.beginsCommand);
    return run;
  }

  get hasCommand(): boolean {
    return this.#command !== null;
  }

  /** A copy of the latest command; null if it was too large to keep. */
  readonly copyCommand = (): Uint8Array | null =>
    this.#command && new Uint8Array(concatBytes(this.#command));

  /** Puts the latest command back into the queue. No server may have executed it. */
  rewindCommand(): void {
    this.#cutter.rewind(this.#command ?? []);
    this.forgetCommand();
  }

  forgetCommand(): void {
    this.#command = null;
  }

  #keep({ bytes, isLast }: Run, beginsCommand: boolean): void {
    if (beginsCommand) this.#command = [];
    else if (this.#isCommandWhole) return;
    this.#commandBytes = (beginsCommand ? 0 : this.#commandBytes) + bytes.length;
    this.#isCommandWhole = isLast;
    if (this.#commandBytes > commandBytesMax) this.#command = null;
    else this.#command?.push(bytes);
  }

  /** Returns true to resume reading from the client, false to pause, and null for no change. */
  balance(): boolean | null {
    const isFull = this.#cutter.queuedBytes > Math.max(this.#queuedBytesMax, this.#awaitedBytes);
    if (isFull === this.#isPaused) return null;
    this.#isPaused = isFull;
    return !isFull;
  }

  clear(): void {
    this.#cutter.clear();
    this.#awaitedBytes = 0;
  }
}
