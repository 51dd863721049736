import iconv from 'iconv-lite';

// What `iconv-lite` knows of MySQL's older character sets. `character-table.ts` corrects it.

/** The nearest encoding of the library, where it does not have MySQL's name. */
const nearest: Readonly<Record<string, string>> = {
  dec8: 'latin1',
  eucjpms: 'eucjp',
  geostd8: 'georgianps',
  hp8: 'hproman8',
  keybcs2: 'cp437',
  latin1: 'cp1252',
  latin7: 'iso885913',
  macce: 'maccenteuro',
  swe7: 'ascii',
  ujis: 'eucjp',
};

/** MySQL returns it for a character that Unicode lacks. */
export const questionMark = 0x3f;

/** The code point of one character of this set, according to the library. */
export function libraryCodePoint(characterSet: string, character: Buffer): number {
  const encoding = nearest[characterSet] ?? characterSet;
  const text = iconv.decode(character, encoding, { stripBOM: false });
  const codePoint = text.codePointAt(0) ?? questionMark;
  return codePoint === 0xfffd ? questionMark : codePoint;
}

/** The bytes of one character in this set, according to the library. */
export function libraryCharacter(characterSet: string, character: string): Buffer {
  return iconv.encode(character, nearest[characterSet] ?? characterSet);
}
