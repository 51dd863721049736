import { crc32 as nativeCrc32 } from '@node-rs/crc32';
import { crcLoop, crcTable, loopedBytesMax } from './crc-loop.ts';

const table = crcTable(0xedb8_8320);

/**
 * CRC-32 (IEEE 802.3) of the bytes before `end`, continuing from `previous`. Deterministic, so pure
 * folders may use it.
 */
export function crc32(bytes: Uint8Array, previous = 0, end: number = bytes.length): number {
  return end <= loopedBytesMax
    ? crcLoop(table, bytes, { start: 0, end, previous })
    : nativeCrc32(bytes.subarray(0, end), previous);
}
