import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isServerUuid } from '../../../../mysql-bridge/formats/binlog/gtid.ts';
import {
  decodeServerUuid,
  encodeServerUuid,
} from '../../../../mysql-bridge/formats/binlog/server-uuid.ts';
import { toHex } from './hex.ts';

test('every UUID round-trips, and its bytes equal its hex digits', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 16, maxLength: 16 }), (bytes) => {
      const text = decodeServerUuid(bytes);

      expect(isServerUuid(text)).toBe(true);
      expect(text.replaceAll('-', '')).toBe(toHex(bytes));
      expect(encodeServerUuid(text)).toEqual(bytes);
    }),
  );
});

test('a decoded UUID is unaffected when its buffer is reused', () => {
  const buffer = Buffer.alloc(16, 1);
  const ones = decodeServerUuid(buffer);
  buffer.fill(2);

  const twos = decodeServerUuid(buffer);

  expect([ones, twos]).toEqual([
    '01010101-0101-0101-0101-010101010101',
    '02020202-0202-0202-0202-020202020202',
  ]);
  buffer.fill(1);
  expect(decodeServerUuid(buffer)).toBe(ones);
});
