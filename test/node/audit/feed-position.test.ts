import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { changeInTurn } from '../../../base/durable-files.ts';
import { FeedPosition, positionLagMs } from '../../../node/audit/feed-position.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test('a crash leaves a position whose records have had time to be written', async () => {
  using directory = temporaryDirectory();
  const [path, clock] = [join(directory.path, 'position'), new FakeClock()];
  const leftAfter = async (ms: number): Promise<number | undefined> => {
    clock.advance(ms);
    await changeInTurn(path, () => Promise.resolve());
    return new FeedPosition(path, clock).left;
  };
  const position = new FeedPosition(path, clock);
  expect(position.left).toBeUndefined();
  for (const index of [5, 6, 9]) position.advance(index);
  expect(await leftAfter(positionLagMs - 1)).toBe(5);
  expect(await leftAfter(1)).toBe(6);
  expect(await leftAfter(positionLagMs)).toBe(9);
  await position.close({ keepsFile: true });
  expect(await leftAfter(0)).toBe(9);
  await position.close({ keepsFile: false });
  expect(await leftAfter(0)).toBeUndefined();
  writeFileSync(path, '\0\0');
  expect(await leftAfter(0)).toBe(0);
});
