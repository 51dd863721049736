import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { joinSmallParts } from '../../base/join-small-parts.ts';

test('the bytes stay in order, large parts are not copied, and no two small ones stay apart', async () => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(0, 5, 300, 70_000), { maxLength: 12 }), (lengths) => {
      const parts = lengths.map((length, at) => new Uint8Array(length).fill(at));
      const large = parts.filter(({ length }) => length === 70_000);

      const joined = joinSmallParts(parts);

      expect(Buffer.concat(joined).equals(Buffer.concat(parts))).toBe(true);
      expect(large.every((part) => joined.includes(part))).toBe(true);
      expect(joined.length).toBeLessThanOrEqual(2 * large.length + 1);
    }),
  );
});
