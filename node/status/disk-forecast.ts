const minuteMs = 60_000;
/** The least time observed before a forecast, because a short burst says nothing about days. */
const observedMsMin = 30 * minuteMs;
const windowMs = 24 * 60 * minuteMs;
const betweenMs = 10 * minuteMs;

interface DiskSample {
  readonly atMs: number;
  readonly freeBytes: number;
  /** The space of snapshots. They come and go, so they do not count as growth. */
  readonly snapshotBytes: number;
}

/** Predicts when a disk will be full, from its growth in the last day. Pure. */
export class DiskForecast {
  #samples: readonly DiskSample[] = [];

  record(sample: DiskSample): void {
    const kept = this.#samples.filter(({ atMs }) => sample.atMs - atMs <= windowMs);
    const isClose = sample.atMs - (kept.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY) < betweenMs;
    this.#samples = isClose ? kept : [...kept, sample];
  }

  /**
   * Milliseconds from this sample until the disk is full; null if unknown, or if it is not filling.
   */
  fullInMs({ atMs, freeBytes, snapshotBytes }: DiskSample): number | null {
    const [oldest] = this.#samples;
    if (oldest === undefined || atMs - oldest.atMs < observedMsMin) return null;
    const before = oldest.freeBytes + oldest.snapshotBytes;
    const takenBytes = before - freeBytes - snapshotBytes;
    return takenBytes <= 0 ? null : (freeBytes / takenBytes) * (atMs - oldest.atMs);
  }
}
