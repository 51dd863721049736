// MySQL ends a number with a fraction or an exponent also where a letter follows, as in `1.5THEN`.
// But `1x`, `t.5` and `@1.5` are names. The lexer reports `1.5` as three tokens.

/** What a word that is joined to the previous token would continue. */
type Open = 'nothing' | 'word' | 'name' | 'variable' | 'point' | 'fraction' | 'power' | 'exponent';

const number = /^(?:\d+(?:\.|[eE]\d*)?$|0x[\da-fA-F]+$|0b[01]+$|\d+[eE]\d+)/;
const fraction = /^\d*(?:e(?:\d+|$))?/i;
const exponent = /^\d*/;

/** Follows the tokens of a text, to tell the digits of numbers from those of names. */
export class NumberContext {
  #open: Open = 'nothing';

  /** A word at this place is a name, even if it looks like a keyword or a number. */
  get isInName(): boolean {
    return this.#open === 'name' || this.#open === 'variable';
  }

  /** A word at this place belongs to the name of a variable or a host. */
  get isInVariable(): boolean {
    return this.#open === 'variable';
  }

  /** Takes a blank, a comment or quoted text. */
  interrupt(): void {
    this.#open = 'nothing';
  }

  /** How many characters at the start of the next word belong to a number. */
  digitsOf(word: string): number {
    const open = this.#open;
    const code = word.charCodeAt(0);
    const isDigit = code >= 0x30 && code <= 0x39;
    if (open !== 'point' && (!isDigit || this.isInName)) return 0;
    const isFraction = open === 'point' || open === 'fraction';
    const later = isFraction ? fraction : exponent;
    return (isFraction || open === 'exponent' ? later : number).exec(word)?.[0].length ?? 0;
  }

  /** Whether the next word is a whole number that a fraction can follow. */
  isInteger(word: string): boolean {
    return this.#open === 'nothing' && /^\d+$/.test(word);
  }

  /** `digits` is the result of `digitsOf`. */
  takeWord(word: string, digits: number): void {
    if (this.#open === 'variable') return;
    if (digits < word.length) this.#open = 'word';
    else if (word.endsWith('.')) this.#open = 'point';
    else this.#open = /^\d*e$/i.test(word) ? 'power' : 'nothing';
  }

  takeMark(mark: string): void {
    const open = this.#open;
    if (mark === '@') this.#open = 'variable';
    else if (mark !== '.')
      this.#open = open === 'power' && /[-+]/.test(mark) ? 'exponent' : 'nothing';
    else if (open !== 'variable')
      this.#open = open === 'word' || open === 'power' ? 'name' : 'fraction';
  }
}
