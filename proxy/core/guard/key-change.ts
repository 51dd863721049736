import { type SqlToken, tokensOf } from './sql-lexer.ts';

// A table without a key has an invisible one, `my_row_id`, from the start. Who gives it a key later
// means that one to go: on a server where there was none, ALTER TABLE … ADD PRIMARY KEY just works.
// And whoever has rows numbered needs them in an order that is the same on all nodes: that of a
// key. Which of this is so, only the server knows. So the statement is sent in a form that fails
// unless it holds.

/** MySQL's numbers of errors. */
const multiplePrimaryKeys = 1068;
const secondAutoColumn = 1075;
const nothingToDrop = 1091;
const noSuchKey = 1176;
const keyStaysVisible = 3522;

/**
 * Fails always: with one error where there is a primary key, and with another where there is none.
 */
const askForKey = 'ALTER INDEX `PRIMARY` VISIBLE, ';
const insteadOfInvisible = 'DROP COLUMN my_row_id, ';
const name = '(?:`(?:[^`]|``)+`|"[^"]+"|[\\w$\\x80-\\xff]+)';
/** Blanks and comments, as many tools put one in front of each statement. */
const lead = '(?:\\s|/\\*(?![!+])(?:[^*]|\\*(?!/))*\\*/|(?:--(?=\\s)|#)[^\\n]*\\n)*';
const form = new RegExp(
  `^(${lead}ALTER\\s+TABLE\\s+${name}(?:\\s*\\.\\s*${name})?\\s+)([\\s\\S]+)$`,
  'i',
);

export const unorderedRowsText =
  'its rows have no order that all nodes share, so each would number them differently; create a new table with that column, copy the rows with INSERT … SELECT, and rename it (docs/concepts/replica-consistency.md)';

const opening = new RegExp(`^${lead}(?:ALTER|SET)\\b`, 'i');

/** Whether a text may be one that is put into other words. */
export function mayBeWritten(beginning: string): boolean {
  return opening.test(beginning);
}

/**
 * An `ALTER TABLE` that numbers rows, and does not itself say by which key. Behind
 * `KeyChange.sql` there is none.
 */
export function numbersRowsByChance(tokens: readonly SqlToken[]): boolean {
  const has = (word: string, next: string): boolean =>
    tokens.some(({ text }, at) => text === word && tokens[at + 1]?.text.toLowerCase() === next);
  const isSaid = has('index', 'primary') || has('drop', 'primary');
  const namesKey = tokens.some(({ text }) => text.toLowerCase() === 'my_row_id');
  return !isSaid && !namesKey && tokens.some((_, at) => isNumberingAt(tokens, at));
}

/** What to do about an error of the server. */
export type AfterError =
  | { readonly kind: 'send'; readonly sql: string }
  /** The client is told this error in its place. */
  | { readonly kind: 'tell'; readonly error: Uint8Array }
  | { readonly kind: 'explain'; readonly text: string };

/**
 * One `ALTER TABLE` that gives a table a key, or numbers its rows. Texts have one character for
 * each byte.
 */
export class KeyChange {
  /** What is sent first. */
  readonly sql: string;
  readonly #asWritten: string;
  readonly #withoutInvisible: string;
  #hasAsked = false;
  #firstError: Uint8Array | null = null;

  private constructor(forms: {
    readonly first: string;
    readonly asWritten: string;
    readonly withoutInvisible: string;
  }) {
    this.sql = forms.first;
    this.#asWritten = forms.asWritten;
    this.#withoutInvisible = forms.withoutInvisible;
  }

  /**
   * Null for any other statement, and for one that says what is to become of the key that is there.
   */
  static of(sql: string): KeyChange | null {
    const [, head, changes] = form.exec(sql) ?? [];
    if (head === undefined || changes === undefined) return null;
    const tokens = tokensOf(changes);
    const words = tokens.map(({ kind, text }) => (kind === 'mark' ? text : text.toLowerCase()));
    const isOne = !words.slice(0, -1).includes(';');
    // Also what another node has written so already: a forwarded session passes the guard of both.
    const saysKey = words.some(
      (word, at) => /^(?:drop|index)$/.test(word) && words[at + 1] === 'primary',
    );
    if (!isOne || saysKey || words.includes('my_row_id')) return null;
    const isNumbering = tokens.some((_, at) => isNumberingAt(tokens, at));
    const isKeying = words.some((word, at) => word === 'primary' && words[at + 1] === 'key');
    if (!isNumbering && !isKeying) return null;
    return new KeyChange({
      first: isNumbering ? head + askForKey + changes : sql,
      asWritten: sql,
      withoutInvisible: head + insteadOfInvisible + changes,
    });
  }

  /** Null when the client is told the error as it is. */
  afterError(number: number, error: Uint8Array): AfterError | null {
    if (this.#firstError !== null) {
      // It was another key that stood in the way.
      return number === nothingToDrop ? { kind: 'tell', error: this.#firstError } : null;
    }
    if (number === keyStaysVisible) {
      if (this.#hasAsked) return null;
      this.#hasAsked = true;
      return { kind: 'send', sql: this.#asWritten };
    }
    if (number === noSuchKey) return { kind: 'explain', text: unorderedRowsText };
    if (number !== multiplePrimaryKeys && number !== secondAutoColumn) return null;
    this.#firstError = error;
    return { kind: 'send', sql: this.#withoutInvisible };
  }
}

/** `AUTO_INCREMENT` of a column, not the next number of a table; or the type that has it in it. */
function isNumberingAt(tokens: readonly SqlToken[], at: number): boolean {
  const token = tokens[at];
  if (token?.kind !== 'word') return false;
  const next = tokens[at + 1]?.text ?? '';
  if (token.text === 'auto_increment') return next !== '=' && !/^\d/.test(next);
  const column = tokens[at - 1];
  const isNamed =
    column !== undefined && !/^(?:add|column|after|key|index|,|\()$/.test(column.text);
  return token.text === 'serial' && isNamed;
}
