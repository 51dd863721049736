import { concatBytes } from '../../../base/bytes.ts';
import { SqlLexer } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { type DumpSettings, SettingsTracker } from './dump-settings.ts';
import { decodeText, ParsedSql, textOfBytes } from './parsed-sql.ts';
import { definesProgram } from './statement-target.ts';

/** A statement of the input, without its delimiter. */
export interface InputStatement {
  readonly kind: 'statement';
  readonly sql: ParsedSql;
  /** The session settings when the statement begins. */
  readonly settings: DumpSettings;
  /** The file and line, as messages name them. */
  readonly location: string;
}

/**
 * A statement, or something between statements. `comment`: a comment line. `message`: a line that a
 * dump tool printed into its own output. `source`: the client command that includes another file.
 */
export type DumpPart =
  | InputStatement
  | {
      readonly kind: 'comment' | 'message' | 'source';
      readonly text: string;
      readonly location: string;
    }
  | {
      readonly kind: 'end';
      /**
       * `open`: within quotes or a comment. `undelimited`: no delimiter after the last statement.
       */
      readonly ending: 'complete' | 'undelimited' | 'open';
      readonly location: string;
    };

const newline = 0x0a;
/** The longest line that is recognised as a command of the client. */
const commandBytesMax = 1024;
const empty = new Uint8Array();
const lineComment = /^(?:#|--(?:[^!-\xff]|$))/;
/** The server does not execute MariaDB's `/*M!`, or a comment with one of its version numbers. */
const blockComment = /^\/\*(?!!)|^\/\*!(?:1\d{5}|999999)/;
const toolMessage = /^(?:[\w/.-]*(?:mysql(?:dump|pump)?|mariadb(?:-dump)?)(?:\.exe)?|warning): /i;
/**
 * A password prompt that was redirected into the dump, and the byte-order mark of a joined file.
 */
const litter = /^(?:Enter password: ?|\xef\xbb\xbf)/;
const clientCommand = /^(delimiter|source|\\\.|use|exit|quit)(?![\w$])\s*(.*?)\s*$/is;
/** Enough of a line to tell all of the above. */
const prefixBytes = 48;
const firstSliceBytes = 128;

/**
 * Splits one file into statements as the `mysql` client does, in whatever chunks it arrives. The
 * reader knows the client's part: delimiters, and the lines between statements. Whether a delimiter
 * is inside quotes or a comment is decided by the lexer. Only the current statement is kept.
 */
export class DumpReader {
  readonly #file: string;
  readonly #tracker: SettingsTracker;
  readonly #lexer = new SqlLexer((_, offset) => this.#semicolons.push(offset));
  #delimiter = ';';
  /** The offsets of the semicolons that the lexer has found in the current statement. */
  #semicolons: number[] = [];
  /** The bytes of the current statement so far; null between statements. */
  #statement: Uint8Array[] | null = null;
  #statementBytes = 0;
  #statementLine = 1;
  #line = 1;
  /** The bytes that have not been consumed yet. */
  #data: Uint8Array = empty;
  #isLast = false;
  #hasQuit = false;

  /** Files that run in one session share a tracker. */
  constructor(file: string, tracker: SettingsTracker = new SettingsTracker()) {
    this.#file = file;
    this.#tracker = tracker;
  }

  /** The size of the statement that is not complete yet. */
  get pendingBytes(): number {
    return this.#data.length + (this.#statement === null ? 0 : this.#statementBytes);
  }

  get location(): string {
    return this.#locationOf(this.#statement === null ? this.#line : this.#statementLine);
  }

  /** Take every part before pushing the next chunk. */
  *push(chunk: Uint8Array): Generator<DumpPart> {
    this.#data = this.#data.length === 0 ? chunk : concatBytes([this.#data, chunk]);
    while (this.#data.length > 0 && !this.#hasQuit) {
      const parts = this.#statement === null ? this.#between() : this.#continueStatement();
      if (parts === null) return;
      yield* parts;
    }
    this.#data = empty;
  }

  *end(): Generator<DumpPart> {
    this.#isLast = true;
    yield* this.push(empty);
    const { location } = this;
    if (this.#statement === null) {
      yield { kind: 'end', ending: 'complete', location };
      return;
    }
    this.#lexer.push(Uint8Array.of(newline));
    const { isInCode } = this.#lexer;
    if (isInCode) yield* this.#endStatement();
    yield { kind: 'end', ending: isInCode ? 'undelimited' : 'open', location };
  }

  /** Consumes one thing that stands before a statement. Null: more bytes are needed. */
  #between(): Iterable<DumpPart> | null {
    const data = this.#data;
    if ((data[0] ?? 0) <= 0x20) {
      const visible = data.findIndex((code) => code > 0x20);
      return this.#skip(visible === -1 ? data.length : visible);
    }
    if (data.length < prefixBytes && !this.#isLast) return null;
    const prefix = textOfBytes(data.subarray(0, prefixBytes));
    if (prefix.startsWith(this.#delimiter)) return this.#skip(this.#delimiter.length);
    if (litter.test(prefix)) return this.#skip(litter.exec(prefix)?.[0].length ?? 0);
    if (lineComment.test(prefix)) return this.#wholeLine('comment');
    if (toolMessage.test(prefix)) return this.#wholeLine('message');
    if (blockComment.test(prefix)) return this.#skipBlockComment();
    return clientCommand.test(prefix) ? this.#command() : this.#beginStatement();
  }

  #skipBlockComment(): Iterable<DumpPart> | null {
    const end = indexOfText(this.#data, '*/', 2);
    if (end !== -1) return this.#skip(end + 2);
    // As a statement, a comment without end makes the file end as `open`.
    return this.#isLast ? this.#beginStatement() : null;
  }

  #wholeLine(kind: 'comment' | 'message'): Iterable<DumpPart> | null {
    const found = this.#data.indexOf(newline);
    if (found === -1 && !this.#isLast) return null;
    const { location } = this;
    const line = this.#take(found === -1 ? this.#data.length : found);
    return [{ kind, text: decodeText(textOfBytes(line), 'utf8mb4').trim(), location }];
  }

  /** The commands of the client that scripts use. They end with their line. */
  #command(): Iterable<DumpPart> | null {
    const window = this.#data.subarray(0, commandBytesMax);
    const found = window.indexOf(newline);
    if (found === -1 && window.length < commandBytesMax && !this.#isLast) return null;
    const line = textOfBytes(found === -1 ? window : window.subarray(0, found));
    const [, written = '', argument = ''] = clientCommand.exec(line) ?? [];
    const command = written.toLowerCase();
    const { location } = this;
    if (command === 'use') {
      if (argument === '' || line.includes(this.#delimiter)) return this.#beginStatement();
      return this.#parsed(this.#take(line.length), location);
    }
    this.#take(line.length);
    if (command === 'delimiter')
      this.#delimiter = /^(['"`]?)(\S+)\1(?:\s|$)/.exec(argument)?.[2] ?? this.#delimiter;
    else if (command === 'exit' || command === 'quit') this.#hasQuit = true;
    else {
      const [path = ''] = argument.split(this.#delimiter);
      return [{ kind: 'source', text: decodeText(path, 'utf8mb4').trim(), location }];
    }
    return [];
  }

  #beginStatement(): Iterable<DumpPart> {
    this.#statement = [];
    this.#statementBytes = 0;
    this.#statementLine = this.#line;
    this.#semicolons = [];
    this.#lexer.reset();
    this.#lexer.isSkipping = true;
    this.#lexer.dialect = this.#tracker.dialect;
    return [];
  }

  #continueStatement(): Iterable<DumpPart> | null {
    return this.#delimiter === ';' ? this.#findSemicolon() : this.#findDelimiter();
  }

  /** The slices grow, so that neither many short statements nor one long one costs much. */
  #findSemicolon(): Iterable<DumpPart> | null {
    for (let length = firstSliceBytes; this.#data.length > 0; length *= 2) {
      const slice = this.#data.subarray(0, length);
      this.#lexer.push(slice);
      const [end] = this.#semicolons.splice(0);
      this.#keep(end === undefined ? slice.length : end - this.#statementBytes);
      if (end === undefined) continue;
      this.#take(1);
      return this.#endStatement();
    }
    return null;
  }

  /** Feeds the lexer up to each occurrence of the delimiter, until one is in code. */
  #findDelimiter(): Iterable<DumpPart> | null {
    const data = this.#data;
    const delimiter = this.#delimiter;
    let fed = 0;
    let at = indexOfText(data, delimiter, 0);
    for (; at !== -1; at = indexOfText(data, delimiter, at + 1)) {
      this.#lexer.push(data.subarray(fed, at));
      fed = at;
      if (!this.#lexer.isInCode) continue;
      this.#keep(at);
      this.#take(delimiter.length);
      return this.#endStatement();
    }
    // The last bytes may be the beginning of a delimiter.
    const end = Math.max(fed, data.length - (this.#isLast ? 0 : delimiter.length - 1));
    this.#lexer.push(data.subarray(fed, end));
    this.#keep(end);
    return null;
  }

  /** The client sends `a; b$$` as one text, and the server runs two statements. */
  *#endStatement(): Generator<DumpPart> {
    const bytes = concatBytes(this.#statement ?? []);
    let line = this.#statementLine;
    this.#statement = null;
    let from = 0;
    for (const to of this.#semicolons) {
      const piece = bytes.subarray(from, to);
      if (definesProgram(new ParsedSql(piece, this.#tracker.dialect))) break;
      yield* this.#parsed(piece, this.#locationOf(line));
      line += countLines(piece);
      from = to + 1;
    }
    yield* this.#parsed(bytes.subarray(from), this.#locationOf(line));
  }

  #parsed(bytes: Uint8Array, location: string): readonly DumpPart[] {
    const { settings, dialect } = this.#tracker;
    const sql = new ParsedSql(bytes, dialect);
    if (sql.word(0) === 'set') this.#tracker.read(sql);
    return sql.length === 0 ? [] : [{ kind: 'statement', sql, settings, location }];
  }

  #keep(length: number): void {
    this.#statement?.push(this.#take(length));
    this.#statementBytes += length;
  }

  #skip(length: number): readonly DumpPart[] {
    this.#take(length);
    return [];
  }

  #take(length: number): Uint8Array {
    const taken = this.#data.subarray(0, length);
    this.#data = this.#data.subarray(length);
    this.#line += countLines(taken);
    return taken;
  }

  #locationOf(line: number): string {
    return `${this.#file} line ${line}`;
  }
}

function countLines(bytes: Uint8Array): number {
  let count = 0;
  for (let at = bytes.indexOf(newline); at !== -1; at = bytes.indexOf(newline, at + 1)) count += 1;
  return count;
}

/** `text` has one character for each byte. */
function indexOfText(data: Uint8Array, text: string, from: number): number {
  const first = text.charCodeAt(0);
  for (let at = data.indexOf(first, from); at !== -1; at = data.indexOf(first, at + 1)) {
    let matched = 1;
    while (matched < text.length && data[at + matched] === text.charCodeAt(matched)) matched += 1;
    if (matched === text.length) return at;
  }
  return -1;
}
