/** The baseline period, which precedes the second around an event. */
export const steadyMs = 3000;
export const aroundMs = 500;

/**
 * Returns the percentage by which the write rate in the second around an event is below the
 * baseline. It is negative if the rate rose, and null if the baseline has no writes.
 */
export function dipPercentAround(ackTimesMs: readonly number[], eventMs: number): number | null {
  const [from, to] = [eventMs - aroundMs, eventMs + aroundMs];
  const before = countWithin(ackTimesMs, from - steadyMs, from);
  if (before === 0) return null;
  const perMsBefore = before / steadyMs;
  const perMsAround = countWithin(ackTimesMs, from, to) / (to - from);
  return 100 * (1 - perMsAround / perMsBefore);
}

function countWithin(timesMs: readonly number[], fromMs: number, toMs: number): number {
  return timesMs.filter((time) => time >= fromMs && time < toMs).length;
}
