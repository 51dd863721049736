import { hasText, statementHeadBytesMax } from '../guard/command-guard.ts';
import { type Run, WireCutter } from './wire-cutter.ts';

/** What a client has sent and its session has not taken yet. */
export class ClientStream {
  readonly #cutter: WireCutter;
  readonly #queuedBytesMax: number;
  #isPaused = false;
  /** The first run of a command that was taken and put back. */
  #first: Run | null = null;

  constructor(queuedBytesMax: number) {
    this.#queuedBytesMax = queuedBytesMax;
    this.#cutter = new WireCutter(Math.min(statementHeadBytesMax, queuedBytesMax));
  }

  get isInsidePacket(): boolean {
    return this.#first === null && this.#cutter.isInsidePacket;
  }

  push(bytes: Uint8Array): void {
    this.#cutter.push(bytes);
  }

  peek(): ReturnType<WireCutter['peek']> {
    return this.#first ?? this.#cutter.peek();
  }

  /** Where a command begins, the first run has as much of a statement as it is judged by. */
  next(place: { readonly beginsCommand: boolean }): Run | null {
    const first = this.#first;
    this.#first = null;
    return first ?? this.#cutter.next((head) => !place.beginsCommand || !hasText(head[0] ?? -1));
  }

  /** Undoes the latest `next`, which has returned the first run of a command. */
  putBack(run: Run): void {
    this.#first = run;
  }

  /**
   * Whether the client, which may send too far ahead, is to be read from now on; null: as it is.
   */
  balance(): boolean | null {
    const isFull = this.#cutter.queuedBytes > this.#queuedBytesMax;
    if (isFull === this.#isPaused) return null;
    this.#isPaused = isFull;
    return !isFull;
  }

  clear(): void {
    this.#first = null;
    this.#cutter.clear();
  }
}
