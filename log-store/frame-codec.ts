import { ByteReader, BytesError, ByteWriter, fromUtf8, setU32, utf8 } from '../base/bytes.ts';
import { crc32c } from '../base/crc32c.ts';

/**
 * Everything on disk that is not an entry has this frame: `u32 CRC-32C of the rest, u8 kind, body`.
 * Decoders return null for anything that is not exactly what an encoder wrote.
 */
export const frameKind = {
  identity: 1,
  state: 2,
  termRun: 3,
  durableMark: 4,
  snapshot: 5,
  disk: 6,
  journal: 7,
  batch: 8,
  checkpoint: 9,
  segment: 10,
} as const;
type FrameKind = (typeof frameKind)[keyof typeof frameKind];

/** Returns all bytes of the writer, which end with the frame. */
export function frame(
  kind: FrameKind,
  write: (body: ByteWriter) => unknown,
  writer: ByteWriter = new ByteWriter(),
): Uint8Array {
  const start = writer.length;
  write(writer.u32(0).u8(kind));
  const bytes = writer.finish();
  setU32(bytes, start, crc32c(bytes, 0, start + 4));
  return bytes;
}

export function unframe<Value>(
  bytes: Uint8Array,
  kind: FrameKind,
  read: (body: ByteReader) => Value,
): Value | null {
  try {
    const reader = new ByteReader(bytes);
    if (reader.u32() !== crc32c(bytes.subarray(4)) || reader.u8() !== kind) return null;
    const value = read(reader);
    return reader.left === 0 ? value : null;
  } catch (thrown) {
    if (thrown instanceof BytesError) return null;
    throw thrown;
  }
}

export function writeText(body: ByteWriter, value: string): ByteWriter {
  const bytes = utf8(value);
  return body.u16(bytes.length).bytes(bytes);
}

export function readText(body: ByteReader): string {
  return fromUtf8(body.bytes(body.u16()));
}

/** A safe integer in 64 bits. */
export function writeInteger(body: ByteWriter, value: number): ByteWriter {
  return body.u32(value >>> 0).u32(Math.floor(value / 2 ** 32));
}

export function readInteger(body: ByteReader): number {
  const value = body.u32() + body.u32() * 2 ** 32;
  if (!Number.isSafeInteger(value)) throw new BytesError(`${value} is too large`);
  return value;
}
