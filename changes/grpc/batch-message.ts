import type { ChangeBatch } from '../batcher.ts';

// The message Batch of binraft.proto. The library would first turn the events into a string, which
// takes as long as decoding them.

/** A field's number, and that its value follows its length. */
const tags = { events: (1 << 3) | 2, cursor: (2 << 3) | 2 } as const;
const lineFeed = 0x0a;
const comma = 0x2c;
const [arrayStart, arrayEnd] = [0x5b, 0x5d];

export function encodeBatch({ lines, cursor }: ChangeBatch): Buffer {
  const events = lines.subarray(0, -1);
  const cursorBytes = Buffer.from(cursor ?? '');
  const head = Uint8Array.from([...fieldHead(tags.events, events.length + 2), arrayStart]);
  const middle = Uint8Array.from([arrayEnd, ...fieldHead(tags.cursor, cursorBytes.length)]);
  const message = Buffer.concat([head, events, middle, cursorBytes]);
  for (let end = events.indexOf(lineFeed); end >= 0; end = events.indexOf(lineFeed, end + 1))
    message[head.length + end] = comma;
  return message;
}

/** A tag, and a length of seven bits per byte. */
function fieldHead(tag: number, length: number): readonly number[] {
  const bytes = [tag];
  let rest = length;
  for (; rest > 0x7f; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
  return [...bytes, rest];
}
