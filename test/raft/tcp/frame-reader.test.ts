import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { concatBytes } from '../../../base/bytes.ts';
import { FrameKind, FrameReader, frameOf } from '../../../raft/tcp/frame-reader.ts';

const frames = fc.array(
  fc.record({ kind: fc.integer({ min: 0, max: 255 }), content: fc.uint8Array({ maxLength: 40 }) }),
  { maxLength: 8 },
);

/** Splits the bytes into chunks, cycling through these lengths. */
function chunks(bytes: Uint8Array, lengths: readonly number[]): Uint8Array[] {
  const cut: Uint8Array[] = [];
  for (let offset = 0, turn = 0; offset < bytes.length; turn += 1) {
    const length = lengths[turn % lengths.length] ?? 1;
    cut.push(bytes.subarray(offset, offset + length));
    offset += length;
  }
  return cut;
}

test('frames come out as they went in, however a socket cuts them', async () => {
  await fc.assert(
    fc.property(
      frames,
      fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 1, maxLength: 5 }),
      (sent, lengths) => {
        const bytes = concatBytes(sent.map(({ kind, content }) => frameOf(kind, content)));
        const reader = new FrameReader(40);
        const received: { kind: number; content: Uint8Array }[] = [];
        for (const piece of chunks(bytes, lengths)) {
          const fault = reader.push(piece, (kind, content) => {
            received.push({ kind, content: Uint8Array.from(content) });
          });
          expect(fault).toBeNull();
        }
        expect(received).toEqual(sent);
      },
    ),
  );
});

test('a header with too large a length is refused before its content arrives (S1)', () => {
  const reader = new FrameReader(10);
  const taken: number[] = [];
  const whole = frameOf(FrameKind.ping, new Uint8Array(10));
  const tooLarge = frameOf(FrameKind.messages, new Uint8Array(11)).subarray(0, 5);

  const fault = reader.push(concatBytes([whole, tooLarge]), (kind) => taken.push(kind));

  expect(taken).toEqual([FrameKind.ping]);
  expect(fault).toBe('a frame of 11 bytes, but at most 10 are allowed');
});

test('a length above two gigabytes is read as unsigned', () => {
  const header = Uint8Array.of(0xff, 0xff, 0xff, 0xff, FrameKind.messages);

  expect(new FrameReader(2 ** 26).push(header, () => undefined)).toContain('4294967295 bytes');
});
