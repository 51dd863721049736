import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { concatBytes } from '../../../../base/bytes.ts';
import { LinkReader, LinkWriter } from '../../../../proxy/core/wire/link-frames.ts';
import { greeting } from '../wire.ts';

const pieceSizes = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 });

/** Each byte that the reader passes on, with the index of the mark that came before it. */
function read(wire: Uint8Array, sizes: readonly number[]): (readonly [number, number])[] {
  const reader = new LinkReader();
  const seen: (readonly [number, number])[] = [];
  let index = -1;
  for (let at = 0, piece = 0; at < wire.length; piece += 1) {
    const end = at + (sizes[piece % sizes.length] ?? 1);
    for (const item of reader.take(wire.subarray(at, end))) {
      if (item.kind === 'mark') index = item.mark.index;
      else if (item.kind === 'bytes') for (const byte of item.bytes) seen.push([byte, index]);
    }
    at = end;
  }
  return seen;
}

test('every byte arrives after its log mark, however the stream is split', async () => {
  const writes = fc.array(fc.tuple(fc.uint8Array({ minLength: 1 }), fc.nat(3)));
  await fc.assert(
    fc.property(writes, pieceSizes, (written, sizes) => {
      const writer = new LinkWriter();
      const frames = written.map(([bytes, index]) => writer.bytes(bytes, { term: 2 ** 40, index }));
      expect(read(concatBytes(frames), sizes)).toEqual(
        written.flatMap(([bytes, index]) => [...bytes].map((byte) => [byte, index])),
      );
    }),
  );
});

test('the unframed bytes of an earlier release pass unchanged', async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), pieceSizes, (rest, sizes) => {
      const wire = concatBytes([greeting(), rest]);
      expect(read(wire, sizes)).toEqual([...wire].map((byte) => [byte, -1]));
    }),
  );
});

test('facts arrive once, in front of the next answer', () => {
  const [writer, reader] = [new LinkWriter(), new LinkReader()];
  const bytes = Uint8Array.of(1);
  const notices = ['%', 'localhost'].map(
    (accountHost) => ({ kind: 'facts', facts: { accountHost, variables: [] } }) as const,
  );
  for (const notice of notices) writer.facts(notice);

  expect(reader.take(writer.bytes(bytes, null))).toEqual([...notices, { kind: 'bytes', bytes }]);
  expect(reader.take(writer.bytes(bytes, null))).toEqual([{ kind: 'bytes', bytes }]);
});
