import type { Clock } from '../../base/clock.ts';
import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import { bytesBetween, type Engine, reclaim } from '../engine.ts';
import { entryKey, type KeyRange, termRunKey } from '../keys.ts';

/** Keys removed in one write. */
const chunkKeysMax = 1024;
/** After deleting this many bytes, the sweeper asks LevelDB to reclaim their space. */
const reclaimBytes = 32 * 1024 * 1024;
/** The pause after a chunk, as a multiple of the chunk's duration. Commits have priority. */
const pauseFactor = 2;
const pauseMsMin = 1;
const pauseMsMax = 1000;

export interface SweeperOptions {
  readonly engine: Engine;
  readonly clock: Clock;
  /** Stops the work at the next pause. */
  readonly signal: AbortSignal;
  readonly onFailure: (cause: unknown) => void;
}

/**
 * Deletes compacted entries from LevelDB in the background, in small chunks without syncs. Readers
 * ignore everything before the first index of the log, so after a crash the next open only has to
 * start the deletion again.
 */
export class Sweeper {
  readonly #options: SweeperOptions;
  #sweptTo: LogIndex = logIndex(0);
  #goal: LogIndex = logIndex(0);
  #running: Promise<void> | null = null;

  constructor(options: SweeperOptions) {
    this.#options = options;
  }

  /** Deletes the entries before `firstIndex`, which must already be the log's durable start. */
  sweepTo(firstIndex: LogIndex): void {
    this.#goal = firstIndex;
    this.#running ??= this.#run();
  }

  /** Settles when nothing is under way. */
  async idle(): Promise<void> {
    await this.#running;
  }

  async #run(): Promise<void> {
    const { signal, onFailure } = this.#options;
    try {
      while (this.#sweptTo < this.#goal && !signal.aborted) {
        const goal = this.#goal;
        await this.#sweep({ gte: termRunKey(logIndex(0)), lt: termRunKey(goal) });
        await this.#sweep({ gte: entryKey(this.#sweptTo), lt: entryKey(goal) });
        this.#sweptTo = goal;
      }
    } catch (thrown) {
      if (!signal.aborted) onFailure(thrown);
    } finally {
      this.#running = null;
    }
  }

  async #sweep(range: KeyRange): Promise<void> {
    const { engine } = this.#options;
    let from = range.gte;
    let unreclaimed = { gte: from, bytes: 0 };
    for (;;) {
      const startedMs = this.#options.clock.monotonicMs();
      const keys = await engine
        .keys({ gte: from, lt: range.lt, limit: chunkKeysMax, fillCache: false })
        .all();
      const last = keys.at(-1);
      if (last === undefined) break;
      const bytes = unreclaimed.bytes + (await bytesBetween(engine, from, last));
      await engine.batch(keys.map((key) => ({ type: 'del', key })));
      // Continue after the deleted keys, because LevelDB would step over each tombstone.
      from = last;
      unreclaimed = { ...unreclaimed, bytes };
      if (bytes >= reclaimBytes) {
        await reclaim(engine, unreclaimed.gte, last);
        unreclaimed = { gte: last, bytes: 0 };
      }
      await this.#pause(startedMs);
    }
    if (unreclaimed.bytes > 0) await reclaim(engine, unreclaimed.gte, range.lt);
  }

  async #pause(startedMs: number): Promise<void> {
    const { clock, signal } = this.#options;
    const pauseMs = (clock.monotonicMs() - startedMs) * pauseFactor;
    await clock.delay(Math.min(Math.max(pauseMs, pauseMsMin), pauseMsMax), { signal });
  }
}
