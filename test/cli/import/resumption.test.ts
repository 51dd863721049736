import { expect, test } from 'vitest';
import {
  isAsRecorded,
  type RecordedPiece,
  Resumption,
} from '../../../cli/import/core/resumption.ts';

/** A letter is a piece: a capital one defines, a small one has ten rows. A dot is a gap. */
function piecesOf(letters: string): readonly RecordedPiece[] {
  return [...letters].flatMap((digest, number) => {
    const kind = /[A-Z]/.test(digest) ? 'definition' : 'rows';
    const what = `table s.${digest.toLowerCase()}`;
    return digest === '.' ? [] : [{ number, kind, what, digest, rows: kind === 'rows' ? 10 : 0 }];
  });
}

test.each([
  ['', 'Aa', 'send send', true],
  ['Aa', 'AaaB', 'skip skip send send', true],
  ['A.a', 'AaaB', 'skip send skip send', true],
  ['AaB', 'AaBb', 'skip skip repeat send', true],
  ['Aa', 'Ab', 'skip changed', true],
  ['AaB', 'AaC', 'skip skip changed', true],
  ['A.a', 'AB', 'skip changed', false],
  ['Aaa', 'Aa', 'skip skip', false],
])(
  'after the recorded pieces %j, the dump %j is taken as: %s',
  (recorded, dump, actions, isExhausted) => {
    const resumption = new Resumption(piecesOf(recorded));
    expect(piecesOf(dump).map((piece) => resumption.actionFor(piece).kind)).toEqual(
      actions.split(' '),
    );
    expect(resumption.isExhausted).toBe(isExhausted);
  },
);

test.each([
  [{ a: 20, b: 0 }, true],
  [{ a: 20, b: 0, c: 0 }, true],
  [{ a: 20, b: 0, c: 1 }, false],
  [{ a: 19, b: 0 }, false],
  [{ a: 20 }, false],
])('tables with the rows %j are as recorded: %s', (tables, expected) => {
  const found = new Map(Object.entries(tables).map(([name, rows]) => [`table s.${name}`, rows]));
  expect(isAsRecorded(piecesOf('AaaBC'), found)).toBe(expected);
});
