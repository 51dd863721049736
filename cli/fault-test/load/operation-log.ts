import { closeSync, fstatSync, openSync, readSync, writeSync } from 'node:fs';
import type { EventType } from '../../check-history/parse/event.ts';

/** A value in a client's log. */
export type JsonValue =
  null | boolean | number | string | readonly JsonValue[] | { readonly [key: string]: JsonValue };

/** One line of a client's log. */
export interface LoggedEvent {
  readonly process: number;
  readonly type: EventType;
  readonly f: string;
  readonly value: JsonValue;
  readonly stream: string;
  readonly node: string;
  readonly error?: string;
}

/**
 * The events of one client process, one per line. Writes are synchronous, so a killed process loses
 * no event, and its successor appends to the same file. Times are nanoseconds since an origin on
 * CLOCK_MONOTONIC, which all processes share. They strictly ascend within a file.
 */
export class OperationLog implements Disposable {
  readonly #file: number;
  readonly #originNanos: bigint;
  #lastNanos = -1;

  constructor(path: string, originNanos: bigint) {
    this.#file = openSync(path, 'a+');
    this.#originNanos = originNanos;
    // End the line that a killed process left incomplete. The merge skips it.
    if (!endsWithNewline(this.#file)) writeSync(this.#file, '\n');
  }

  write(event: LoggedEvent): void {
    const time = Math.max(this.#lastNanos + 1, this.elapsedNanos());
    this.#lastNanos = time;
    writeSync(this.#file, `${JSON.stringify({ time, ...event })}\n`);
  }

  elapsedNanos(): number {
    return Number(process.hrtime.bigint() - this.#originNanos);
  }

  [Symbol.dispose](): void {
    closeSync(this.#file);
  }
}

function endsWithNewline(file: number): boolean {
  const { size } = fstatSync(file);
  if (size === 0) return true;
  const last = Buffer.alloc(1);
  readSync(file, last, 0, 1, size - 1);
  return last[0] === 10;
}
