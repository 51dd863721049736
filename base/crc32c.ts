/**
 * CRC-32C of bytes, continuing from an earlier value. Unlike CRC-32 it has a Hamming distance of 4
 * up to 256 MiB, which is why storage formats use it. Node does not provide it, and this package
 * uses the processor's instruction.
 */
export { crc32c } from '@node-rs/crc32';
