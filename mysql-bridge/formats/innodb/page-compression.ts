import { inflateSync } from 'node:zlib';

// InnoDB's page compression (`COMPRESSION = 'zlib'` or `'lz4'`). The checksum of such a page covers
// its content before compression.

const header = { type: 24, algorithm: 27, originalType: 28, packedBytes: 32, end: 38 } as const;
const algorithms = { zlib: 1, lz4: 2 } as const;

/** Returns the page as it was before compression, or null if it cannot be decompressed. */
export function decompressPage(page: Buffer): Buffer | null {
  const packed = page.subarray(header.end, header.end + page.readUInt16BE(header.packedBytes));
  const bodyBytes = page.length - header.end;
  const body = decompress(page.readUInt8(header.algorithm), packed, bodyBytes);
  if (body?.length !== bodyBytes) return null;
  const plain = Buffer.concat([page.subarray(0, header.end), body]);
  plain.writeUInt16BE(page.readUInt16BE(header.originalType), header.type);
  return plain;
}

function decompress(algorithm: number, packed: Buffer, bytesMax: number): Buffer | null {
  try {
    if (algorithm === algorithms.zlib) return inflateSync(packed, { maxOutputLength: bytesMax });
    return algorithm === algorithms.lz4 ? decodeLz4Block(packed, bytesMax) : null;
  } catch {
    return null;
  }
}

/** A block alternates literal bytes with repetitions of earlier output. Throws if it is invalid. */
function decodeLz4Block(packed: Buffer, bytesMax: number): Buffer {
  const output = Buffer.alloc(bytesMax);
  let read = 0;
  let written = 0;
  const readLength = (nibble: number): number => {
    let length = nibble;
    for (let hasMore = nibble === 15; hasMore; read += 1) {
      length += packed.readUInt8(read);
      hasMore = packed[read] === 255;
    }
    return length;
  };
  for (;;) {
    const token = packed.readUInt8(read);
    read += 1;
    const literals = readLength(token >>> 4);
    written += packed.copy(output, written, read, read + literals);
    read += literals;
    if (read === packed.length) return output.subarray(0, written);
    const distance = packed.readUInt16LE(read);
    read += 2;
    const end = written + readLength(token & 15) + 4;
    if (end > bytesMax || distance > written) throw new RangeError('invalid LZ4 match');
    for (; written < end; written += 1) output[written] = output[written - distance] ?? 0;
  }
}
