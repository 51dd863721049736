/** Up to this length, a loop costs less than a view and a native call on cold caches. */
export const loopedBytesMax = 1024;

/** The lookup table of a CRC with this reflected polynomial. */
export function crcTable(polynomial: number): Int32Array {
  return Int32Array.from({ length: 256 }, (_, byte) => {
    let value = byte;
    for (let bit = 0; bit < 8; bit += 1) value = (value >>> 1) ^ (value & 1 ? polynomial : 0);
    return value;
  });
}

/** The CRC of the bytes from `start` up to `end`. */
export function crcLoop(
  table: Int32Array,
  bytes: Uint8Array,
  { start, end, previous }: CrcRange,
): number {
  let value = ~previous;
  for (let at = start; at < end; at += 1)
    value = (table[(value ^ (bytes[at] ?? 0)) & 0xff] ?? 0) ^ (value >>> 8);
  return ~value >>> 0;
}

interface CrcRange {
  readonly start: number;
  readonly end: number;
  /** The CRC of the bytes that come before. */
  readonly previous: number;
}
