// In five character sets that MySQL accepts from clients, the second byte of a character can be the
// ASCII code of a backslash or a backtick. In all others, bytes below 0x80 always mean ASCII.

type ByteRanges = readonly (readonly [first: number, last: number])[];

export interface DoubleByteSet {
  readonly firstBytes: ByteRanges;
  readonly secondBytes: ByteRanges;
}

const shiftJis: DoubleByteSet = {
  firstBytes: [
    [0x81, 0x9f],
    [0xe0, 0xfc],
  ],
  secondBytes: [
    [0x40, 0x7e],
    [0x80, 0xfc],
  ],
};
/** Also reads GB18030: its characters of four bytes contain only digits besides first bytes. */
const gbk: DoubleByteSet = {
  firstBytes: [[0x81, 0xfe]],
  secondBytes: [
    [0x40, 0x7e],
    [0x80, 0xfe],
  ],
};
const big5: DoubleByteSet = {
  firstBytes: [[0xa1, 0xf9]],
  secondBytes: [
    [0x40, 0x7e],
    [0xa1, 0xfe],
  ],
};

/** `collations` are the ids of `information_schema.collations`, by which a login names its set. */
const known = [
  { name: 'big5', collations: [1, 84], set: big5 },
  { name: 'sjis', collations: [13, 88], set: shiftJis },
  { name: 'cp932', collations: [95, 96], set: shiftJis },
  { name: 'gbk', collations: [28, 87], set: gbk },
  { name: 'gb18030', collations: [248, 249, 250], set: gbk },
] as const;

/** Null for a character set whose text can be read byte by byte. */
export function doubleByteSetOf(nameOrCollation: string | number): DoubleByteSet | null {
  const found = known.find(
    ({ name, collations }) =>
      name === nameOrCollation || collations.some((id) => id === nameOrCollation),
  );
  return found?.set ?? null;
}

const backslash = 0x5c;
/** Any byte that the lexer takes for a letter. */
const letter = 0x80;

/** Hides the second bytes of characters from the lexer, wherever the text is cut into pieces. */
export class SecondByteMask {
  #previous: 'first-byte' | 'backslash' | 'other' = 'other';

  reset(): void {
    this.#previous = 'other';
  }

  /** A copy of `bytes` in which each second byte from `from` on is a letter. */
  apply(
    bytes: Uint8Array,
    from: number,
    { set, hasEscapes }: { readonly set: DoubleByteSet; readonly hasEscapes: boolean },
  ): Uint8Array {
    const masked = new Uint8Array(bytes);
    for (let at = from; at < bytes.length; at += 1) {
      const code = bytes[at] ?? 0;
      const previous = this.#previous;
      this.#previous = 'other';
      // Drivers escape a first byte of binary data, so that it begins no character.
      if (previous === 'backslash') continue;
      if (previous === 'first-byte' && isWithin(code, set.secondBytes)) masked[at] = letter;
      else if (isWithin(code, set.firstBytes)) this.#previous = 'first-byte';
      else if (code === backslash && hasEscapes) this.#previous = 'backslash';
    }
    return masked;
  }
}

function isWithin(code: number, ranges: ByteRanges): boolean {
  return ranges.some(([first, last]) => code >= first && code <= last);
}
