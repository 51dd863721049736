import * as fc from 'fast-check';
import { expect, test } from 'vitest';

test.each<[string, fc.Arbitrary<{ readonly length: number }>]>([
  ['bytes', fc.uint8Array({ maxLength: 200 })],
  ['arrays', fc.array(fc.boolean(), { maxLength: 200 })],
  ['strings', fc.string({ maxLength: 200 })],
  ['matches of a pattern', fc.stringMatching(/^a{0,200}$/)],
])('generated %s grow to their stated length', async (_, generator) => {
  const values = await fc.sample(generator, { numRuns: 200 });
  const lengths = values.map(({ length }) => length);

  expect(Math.max(...lengths)).toBeGreaterThan(180);
});
