import type { Clock } from '../../../base/clock.ts';

/** A disk that is full with less work than this, 128 pages a second, is slow by any standard. */
export const busyBytesPerSecondMin: number = 2 * 1024 * 1024;

/**
 * Tells a write that waits behind the node's own reads from one on a disk that hangs. A reader
 * asks for its next page only when it has got the last, so the reads stop when the disk does.
 */
export class ReadMeter {
  readonly #readBytes: () => number;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #last: { readonly bytes: number; readonly atMs: number } | null = null;

  /** `readBytes` counts what was read from the disk itself, and may begin again at 0. */
  constructor(readBytes: () => number, clock: Pick<Clock, 'monotonicMs'>) {
    this.#readBytes = readBytes;
    this.#clock = clock;
  }

  /** Whether reads have kept the disk busy since the last call. */
  wasBusy(): boolean {
    const [last, bytes, atMs] = [this.#last, this.#readBytes(), this.#clock.monotonicMs()];
    this.#last = { bytes, atMs };
    if (last === null) return false;
    return bytes - last.bytes > (busyBytesPerSecondMin * (atMs - last.atMs)) / 1000;
  }
}
