import { crc32 as zlibCrc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { crc32 } from '../../base/crc32.ts';

test("the checksum is zlib's, for short and long views and any previous value", async () => {
  const anyBytes = fc.uint8Array({ maxLength: 2000, size: 'max' });
  await fc.assert(
    fc.property(anyBytes, fc.nat(9), fc.nat(0xffff_ffff), (bytes, from, previous) => {
      const view = bytes.subarray(from);
      expect(crc32(view, previous)).toBe(view.length === 0 ? previous : zlibCrc32(view, previous));
    }),
  );
});
