// What each byte means to MySQL's lexer, which depends on the character set of the client. A byte
// that is a syntax error outside of quotes may have any class, because nothing runs after it.

export const ByteClass = {
  letter: 1,
  blank: 2,
  /** After two dashes, it begins a comment. */
  control: 4,
  /** It neither ends a statement, nor decides where quoted text or a comment is. */
  inert: 8,
  /** The two bytes of a character whose second can be the code of a backslash or a backtick. */
  first: 16,
  second: 32,
  /** In the name of a variable or a host, MySQL takes this first byte for a whole letter. */
  unpaired: 64,
} as const;

export interface ByteClasses {
  readonly isDoubleByte: boolean;
  /** For each byte, the sum of its `ByteClass` values. */
  readonly flags: Uint8Array;
}

/** Each pattern matches the bytes of a class that it does not have in UTF-8. */
type Peculiarities = Partial<Record<Exclude<keyof typeof ByteClass, 'inert'>, RegExp>>;

const gbk = { first: /[\x81-\xfe]/, second: /[\x40-\x7e\x80-\xfe]/ };
const czech = { blank: /[\x88-\x8c\x9f]/, control: /[\x80-\x9f]/ };
const big5First = /[\xa1-\xf9]/;

const peculiarities: Readonly<Record<string, Peculiarities>> = {
  'armscii8 dec8 geostd8 greek latin1 latin5': { blank: /\xa0/ },
  'cp852 cp866 keybcs2': { blank: /\xff/ },
  cp1250: { blank: /\xa0/, control: /[\x80\x81\x83\x88\x90\x98]/ },
  cp850: { control: /\xff/ },
  hebrew: { blank: /\xa0/, control: /[\xfd\xfe]/ },
  hp8: { control: /[\x80-\xa0\xb1\xb2\xf2-\xf5\xff]/ },
  // The bytes of latin2_czech_cs are a syntax error in the other collations.
  latin2: { ...czech, blank: /[\x88-\x8c\x9f\xa0]/ },
  latin7: { blank: /\xa0/, control: /[\x81\x83\x88\x8a\x8c\x90\x98\x9a\x9c\x9f\xa1\xa5]/ },
  macroman: { control: /[\x80\xcb\xe5]/ },
  swe7: { letter: /[[\\\]^{}~]/ },
  big5: { first: big5First, second: /[\x40-\x7e\xa1-\xfe]/, unpaired: big5First },
  'cp932 sjis': { first: /[\x81-\x9f\xe0-\xfc]/, second: /[\x40-\x7e\x80-\xfc]/ },
  gbk: { ...gbk, unpaired: /[\xa1-\xfe]/ },
  // Its characters of four bytes contain only digits besides first bytes.
  gb18030: { ...gbk, unpaired: gbk.first },
};

/** The ids by which a login and the binlog name those sets. */
const collations: Readonly<Record<string, readonly number[]>> = {
  armscii8: [32, 64],
  big5: [1, 84],
  cp1250: [26, 34, 44, 66, 99],
  cp850: [4, 80],
  cp852: [40, 81],
  cp866: [36, 68],
  cp932: [95, 96],
  dec8: [3, 69],
  gb18030: [248, 249, 250],
  gbk: [28, 87],
  geostd8: [92, 93],
  greek: [25, 70],
  hebrew: [16, 71],
  hp8: [6, 72],
  keybcs2: [37, 73],
  latin1: [5, 8, 15, 31, 47, 48, 49, 94],
  latin2: [2, 9, 21, 27, 77],
  latin5: [30, 78],
  latin7: [20, 41, 42, 79],
  macroman: [39, 53],
  sjis: [13, 88],
  swe7: [10, 82],
};

function classesWith(own: Peculiarities): ByteClasses {
  const isDoubleByte = own.first !== undefined;
  const flags = Uint8Array.from({ length: 256 }, (_, code) => {
    const character = String.fromCharCode(code);
    const has = (name: keyof Peculiarities): boolean => own[name]?.test(character) === true;
    // MySQL accepts a NUL only as the last byte of a command.
    const blank = code === 0 || /[\t-\r ]/.test(character) || has('blank');
    const classes: Record<keyof typeof ByteClass, boolean> = {
      letter: !blank && (/[\w$\x80-\xff]/.test(character) || has('letter')),
      blank,
      control: blank || code < 0x20 || code === 0x7f || has('control'),
      inert: isDoubleByte ? blank : !`;/*-#'"\`$\\`.includes(character),
      first: has('first'),
      second: has('second'),
      unpaired: has('unpaired'),
    };
    const names = Object.keys(classes) as (keyof typeof ByteClass)[];
    return names.reduce((sum, name) => sum + (classes[name] ? ByteClass[name] : 0), 0);
  });
  return { isDoubleByte, flags };
}

/** Those of UTF-8, and of each other character set without peculiarities. */
export const usualClasses: ByteClasses = classesWith({});

/** latin2_czech_cs is the only collation that differs from its set: 0xA0 is a letter there. */
const czechClasses = classesWith(czech);
const czechCollation = 2;

const known: ReadonlyMap<string | number, ByteClasses> = new Map([
  ...Object.entries(peculiarities).flatMap(([names, own]) => {
    const classes = classesWith(own);
    const keys = names.split(' ').flatMap((name) => [name, ...(collations[name] ?? [])]);
    return keys.map((key) => [key, classes] as const);
  }),
  [czechCollation, czechClasses],
]);
const latin2Classes = known.get('latin2');

/** Every value that `byteClassesOf` can return. */
export const allByteClasses: readonly (ByteClasses | null)[] = [null, ...new Set(known.values())];

/** Takes a character set, or the id of a collation. Null stands for `usualClasses`. */
export function byteClassesOf(nameOrCollation: string | number): ByteClasses | null {
  return known.get(nameOrCollation) ?? null;
}

/** The other classes that a session may have, if only the name of its character set is known. */
export function twinOf(classes: ByteClasses | null | undefined): ByteClasses | null {
  return classes === latin2Classes ? czechClasses : null;
}

/** Whether these two bytes are one character. */
export function isPair({ flags }: ByteClasses, first: number, second: number): boolean {
  return (
    ((flags[first] ?? 0) & ByteClass.first) !== 0 && ((flags[second] ?? 0) & ByteClass.second) !== 0
  );
}
