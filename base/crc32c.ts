import { crc32c as nativeCrc32c } from '@node-rs/crc32';
import { crcLoop, crcTable, loopedBytesMax } from './crc-loop.ts';

const table = crcTable(0x82f6_3b78);

/**
 * CRC-32C of the bytes from `start` up to `end`, continuing from `previous`. Unlike CRC-32 it has a
 * Hamming distance of 4 up to 256 MiB, which is why storage formats use it.
 */
export function crc32c(
  bytes: Uint8Array,
  previous = 0,
  start = 0,
  end: number = bytes.length,
): number {
  return end - start <= loopedBytesMax
    ? crcLoop(table, bytes, { start, end, previous })
    : nativeCrc32c(bytes.subarray(start, end), previous);
}
