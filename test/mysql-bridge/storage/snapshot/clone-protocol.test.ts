import { expect, test } from 'vitest';
import { cloneSilenceMs } from '../../../../mysql-bridge/storage/snapshot/clone-protocol.ts';

test.each([
  [0, 60],
  [5, 100],
  [10, 150],
  [3600, 180],
])('a clone whose last message came after %i s outwaits a silence of %i s', (worked, silence) => {
  expect(cloneSilenceMs(1000 * worked, 5000)).toBe(1000 * silence);
});
