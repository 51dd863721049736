import { crc32 as zlibCrc32 } from 'node:zlib';
import { crc32 as vectorCrc32 } from '@node-rs/crc32';

/** From this length on, the SIMD implementation makes up for its higher cost per call. */
const vectorBytesMin = 256;

/**
 * CRC-32 (IEEE 802.3) of `bytes`, continuing from `previous`. Deterministic, so pure folders may
 * use it.
 */
export function crc32(bytes: Uint8Array, previous = 0): number {
  return bytes.length < vectorBytesMin ? zlibCrc32(bytes, previous) : vectorCrc32(bytes, previous);
}
