import { allByteClasses, twinOf } from '../../../mysql-bridge/formats/sql/byte-classes.ts';
import type { SqlDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { type Refusal, refuse } from './refusal.ts';

/** The settings for which a dialect has only a guess, because the server computes their values. */
export interface DialectDoubts {
  readonly isModeUnknown?: boolean;
  readonly isSetUnknown?: boolean;
}

/** Checks the rest of a command in one dialect. */
export interface OtherReader {
  /** `isOver`: it has met a syntax error or another reader. `objects`: it refuses the command. */
  read(bytes: Uint8Array, isLast: boolean): 'goes-on' | 'is-over' | 'objects';
}

interface Fork {
  /** The offset in the command at which the reader begins. */
  readonly start: number;
  readonly open: () => OtherReader;
}

export const ambiguousRefusal: Refusal = refuse('PROXY_STATEMENT_REFUSED', {
  what: 'a command that can be read in several ways',
  reason:
    'the SQL mode or the character set is not known here, and one reading has a statement that the proxy must see',
  instead: 'send the SET or EXECUTE that may change them in a command of its own',
});

/** Without escapes, ANSI_QUOTES does not change where a token ends. */
const modes = [
  { hasEscapes: true, hasAnsiQuotes: false },
  { hasEscapes: true, hasAnsiQuotes: true },
  { hasEscapes: false },
] as const;
const readersMax = 128;
const backslash = 0x5c;

/**
 * After `SET sql_mode = @saved`, the proxy cannot know how the server reads the rest of the
 * command. So that rest is also checked in each other dialect. Readers that reach the same place in
 * the same dialect become one, which keeps the work linear.
 */
export class OtherReadings {
  /** The current piece of the command, and its offset. */
  #bytes: Uint8Array = new Uint8Array();
  #offset = 0;
  #isLast = false;
  /** The guard itself is reading that piece. */
  #isOwnTurn = false;
  /** The offsets of the last bytes in that piece whose meaning depends on each setting. */
  #lastDoubtful: { readonly mode: number; readonly set: number } | null = null;
  /** The places of this piece at which a statement begins, each with a dialect. */
  readonly #places = new Set<number>();
  /** The offsets in this piece from which every dialect is read. */
  readonly #fullForks = new Set<number>();
  readonly #ownStarts = new Set<number>();
  #forks: Fork[] = [];
  #readers: OtherReader[] = [];

  /** Whether the command has other readings than the guard's own. */
  get hasAny(): boolean {
    return this.#forks.length > 0 || this.#readers.length > 0;
  }

  clear(): void {
    this.#offset = 0;
    if (!this.hasAny) return;
    this.#forks = [];
    this.#readers = [];
  }

  /** The guard is about to read this piece. */
  begin(bytes: Uint8Array, isLast: boolean): void {
    this.#bytes = bytes;
    this.#isLast = isLast;
    this.#isOwnTurn = true;
    this.#lastDoubtful = null;
    if (this.#places.size === 0) return;
    this.#places.clear();
    this.#fullForks.clear();
    this.#ownStarts.clear();
  }

  /** A statement begins here in the guard's own reading. */
  ownStart(start: number, dialect: SqlDialect): void {
    this.#ownStarts.add(start);
    this.arrive(start, dialect);
  }

  isOwnStart(start: number): boolean {
    return this.#ownStarts.has(start);
  }

  /** A statement begins here in some reading. Returns false if another reader has got here. */
  arrive(start: number, { characterSet, hasAnsiQuotes, hasEscapes }: SqlDialect): boolean {
    const mode = hasEscapes ? Number(hasAnsiQuotes) : 2;
    const place =
      (start * modes.length + mode) * allByteClasses.length + allByteClasses.indexOf(characterSet);
    const isFirst = !this.#places.has(place);
    this.#places.add(place);
    return isFirst;
  }

  /** Adds a reader for each dialect that the server may have from `start` on. */
  fork<Dialect extends SqlDialect>(
    start: number,
    guess: Dialect,
    doubts: DialectDoubts,
    open: (dialect: Dialect) => OtherReader,
  ): void {
    if (this.#fullForks.has(start)) return;
    if (doubts.isModeUnknown && doubts.isSetUnknown) {
      this.#fullForks.add(start);
      this.#dropAgreeing(start);
    }
    const mayMatter = (setting: 'mode' | 'set'): boolean =>
      !this.#isLast || this.#doubtful()[setting] >= start - this.#offset;
    const sets = mayMatter('set') ? setsOf(guess, doubts) : [guess.characterSet];
    this.arrive(start, guess);
    for (const mode of doubts.isModeUnknown && mayMatter('mode') ? modes : [{}]) {
      for (const characterSet of sets) {
        const dialect = { ...guess, ...mode, characterSet };
        if (this.arrive(start, dialect)) this.#forks.push({ start, open: () => open(dialect) });
      }
    }
  }

  /** The guard has read the piece. Returns the refusal if another reading objects to it. */
  end(): Refusal | null {
    const objects = this.hasAny && this.#objects();
    this.#offset += this.#bytes.length;
    return objects ? ambiguousRefusal : null;
  }

  /** All dialects read plain text alike, so its readers would only get to where others begin. */
  #dropAgreeing(end: number): void {
    const start = this.#forks.at(-1)?.start;
    if (start === undefined || !this.#isOwnTurn) return;
    const between = this.#bytes.subarray(start - this.#offset, end - this.#offset);
    if (between.some((code) => code === backslash || dependsOnSet(code))) return;
    while (this.#forks.at(-1)?.start === start) this.#forks.pop();
  }

  #objects(): boolean {
    this.#isOwnTurn = false;
    const start = this.#offset;
    this.#forks.unshift(...this.#readers.map((reader) => ({ start, open: () => reader })));
    this.#readers = [];
    for (let fork = this.#forks.pop(); fork !== undefined; fork = this.#forks.pop()) {
      const reader = fork.open();
      const verdict = reader.read(this.#bytes.subarray(fork.start - start), this.#isLast);
      if (verdict === 'goes-on' && !this.#isLast) this.#readers.push(reader);
      if (verdict === 'objects' || this.#readers.length > readersMax) return true;
    }
    return false;
  }

  #doubtful(): { readonly mode: number; readonly set: number } {
    this.#lastDoubtful ??= {
      mode: this.#bytes.lastIndexOf(backslash),
      set: this.#bytes.findLastIndex(dependsOnSet),
    };
    return this.#lastDoubtful;
  }
}

function setsOf(
  { characterSet }: SqlDialect,
  { isSetUnknown }: DialectDoubts,
): typeof allByteClasses {
  const twin = twinOf(characterSet);
  if (isSetUnknown) return allByteClasses;
  return twin === null ? [characterSet] : [characterSet, twin];
}

/** In swe7, a dollar sign after a bracket is part of a name. */
function dependsOnSet(code: number): boolean {
  return code >= 0x80 || code === 0x24;
}
