import type { ChangeBatch } from '../batcher.ts';

// The message Batch of binraft.proto. The library would first turn each event into a string, which
// takes as long as decoding it.

/** A field's number, and that its value follows its length. */
const tags = { event: (1 << 3) | 2, cursor: (2 << 3) | 2 } as const;
/** A tag, and a length of seven bits per byte. */
const fieldHeadBytesMax = 6;
const lineFeed = 0x0a;

export function encodeBatch({ lines, cursor }: ChangeBatch): Buffer {
  const ends: number[] = [];
  for (let end = lines.indexOf(lineFeed); end >= 0; end = lines.indexOf(lineFeed, end + 1))
    ends.push(end);
  const cursorBytes = Buffer.from(cursor ?? '');
  const message = Buffer.allocUnsafe(
    lines.length + cursorBytes.length + fieldHeadBytesMax * (ends.length + 1),
  );
  let at = 0;
  const writeField = (tag: number, source: Buffer, start: number, end: number): void => {
    message[at++] = tag;
    let length = end - start;
    for (; length > 0x7f; length >>>= 7) message[at++] = (length & 0x7f) | 0x80;
    message[at++] = length;
    at += source.copy(message, at, start, end);
  };
  for (const [index, end] of ends.entries())
    writeField(tags.event, lines, (ends[index - 1] ?? -1) + 1, end);
  writeField(tags.cursor, cursorBytes, 0, cursorBytes.length);
  return message.subarray(0, at);
}
