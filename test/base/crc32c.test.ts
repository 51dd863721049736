import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { utf8 } from '../../base/bytes.ts';
import { crc32c } from '../../base/crc32c.ts';

// RFC 3720, appendix B.4.
test.each([
  ['32 zeros', new Uint8Array(32), 0x8a9136aa],
  ['32 ones', new Uint8Array(32).fill(0xff), 0x62a8ab43],
  ['32 incrementing', Uint8Array.from({ length: 32 }, (_, index) => index), 0x46dd794e],
  ['32 decrementing', Uint8Array.from({ length: 32 }, (_, index) => 31 - index), 0x113fdb5c],
  ['the check value', utf8('123456789'), 0xe3069283],
  ['nothing', new Uint8Array(0), 0],
])('agrees with the published value for %s', (_name, bytes, expected) => {
  expect(crc32c(bytes)).toBe(expected);
});

test('equals the bit-by-bit definition for any bytes', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), (bytes) => {
      expect(crc32c(bytes)).toBe(bitByBit(bytes));
    }),
  );
});

test('equals the definition for long views at any alignment', () => {
  const bytes = Uint8Array.from({ length: 70_000 }, (_, index) => (index * index) % 251);
  for (let from = 0; from < 9; from += 1) {
    const view = bytes.subarray(from, bytes.length - from * 8191);
    expect(crc32c(view)).toBe(bitByBit(view));
  }
});

test('can be continued from any split point', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), fc.nat(100), (bytes, cut) => {
      expect(crc32c(bytes.subarray(cut), crc32c(bytes.subarray(0, cut)))).toBe(crc32c(bytes));
    }),
  );
});

function bitByBit(bytes: Uint8Array): number {
  let remainder = 0xffffffff;
  for (const byte of bytes) {
    remainder ^= byte;
    for (let bit = 0; bit < 8; bit += 1) {
      remainder = remainder & 1 ? (remainder >>> 1) ^ 0x82f63b78 : remainder >>> 1;
    }
  }
  return ~remainder >>> 0;
}
