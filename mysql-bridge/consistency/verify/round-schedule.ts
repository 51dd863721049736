import type { StatementRun } from './statement-log.ts';

/** Statements are verified once none has come for this long, or the oldest has waited too long. */
const quietMs = 500;
const batchMsMax = 10_000;
/** How often replicas are asked while statements wait, and while none do. */
const busyPollMs = 1000;
const idlePollMs = 5000;
/** A new primary first serves the clients that are reconnecting. */
const firstRestMs = 1000;
/** A round is followed by a pause this many times as long, up to a maximum. */
const restFactor = 4;
const restMsMax = 30_000;

/** Says when the primary polls its replicas for the next round of verification. */
export class RoundSchedule {
  #polledMs = Number.NEGATIVE_INFINITY;
  #restUntilMs: number;

  constructor(nowMs: number) {
    this.#restUntilMs = nowMs + firstRestMs;
  }

  /** `runs` are the unverified statements. `isOwing`: a replica needs a round even without any. */
  isDue(
    { runs, isOwing }: { readonly runs: readonly StatementRun[]; readonly isOwing: boolean },
    nowMs: number,
  ): boolean {
    const [oldest, newest] = [runs.at(0), runs.at(-1)];
    const sinceMs = nowMs - this.#polledMs;
    if (nowMs < this.#restUntilMs) return false;
    if (oldest === undefined || newest === undefined)
      return sinceMs >= (isOwing ? 2 * busyPollMs : idlePollMs);
    if (sinceMs < busyPollMs) return false;
    return nowMs - newest.seenMs >= quietMs || nowMs - oldest.seenMs >= batchMsMax;
  }

  polled(nowMs: number): void {
    this.#polledMs = nowMs;
  }

  hasten(): void {
    this.#polledMs = Number.NEGATIVE_INFINITY;
  }

  rest(workedMs: number, nowMs: number): void {
    this.#restUntilMs = nowMs + Math.min(restMsMax, workedMs * restFactor);
  }
}
