import type { HistogramSnapshot } from './histogram-snapshot.ts';
import { LatencyHistogram } from './latency-histogram.ts';
import { soon } from './soon.ts';

const batchLength = 256;

/** A histogram for the path of a commit: it only notes a duration, and counts later, in batches. */
export class BufferedHistogram {
  readonly #histogram = new LatencyHistogram();
  #waitingMs: number[] = [];

  recordMs(ms: number): void {
    if (this.#waitingMs.push(ms) === batchLength) soon(() => this.#count());
  }

  snapshot(): HistogramSnapshot {
    this.#count();
    return this.#histogram.snapshot();
  }

  #count(): void {
    for (const ms of this.#waitingMs) this.#histogram.recordMs(ms);
    this.#waitingMs = [];
  }
}
