import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import { stateFile } from '../../../base/state-file.ts';
import { BackgroundCheck } from '../../../mysql-bridge/compare/background-check.ts';
import type { CheckReport } from '../../../mysql-bridge/compare/check-report.ts';
import { RebuildNote } from '../../../mysql-bridge/repair/rebuild-note.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

async function pass(clock: FakeClock, minutes: number): Promise<void> {
  for (let step = 0; step < minutes * 6; step += 1) {
    clock.advance(10_000);
    // Whoever waited gets its turn.
    for (let turn = 0; turn < 10; turn += 1) await Promise.resolve();
  }
}

test('only the primary compares by itself, an hour after the last time, whatever came of it', async () => {
  const clock = new FakeClock();
  let isPrimary = false;
  let count = 0;
  const background = new BackgroundCheck({
    clock,
    logger: silentLogger,
    pauseMs: 60 * 60_000,
    isPrimary: () => isPrimary,
    check: () => {
      count += 1;
      const report: Partial<CheckReport> = { outcome: 'equal' };
      return count === 1
        ? Promise.reject(new Error('once'))
        : Promise.resolve(report as CheckReport);
    },
  });
  const ended = background.run();
  await pass(clock, 90);
  expect(count).toBe(0);
  isPrimary = true;
  await pass(clock, 1);
  expect(count).toBe(1);
  await pass(clock, 58);
  expect(count).toBe(1);
  await pass(clock, 3);
  expect(count).toBe(2);
  background.stop();
  await ended;
});

test('what a server was rebuilt for is remembered for a month, by whoever runs next', async () => {
  using folder = temporaryFolder();
  const path = join(folder.path, 'note.json');
  const day = 24 * 60 * 60_000;
  await new RebuildNote(stateFile(path)).add(['shop.orders', 'shop.items'], day);
  const note = new RebuildNote(stateFile(path));
  expect(await note.earlierOf(['a', 'shop.items'], 2 * day)).toBe('shop.items');
  expect(await note.earlierOf(['a'], 2 * day)).toBeNull();
  expect(await note.earlierOf(['shop.items'], 32 * day)).toBeNull();
  writeFileSync(path, 'no JSON');
  await expect(note.earlierOf(['a'], 0)).rejects.toMatchObject({ kind: 'never' });
});
