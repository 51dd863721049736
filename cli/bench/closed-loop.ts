import type { Clock } from '../../base/clock.ts';
import type { Distribution } from '../../base/distribution.ts';
import { LatencyRecorder } from '../../base/latency-recorder.ts';
import { unlessAborted } from '../../base/unless-aborted.ts';

export interface LoopResult {
  readonly count: number;
  readonly perSecond: number;
  readonly latenciesMs: Distribution;
}

export interface LoopOptions {
  readonly seconds: number;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/**
 * Each client sends a request, waits for its answer, and sends the next one. The first failure
 * stops all clients.
 */
export async function runClosedLoop(
  clients: readonly (() => Promise<unknown>)[],
  { seconds, clock, signal }: LoopOptions,
): Promise<LoopResult> {
  const recorder = new LatencyRecorder();
  const beganMs = clock.monotonicMs();
  let untilMs = beganMs + seconds * 1000;
  const repeat = async (request: () => Promise<unknown>): Promise<void> => {
    do {
      const sentMs = clock.monotonicMs();
      await request();
      recorder.add(clock.monotonicMs() - sentMs);
    } while (clock.monotonicMs() < untilMs);
  };
  try {
    await unlessAborted(signal, Promise.all(clients.map(repeat)));
  } finally {
    untilMs = beganMs;
  }
  // The last requests end after the deadline. They count, and so does their time.
  const perSecond = (recorder.count * 1000) / (clock.monotonicMs() - beganMs);
  return { count: recorder.count, perSecond, latenciesMs: recorder.distribution };
}
