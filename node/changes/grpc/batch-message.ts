import type { ChangeBatch } from '../batcher.ts';

// The message Batch of binraft.proto. The library would first turn the events into a string, which
// takes as long as decoding them.

/** The protobuf tags: each field's number, with the wire type for length-delimited values. */
const tags = { events: (1 << 3) | 2, cursor: (2 << 3) | 2, warnings: (3 << 3) | 2 } as const;
const lineFeed = 0x0a;
const comma = 0x2c;
const [arrayStart, arrayEnd] = [0x5b, 0x5d];

export function encodeBatch({ lines, cursor, warnings = [] }: ChangeBatch): Buffer {
  const events = lines.subarray(0, -1);
  const head = Uint8Array.from([...fieldHead(tags.events, events.length + 2), arrayStart]);
  const message = Buffer.concat([
    head,
    events,
    Uint8Array.of(arrayEnd),
    textField(tags.cursor, cursor ?? ''),
    ...warnings.map((warning) => textField(tags.warnings, warning)),
  ]);
  for (let end = events.indexOf(lineFeed); end >= 0; end = events.indexOf(lineFeed, end + 1))
    message[head.length + end] = comma;
  return message;
}

function textField(tag: number, text: string): Buffer {
  const bytes = Buffer.from(text);
  return Buffer.concat([Uint8Array.from(fieldHead(tag, bytes.length)), bytes]);
}

/** Encodes a tag, and a length as a varint. */
function fieldHead(tag: number, length: number): readonly number[] {
  const bytes = [tag];
  let rest = length;
  for (; rest > 0x7f; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
  return [...bytes, rest];
}
