import type { Clock } from '../../base/clock.ts';
import { poll } from '../../base/poll.ts';
import type { DiskSyncTimes } from '../../cluster/status/node-status.ts';

const periodMs = 1000;
const windowMs = 10_000;
/** On a very slow disk the window grows until it has this many samples. */
const samplesMin = 3;

/** Times one sync on each disk of a node. */
export interface SyncProbe {
  /** The longest of these syncs in milliseconds; null if none could be made. Never rejects. */
  measure(): Promise<number | null>;
  close(): void;
}

/**
 * Measures how long this node's disks take to sync. The log's own writes would not do: an idle node
 * has none, and their size depends on the node's role.
 */
export class DiskSyncWatch {
  readonly #probe: SyncProbe | undefined;
  readonly #stop: () => void;
  #samples: readonly { readonly atMs: number; readonly syncMs: number }[] = [];
  #hasFullWindow = false;

  /** The simulation has no `probe`. */
  constructor(probe: SyncProbe | undefined, clock: Clock) {
    this.#probe = probe;
    const sample = async (): Promise<void> => {
      const syncMs = (await probe?.measure()) ?? null;
      if (syncMs !== null) this.#add(clock.monotonicMs(), syncMs);
    };
    this.#stop = probe === undefined ? () => undefined : poll(clock, { everyMs: periodMs }, sample);
  }

  /** Null during the first ten seconds, because a few syncs may all be slow by chance. */
  get times(): DiskSyncTimes | null {
    if (!this.#hasFullWindow) return null;
    const sorted = this.#samples.map(({ syncMs }) => syncMs).sort((left, right) => left - right);
    const at = (position: number): number => Math.round(10 * (sorted[position] ?? 0)) / 10;
    return { minMs: at(0), medianMs: at(Math.floor(sorted.length / 2)) };
  }

  close(): void {
    this.#stop();
    this.#probe?.close();
  }

  #add(nowMs: number, syncMs: number): void {
    const all = [...this.#samples, { atMs: nowMs, syncMs }];
    this.#samples = all.filter(
      ({ atMs }, position) => nowMs - atMs < windowMs || position >= all.length - samplesMin,
    );
    this.#hasFullWindow ||= this.#samples.length < all.length;
  }
}
