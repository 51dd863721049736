import { expect, test } from 'vitest';
import { entriesToApply } from '../../../../node/cluster/status/server-progress.ts';
import { transferShare, transferText } from '../../../../node/cluster/status/transfer-text.ts';

const mebibyte = 1024 * 1024;

test.each([
  [300, 2700, '0 MiB of 90 MiB from n1'],
  [10 * mebibyte, 5 * mebibyte, '10 MiB of 90 MiB from n1, 5 MiB/s, 16 s left'],
])(
  'the remaining time is shown once the rate is known: %i bytes',
  (bytes, bytesPerSecond, text) => {
    const progress = { index: 1, donor: 'n1', totalBytes: 90 * mebibyte, bytes, bytesPerSecond };

    expect(transferText(progress)).toBe(text);
  },
);

test.for([
  { stage: 'copying', mebibytes: 50, share: 0.4, left: '15 s left' },
  { stage: 'copying', mebibytes: 100, share: 0.8, left: ', 5 s left' },
  { stage: 'copying', mebibytes: 100, bytesPerSecondMax: mebibyte, share: 0.8, left: '25 s left' },
  { stage: 'verifying', mebibytes: 50, share: 0.9, left: '10 s left' },
] as const)('the progress of a clone includes its verification: %o', (given) => {
  const sizes = { bytes: given.mebibytes * mebibyte, totalBytes: 100 * mebibyte };
  const progress = { ...given, ...sizes, index: 1, donor: 'n1', bytesPerSecond: 5 * mebibyte };

  expect(transferText(progress)).toContain(given.left);
  expect(transferShare(progress)).toBe(given.share);
});

test('a node that clones is behind by the entries after the clone, and never by none', () => {
  const log = { firstIndex: 2 ** 31 + 1, commitIndex: 2 ** 31 + 90 };

  expect(entriesToApply(log, 0)).toBe(90);
  expect(entriesToApply(log, 0, log.commitIndex - 7)).toBe(7);
  expect(entriesToApply(log, 0, log.commitIndex)).toBe(1);
  expect(entriesToApply(log, log.commitIndex)).toBe(0);
});
