import { expect, test } from 'vitest';
import { transferText } from '../../../cluster/status/transfer-text.ts';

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
