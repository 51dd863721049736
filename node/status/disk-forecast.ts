const minuteMs = 60_000;
/** The least time observed before a forecast, because a short burst says nothing about days. */
const lookedForMsMin = 30 * minuteMs;
const windowMs = 24 * 60 * minuteMs;
const betweenMs = 10 * minuteMs;

interface Look {
  readonly atMs: number;
  readonly freeBytes: number;
  /** The space of snapshots. They come and go, so they do not count as growth. */
  readonly snapshotBytes: number;
}

/** Predicts when a disk will be full, from its growth in the last day. Pure. */
export class DiskForecast {
  #looks: readonly Look[] = [];

  saw(look: Look): void {
    const kept = this.#looks.filter(({ atMs }) => look.atMs - atMs <= windowMs);
    const isClose = look.atMs - (kept.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY) < betweenMs;
    this.#looks = isClose ? kept : [...kept, look];
  }

  /**
   * Milliseconds from this sample until the disk is full; null if unknown, or if it is not filling.
   */
  fullInMs({ atMs, freeBytes, snapshotBytes }: Look): number | null {
    const [oldest] = this.#looks;
    if (oldest === undefined || atMs - oldest.atMs < lookedForMsMin) return null;
    const before = oldest.freeBytes + oldest.snapshotBytes;
    const takenBytes = before - freeBytes - snapshotBytes;
    return takenBytes <= 0 ? null : (freeBytes / takenBytes) * (atMs - oldest.atMs);
  }
}
