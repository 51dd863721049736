import { concatBytes } from '../../base/bytes.ts';

/**
 * The frames of a Raft connection.
 *
 * ```text
 * 0  u32  length of the content, big-endian
 * 4  u8   kind
 * 5       content
 * ```
 */
export const FrameKind = {
  /** From the caller: its identity. Afterwards it sends `messages`. */
  hello: 1,
  /** To the caller: accepted, or refused and why. */
  answer: 2,
  /** From the caller: messages of Raft. */
  messages: 3,
  /** In either direction: a keepalive without content. */
  ping: 4,
  /** Either way: why the connection is about to be closed, as text. */
  ending: 5,
} as const;

export const frameHeaderBytes = 5;

/** Builds a frame in one buffer, so that it takes one system call. */
export function frameOf(kind: number, content: Uint8Array): Uint8Array {
  const frame = Buffer.allocUnsafe(frameHeaderBytes + content.length);
  writeHeader(frame, kind, content.length);
  frame.set(content, frameHeaderBytes);
  return frame;
}

/** Builds only the header, for content that is written separately. */
export function frameHeader(kind: number, contentBytes: number): Uint8Array {
  const header = Buffer.allocUnsafe(frameHeaderBytes);
  writeHeader(header, kind, contentBytes);
  return header;
}

function writeHeader(frame: Buffer, kind: number, contentBytes: number): void {
  frame.writeUInt32BE(contentBytes);
  frame[4] = kind;
}

/**
 * Splits a byte stream into frames. Memory grows with the received bytes, and not with the length
 * that a header claims. A frame's content is a view of the received bytes.
 */
export class FrameReader {
  /** A frame whose header claims more is a fault. */
  contentBytesMax: number;
  #parts: Uint8Array[] = [];
  #bytes = 0;
  /** The number of bytes that complete the next header or frame. */
  #wanted: number = frameHeaderBytes;

  constructor(contentBytesMax: number) {
    this.contentBytesMax = contentBytesMax;
  }

  /** Calls back for each complete frame. Returns an error text if the stream is malformed. */
  push(chunk: Uint8Array, onFrame: (kind: number, content: Uint8Array) => void): string | null {
    this.#parts.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes < this.#wanted) return null;
    const bytes = this.#parts.length === 1 ? chunk : concatBytes(this.#parts);
    let offset = 0;
    this.#wanted = frameHeaderBytes;
    while (bytes.length - offset >= frameHeaderBytes) {
      const length = lengthAt(bytes, offset);
      if (length > this.contentBytesMax) {
        return `a frame of ${length} bytes, but at most ${this.contentBytesMax} are allowed`;
      }
      const begin = offset + frameHeaderBytes;
      const end = begin + length;
      if (end > bytes.length) {
        this.#wanted = end - offset;
        break;
      }
      onFrame(bytes[offset + 4] ?? 0, bytes.subarray(begin, end));
      offset = end;
    }
    this.#parts = offset === bytes.length ? [] : [bytes.subarray(offset)];
    this.#bytes = bytes.length - offset;
    return null;
  }
}

function lengthAt(bytes: Uint8Array, offset: number): number {
  let length = 0;
  for (let at = offset; at < offset + 4; at += 1) length = length * 256 + (bytes[at] ?? 0);
  return length;
}
