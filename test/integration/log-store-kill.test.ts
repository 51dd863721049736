import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { SeededRandom } from '../../base/random.ts';
import { temporaryDirectory } from '../log-store/support.ts';
import { checkLog, emptyLog, runUntilCrash } from './log-store-crashes.ts';

// Nothing that was reported durable is missing after `kill -9` (HAZARDS N3, R1, I7, I8). Each
// writer goes on with the log of the one before it.

/** Each costs the start of a process; LOG_STORE_KILLS=200 is the long form. */
const kills = Number(process.env['LOG_STORE_KILLS'] ?? 60);
const seed = Number(process.env['LOG_STORE_SEED'] ?? 1);

test(`a log killed ${kills} times holds all that was reported durable (seed ${seed})`, async () => {
  await using directory = await temporaryDirectory();
  const random = new SeededRandom(seed);
  let expected = emptyLog;
  let reportedTotal = 0;

  for (let round = 0; round < kills; round += 1) {
    const run = await runUntilCrash(directory.path, {
      seed: random.below(1, 1e9),
      crashAfter: random.below(0, 40),
      // Kill the writer between two reports, rather than exactly at one.
      crash: () => delay(random.below(0, 3)),
    });
    expect(run.ending).toBe('SIGKILL');
    reportedTotal += run.durableCount;
    expected = await checkLog(directory.path, expected, run);
  }

  // A test in which nothing was written before the kill would show nothing.
  expect(reportedTotal).toBeGreaterThan(kills * 5);
});
