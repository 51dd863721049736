import * as fc from 'fast-check';

/**
 * A fraction from 0 to 1, spread evenly, with both ends. `fc.double({ min: 0, max: 1 })` gives each
 * representable number the same chance, so fewer than 1% of its values lie between 0.01 and 0.99.
 */
export const anyShare: fc.Arbitrary<number> = fc.oneof(
  { weight: 1, arbitrary: fc.constantFrom(0, 1) },
  { weight: 4, arbitrary: fc.nat(1_000_000).map((millionths) => millionths / 1_000_000) },
);
