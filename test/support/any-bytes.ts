import * as fc from 'fast-check';
import { concatBytes } from '../../base/bytes.ts';

/**
 * Input for a decoder: noise, or a valid encoding that has a flipped bit, a replaced byte or
 * another end. Noise alone hardly ever gets past a decoder's first field.
 */
export function anyBytes(
  valid: fc.Arbitrary<Uint8Array>,
  noiseBytesMax: number,
): fc.Arbitrary<Uint8Array> {
  const noise = fc.uint8Array({ maxLength: noiseBytesMax });
  const spot = fc
    .tuple(
      valid.filter(({ length }) => length > 0),
      fc.noBias(fc.nat()),
    )
    .map(([bytes, position]) => ({ bytes, at: position % bytes.length }));
  return fc.oneof(
    noise,
    fc
      .tuple(spot, fc.nat(7))
      .map(([{ bytes, at }, bit]) => bytes.with(at, (bytes[at] ?? 0) ^ (1 << bit))),
    fc.tuple(spot, fc.nat(255)).map(([{ bytes, at }, byte]) => bytes.with(at, byte)),
    fc.tuple(spot, noise).map(([{ bytes, at }, end]) => concatBytes([bytes.subarray(0, at), end])),
  );
}
