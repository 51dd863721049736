import { expect, test } from 'vitest';
import type { Clock } from '../../base/clock.ts';
import { scrubRecords } from '../../log-store/scrub.ts';
import { logIndex } from '../../raft/core/types.ts';

/** A clock on which each chunk takes `chunkMs`. `rests` records the pause after each. */
function measuredClock(chunkMs: number): {
  readonly clock: Clock;
  readonly rests: number[];
  work(): void;
} {
  let nowMs = 0;
  const rests: number[] = [];
  const clock: Clock = {
    monotonicMs: () => nowMs,
    wallMs: () => nowMs,
    delay: (ms) => {
      rests.push(ms);
      nowMs += ms;
      return Promise.resolve();
    },
    every: () => () => undefined,
  };
  return {
    clock,
    rests,
    work: () => {
      nowMs += chunkMs;
    },
  };
}

async function pausesOf(isWritten: boolean, chunkMs: number): Promise<readonly number[]> {
  const { clock, rests, work } = measuredClock(chunkMs);
  const last = logIndex(1000);
  await scrubRecords({
    clock,
    signal: new AbortController().signal,
    wasWritten: () => isWritten,
    first: logIndex(1),
    last,
    firstHeld: () => logIndex(1),
    lastHeld: () => last,
    checkChunk: (piece) => {
      work();
      return Promise.resolve(piece.last - piece.first + 1);
    },
  });
  return rests;
}

test('the background check takes a tenth of the time of a node that is idle', async () => {
  const rests = await pausesOf(false, 2);
  expect(new Set(rests)).toEqual(new Set([18]));
});

test('the background check takes a hundredth of the time while the log is written to', async () => {
  const rests = await pausesOf(true, 2);
  expect(rests.length).toBeGreaterThan(1);
  expect(new Set(rests)).toEqual(new Set([198]));
});

test('the background check continues within five seconds, however long a chunk took', async () => {
  const rests = await pausesOf(true, 1000);
  expect(new Set(rests)).toEqual(new Set([5000]));
});
