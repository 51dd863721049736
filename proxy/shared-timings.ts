import type { HistogramSnapshot } from '../base/histogram-snapshot.ts';
import { LatencyHistogram } from '../base/latency-histogram.ts';

/**
 * A power of two above the usual number of connections. Connection ids are consecutive, so two
 * seldom share a slot.
 */
const slots = 8192;
const slotCells = 2;

/**
 * Measures the time from a commit's semi-sync acknowledgement to the response to its client, in
 * memory that the main thread and the workers share.
 *
 * ```text
 * histogram
 * per slot, 32-bit cells: number of a connection (0: none)
 *                         microsecond of its latest ack, cut to 32 bits
 * ```
 *
 * The binlog names the connection of each transaction, and so does the server's greeting to a
 * session: no response is parsed. If two connections share a slot, a measurement is lost, but it is
 * never wrong.
 */
export class SharedTimings {
  readonly buffer: SharedArrayBuffer;
  readonly #histogram: LatencyHistogram;
  readonly #cells: Int32Array;

  constructor(buffer: SharedArrayBuffer) {
    this.buffer = buffer;
    this.#histogram = new LatencyHistogram(buffer);
    this.#cells = new Int32Array(buffer, LatencyHistogram.bytes, slots * slotCells);
  }

  static allocate(): SharedTimings {
    const slotBytes = slots * slotCells * Int32Array.BYTES_PER_ELEMENT;
    return new SharedTimings(new SharedArrayBuffer(LatencyHistogram.bytes + slotBytes));
  }

  /** Main thread only. Call it for each new server process, because connection ids start again. */
  forgetAcks(): void {
    for (let cell = 0; cell < this.#cells.length; cell += slotCells) {
      Atomics.store(this.#cells, cell, 0);
    }
  }

  /** Main thread only, before the ack is sent. */
  acking(connectionId: number, nowMs: number): void {
    const cell = cellOf(connectionId);
    // The id is written last, so that no worker reads the time of another connection.
    Atomics.store(this.#cells, cell, 0);
    Atomics.store(this.#cells, cell + 1, Math.floor(nowMs * 1000) | 0);
    Atomics.store(this.#cells, cell, connectionId | 0);
  }

  /**
   * Worker: a command of this connection has been answered. Returns whether it committed anything.
   * If it did not, the call costs one atomic load.
   */
  answered(connectionId: number, nowMs: () => number): boolean {
    const cells = this.#cells;
    const cell = cellOf(connectionId);
    const number = connectionId | 0;
    if (Atomics.load(cells, cell) !== number) return false;
    const ackedUs = Atomics.load(cells, cell + 1);
    if (Atomics.compareExchange(cells, cell, number, 0) !== number) return false;
    const tookUs = (Math.floor(nowMs() * 1000) - ackedUs) | 0;
    this.#histogram.recordMs(tookUs / 1000);
    return true;
  }

  /** Worker: the command of this connection that is not answered yet has committed something. */
  isAcked(connectionId: number): boolean {
    return Atomics.load(this.#cells, cellOf(connectionId)) === (connectionId | 0);
  }

  snapshot(): HistogramSnapshot {
    return this.#histogram.snapshot();
  }
}

function cellOf(connectionId: number): number {
  return (connectionId & (slots - 1)) * slotCells;
}
