import { crc32 as zlibCrc32 } from 'node:zlib';
import { crc32c as nativeCrc32c } from '@node-rs/crc32';
import { expect, test } from 'vitest';
import { loopedBytesMax } from '../../base/crc-loop.ts';
import { crc32 } from '../../base/crc32.ts';
import { crc32c } from '../../base/crc32c.ts';

test('both checksums equal those of the libraries, for ranges of every length', () => {
  const bytes = Uint8Array.from({ length: loopedBytesMax + 20 }, (_, at) => at * at + (at >> 3));
  for (let end = 3; end <= bytes.length; end += 1) {
    const previous = Math.imul(end, 0x9e37_79b1) >>> 0;
    expect(crc32(bytes, previous, end)).toBe(zlibCrc32(bytes.subarray(0, end), previous));
    expect(crc32c(bytes, previous, 3, end)).toBe(nativeCrc32c(bytes.subarray(3, end), previous));
  }
});
