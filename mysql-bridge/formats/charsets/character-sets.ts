import { BytesError } from '../../../base/bytes.ts';
import { collationIds, corrections } from './character-table.ts';
import { libraryCharacter, libraryCodePoint, questionMark } from './library-characters.ts';

// Turns text in any of MySQL's character sets into the string that a client with utf8mb4 gets,
// and back.

export type TextReader = (bytes: Buffer, start: number, end: number) => string;

/** How many bytes the character has that begins with these two. */
type CharacterLength = (first: number, second: number) => number;

const highIsDouble: CharacterLength = (first) => (first < 0x80 ? 1 : 2);
const shiftJis: CharacterLength = (first) =>
  first < 0x80 || (first >= 0xa0 && first < 0xe0) ? 1 : 2;
const eucJp: CharacterLength = (first, second) =>
  first === 0x8f ? 3 : highIsDouble(first, second);

const multiByte: Readonly<Record<string, CharacterLength>> = {
  big5: highIsDouble,
  cp932: shiftJis,
  eucjpms: eucJp,
  euckr: highIsDouble,
  gb18030: (first, second) => (first >= 0x80 && second < 0x40 ? 4 : highIsDouble(first, second)),
  gb2312: highIsDouble,
  gbk: highIsDouble,
  sjis: shiftJis,
  ujis: eucJp,
};

export const readUtf8: TextReader = (bytes, start, end) => bytes.toString('utf8', start, end);
const readUtf16: TextReader = (bytes, start, end) =>
  Buffer.from(bytes.subarray(start, end)).swap16().toString('utf16le');

const readers = new Map<string, TextReader | null>([
  ['binary', null],
  ['utf8', readUtf8],
  ['utf8mb3', readUtf8],
  ['utf8mb4', readUtf8],
  ['ucs2', readUtf16],
  ['utf16', readUtf16],
  ['utf16le', (bytes, start, end) => bytes.toString('utf16le', start, end)],
  [
    'utf32',
    characterReader(
      () => 4,
      (code) => code,
    ),
  ],
]);

/** Null for the character set `binary`. Throws `BytesError` for an unknown collation. */
export function textReaderOf(collation: number): TextReader | null {
  return textReaderNamed(characterSetOf(collation));
}

/** `name` is one that the server has for a character set. Null for `binary`. */
export function textReaderNamed(name: string): TextReader | null {
  if (!readers.has(name))
    readers.set(name, characterReader(multiByte[name] ?? (() => 1), converterOf(name)));
  return readers.get(name) ?? null;
}

/**
 * The bytes that a client with this collation sends for the text. Null if its character set lacks
 * one of the characters. Throws `BytesError` for an unknown collation.
 */
export function encodeText(text: string, collation: number): Buffer | null {
  const read = textReaderOf(collation);
  if (read === null || read === readUtf8) return Buffer.from(text);
  const name = characterSetOf(collation);
  const runs = correctionsOf(name);
  const characters = Array.from(text, (character) => {
    const codePoint = character.codePointAt(0) ?? 0;
    if (codePoint < 0x80) return Buffer.of(codePoint);
    const corrected = runs
      .filter(
        (run) => run.codePoint <= codePoint && codePoint - run.codePoint <= run.last - run.first,
      )
      .map((run) => Buffer.from((run.first + codePoint - run.codePoint).toString(16), 'hex'));
    const candidates = [...corrected, libraryCharacter(name, character)];
    candidates.sort((left, right) => left.length - right.length);
    const found = candidates.find((bytes) => read(bytes, 0, bytes.length) === character);
    return (
      found ?? searchedCodes.getOrInsertComputed(name, () => codesOf(name, read)).get(character)
    );
  });
  return characters.every((bytes) => bytes !== undefined) ? Buffer.concat(characters) : null;
}

const searchedCodes = new Map<string, ReadonlyMap<string, Buffer>>();

/**
 * The characters of several bytes, found by reading every code. The library can read some that it
 * cannot write, such as those of JIS X 0212.
 */
function codesOf(name: string, read: TextReader): ReadonlyMap<string, Buffer> {
  const codes = new Map<string, Buffer>();
  const lengthOf = multiByte[name];
  if (lengthOf === undefined) return codes;
  for (const bytes of possibleCodes()) {
    const isOneCharacter = lengthOf(bytes[0] ?? 0, bytes[1] ?? 0) === bytes.length;
    if (isOneCharacter) codes.getOrInsert(read(bytes, 0, bytes.length), bytes);
  }
  return codes;
}

/** All codes of two and three bytes, and those of gb18030 with four that are below U+10000. */
function* possibleCodes(): Generator<Buffer> {
  for (let high = 0x81; high < 0xff; high += 1) {
    for (let low = 0x40; low < 0xff; low += 1)
      yield* [Buffer.of(high, low), Buffer.of(0x8f, high, low)];
    for (let first = 0x81; first <= 0x84; first += 1)
      for (let digits = 0; digits < 100; digits += 1)
        yield Buffer.of(first, 0x30 + Math.floor(digits / 10), high, 0x30 + (digits % 10));
  }
}

/** Whether a text whose bytes are all below 128 is ASCII. */
export function extendsAscii(collation: number): boolean {
  return !/^(?:ucs2|utf16|utf32|swe7)/.test(characterSetOf(collation));
}

/** Throws `BytesError` for an unknown collation. */
export function characterSetOf(collation: number): string {
  for (const [name, ids] of Object.entries(collationIds)) {
    const isHere = ids.split(' ').some((range) => {
      const [first = 0, last = first] = range.split('-').map(Number);
      return first <= collation && collation <= last;
    });
    if (isHere) return name;
  }
  throw new BytesError(`this version of binraft does not know the collation with id ${collation}`);
}

function characterReader(
  lengthOf: CharacterLength,
  codePointOf: (code: number, length: number) => number,
): TextReader {
  return (bytes, start, end) => {
    const units = Buffer.allocUnsafe(2 * (end - start));
    let written = 0;
    for (let at = start; at < end;) {
      const length = Math.min(lengthOf(bytes[at] ?? 0, bytes[at + 1] ?? 0), end - at);
      const codePoint = codePointOf(bytes.readUIntBE(at, length), length);
      if (codePoint <= 0xffff) written = units.writeUInt16LE(codePoint, written);
      else written += units.write(String.fromCodePoint(codePoint), written, 'utf16le');
      at += length;
    }
    return units.toString('utf16le', 0, written);
  };
}

/** The codes from `first` to `last` stand for `codePoint` and the code points after it. */
interface Correction {
  readonly first: number;
  readonly last: number;
  readonly codePoint: number;
}

function correctionsOf(name: string): readonly Correction[] {
  return (corrections[name]?.split(' ') ?? []).map((run) => {
    const [codes = '', codePoint = ''] = run.split('=');
    const [first = 0, last = first] = codes.split('-').map((code) => Number.parseInt(code, 16));
    return { first, last, codePoint: Number.parseInt(codePoint, 16) };
  });
}

function converterOf(name: string): (code: number, length: number) => number {
  const runs = correctionsOf(name);
  const convert = (code: number, length: number): number => {
    const run = runs.find(({ first, last }) => first <= code && code <= last);
    if (run !== undefined)
      return run.codePoint === questionMark ? questionMark : run.codePoint + code - run.first;
    const character = Buffer.alloc(length);
    character.writeUIntBE(code, 0, length);
    return libraryCodePoint(name, character);
  };
  const known = new Map<number, number>();
  return (code, length) => {
    const codePoint = known.get(code) ?? convert(code, length);
    // There are too many characters of four bytes to keep them.
    if (length < 4) known.set(code, codePoint);
    return codePoint;
  };
}
