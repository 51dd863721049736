import type { Clock } from '../base/clock.ts';
import { codeOf } from '../base/errors.ts';
import { type LogIndex, logIndex } from '../raft/core/types.ts';
import type { LogRepairer } from './log-repairer.ts';

// The background check of the log, which finds damage while other members can still repair it.

/** A chunk is small enough not to delay the event loop noticeably. */
const chunkBytesMax = 256 * 1024;
const chunkRecordsMax = 256;
/** The pause after a chunk, as a multiple of its duration: a tenth of a core on an idle node. */
const idlePauseFactor = 9;
/** A hundredth of a core while the log is written to, because commits need the event loop. */
const busyPauseFactor = 99;
const pauseMsMin = 1;
const pauseMsMax = 5000;
/** The pause after a pass keeps the average rate below this, which is about 1 GiB in six hours. */
const averageBytesPerMs = 50;
const passPauseMsMin = 30_000;
const passPauseMsMax = 24 * 3_600_000;

export interface Pace {
  readonly clock: Clock;
  /** Whether the log was written to since this was last asked. */
  readonly wasWritten: () => boolean;
  /** Stops the work at the next pause, which rejects with the signal's reason. */
  readonly signal: AbortSignal;
}

export interface ScrubRecordsOptions extends Pace {
  readonly first: LogIndex;
  readonly last: LogIndex;
  /** The oldest entry now: a compaction may have come past `first`. */
  readonly firstHeld: () => LogIndex;
  /** The newest entry now: a truncation may have come below `last`. */
  readonly lastHeld: () => LogIndex;
  /** Checks a chunk, and returns the number of records read: at least two, if it has as many. */
  readonly checkChunk: (chunk: {
    readonly first: LogIndex;
    readonly last: LogIndex;
    readonly bytesMax: number;
  }) => Promise<number>;
  /** Without it, any damage ends the check. */
  readonly repairer?: LogRepairer | undefined;
}

/**
 * Checks a range of records, so that damage is found before an entry is needed.
 * Chunks overlap by one record, so the checksum chain is also checked between them.
 */
export async function scrubRecords(options: ScrubRecordsOptions): Promise<void> {
  for (let { first } = options; ;) {
    const end = Math.min(options.last, options.lastHeld());
    first = logIndex(Math.max(first, options.firstHeld()));
    if (first >= end) return;
    const last = logIndex(Math.min(end, first + chunkRecordsMax - 1));
    const chunk = { first, last, bytesMax: chunkBytesMax };
    const count = await withPause(options, async () => {
      try {
        return await options.checkChunk(chunk);
      } catch (thrown) {
        // Compacted away while the read waited its turn.
        if (codeOf(thrown) === 'LOG_STORE_COMPACTED') return 0;
        if (!options.repairer?.isRepairable(thrown)) throw thrown;
        // The next chunk begins after the damage, whether or not it could be repaired.
        return (await options.repairer.repair(thrown.index)) - first + 2;
      }
    });
    first = logIndex(first + Math.max(1, count - 1));
  }
}

/** Repeats `pass`, which returns the size of the log. Rejects if it does, or `signal` aborts. */
export async function keepScrubbing(
  { clock, signal }: Pace,
  repairer: Pick<LogRepairer, 'hasDamage'>,
  pass: () => Promise<number>,
): Promise<never> {
  for (let pauseMs = 0; ;) {
    await clock.delay(Math.min(Math.max(pauseMs, passPauseMsMin), passPauseMsMax), { signal });
    const bytes = await pass();
    pauseMs = repairer.hasDamage ? 0 : bytes / averageBytesPerMs;
  }
}

async function withPause(pace: Pace, work: () => Promise<number>): Promise<number> {
  const startedMs = pace.clock.monotonicMs();
  const result = await work();
  const pauseFactor = pace.wasWritten() ? busyPauseFactor : idlePauseFactor;
  const pauseMs = (pace.clock.monotonicMs() - startedMs) * pauseFactor;
  await pace.clock.delay(Math.min(Math.max(pauseMs, pauseMsMin), pauseMsMax), {
    signal: pace.signal,
  });
  return result;
}
