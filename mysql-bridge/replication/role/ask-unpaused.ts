import type { Clock } from '../../../base/clock.ts';

/** If a probe overruns its timeout by this much, the whole process was paused. */
const pauseMs = 1000;

/**
 * Runs a probe, and repeats it once if it failed while this process was paused. After a pause, the
 * timer fires before the waiting response is read (N5, H29).
 */
export async function askUnpaused<Answer>(options: {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly ask: (timeoutMs: number) => Promise<Answer>;
  readonly isGood: (answer: Answer) => boolean;
}): Promise<Answer> {
  const { clock, timeoutMs, ask, isGood } = options;
  const begunMs = clock.monotonicMs();
  const answer = await ask(timeoutMs);
  if (isGood(answer)) return answer;
  const tookMs = clock.monotonicMs() - begunMs;
  return tookMs > timeoutMs + pauseMs ? await ask(timeoutMs) : answer;
}
