const minuteMs = 60_000;
/** A load that comes for some minutes says nothing about the days to come. */
const lookedForMsMin = 30 * minuteMs;
const windowMs = 24 * 60 * minuteMs;
const betweenMs = 10 * minuteMs;

interface Look {
  readonly atMs: number;
  readonly freeBytes: number;
  /** What copies take that come and go: they do not fill the disk. */
  readonly snapshotBytes: number;
}

/** When a disk will be full if it goes on as in the last day. Pure. */
export class DiskForecast {
  #looks: readonly Look[] = [];

  saw(look: Look): void {
    const kept = this.#looks.filter(({ atMs }) => look.atMs - atMs <= windowMs);
    const isClose = look.atMs - (kept.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY) < betweenMs;
    this.#looks = isClose ? kept : [...kept, look];
  }

  /** Milliseconds from this look on; null while it is not known, or the disk does not fill up. */
  fullInMs({ atMs, freeBytes, snapshotBytes }: Look): number | null {
    const [oldest] = this.#looks;
    if (oldest === undefined || atMs - oldest.atMs < lookedForMsMin) return null;
    const before = oldest.freeBytes + oldest.snapshotBytes;
    const takenBytes = before - freeBytes - snapshotBytes;
    return takenBytes <= 0 ? null : (freeBytes / takenBytes) * (atMs - oldest.atMs);
  }
}
