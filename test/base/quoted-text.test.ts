import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { closingQuoteAt } from '../../base/quoted-text.ts';

const [quote, backslash, letter] = [0x27, 0x5c, 0x61];

test('finds the end that a walk from byte to byte finds', async () => {
  const codes = fc.array(fc.constantFrom(quote, backslash, backslash, letter));
  await fc.assert(
    fc.property(codes, codes, fc.boolean(), (before, text, hasEscapes) => {
      const bytes = Uint8Array.from([...before, ...text]);
      let at = before.length;
      while (at < bytes.length && bytes[at] !== quote)
        at += hasEscapes && bytes[at] === backslash ? 2 : 1;
      expect(closingQuoteAt(bytes, before.length, { quote, hasEscapes })).toBe(at);
    }),
    { numRuns: 2000 },
  );
});
