import type { Clock } from '../../../base/clock.ts';
import { readMsMax, type SampledRead } from '../../formats/protocol/sampled-read.ts';
import type { RoundCost } from './core/pace.ts';
import type { Repeat } from './core/warmth.ts';
import type { WarmingSession } from './warming-session.ts';

export interface RoundOptions {
  readonly sessions: readonly WarmingSession[];
  /** How many prepared statements each session may hold. */
  readonly statementsMax: number;
  /** Asked before each read. */
  readonly mayGoOn: () => boolean;
  /** Never rejects. */
  readonly killQuery: (connectionId: number) => Promise<void>;
  readonly clock: Clock;
}

export interface RoundResult extends RoundCost {
  readonly repeats: readonly Repeat[];
  /** The shapes of the reads after which a session was lost. */
  readonly cutShapes: readonly number[];
}

/** MySQL's own time limit covers neither preparing nor all that a stored function does. */
const overdueMs = 1.2 * readMsMax;
const watchMs = 50;

/** Repeats reads until they are used up or `mayGoOn` objects. Never rejects. */
export async function runRound(
  reads: readonly SampledRead[],
  { sessions, statementsMax, mayGoOn, killQuery, clock }: RoundOptions,
): Promise<RoundResult> {
  const repeats: Repeat[] = [];
  const cutShapes: number[] = [];
  const dueMs = new Map<WarmingSession, number>();
  let begun = 0;
  const work = async (session: WarmingSession): Promise<number> => {
    const beforeMs = await session.processorMs();
    let latest: SampledRead | undefined;
    try {
      for (let read = reads[begun]; read !== undefined && mayGoOn(); read = reads[begun]) {
        begun += 1;
        latest = read;
        dueMs.set(session, clock.monotonicMs() + overdueMs);
        const misses = await session
          .repeat(read, statementsMax)
          .finally(() => dueMs.delete(session));
        repeats.push({ misses, tookMs: read.tookMs });
      }
      await session.reset();
    } catch {
      if (latest !== undefined) cutShapes.push(latest.shape);
    }
    return Math.max(0, (await session.processorMs()) - beforeMs);
  };
  const begunMs = clock.monotonicMs();
  const stopWatch = clock.every(watchMs, () => {
    for (const [session, atMs] of dueMs) {
      if (clock.monotonicMs() < atMs) continue;
      dueMs.set(session, clock.monotonicMs() + overdueMs);
      void killQuery(session.ids.connectionId);
    }
  });
  const used = await Promise.all(sessions.slice(0, reads.length).map(work)).finally(stopWatch);
  const processorMs = used.reduce((sum, ms) => sum + ms, 0);
  return {
    reads: begun,
    processorMs,
    elapsedMs: clock.monotonicMs() - begunMs,
    repeats,
    cutShapes,
  };
}
