const delayMsMin = 200;
const delayMsMax = 10_000;
/** A process that ran this long is not in a crash loop. */
const healthyRunMs = 30_000;

/**
 * The backoff before a crashed process is restarted. It doubles after each early crash, and is
 * reset by a healthy run.
 */
export class RestartDelay {
  #nextMs = delayMsMin;

  /** The wait after a run of `runMs`. */
  after(runMs: number): number {
    if (runMs >= healthyRunMs) this.#nextMs = delayMsMin;
    const delayMs = this.#nextMs;
    this.#nextMs = Math.min(delayMsMax, delayMs * 2);
    return delayMs;
  }
}
