import { readUtf8, type TextReader, textReaderNamed } from '../charsets/character-sets.ts';
import { ddlHeadOf, isWord } from '../sql/ddl-objects.ts';
import { type SqlDialect, SqlLexer, usualDialect } from '../sql/sql-lexer.ts';
import type { DdlToken } from '../sql/statement-tokens.ts';
import { type ProgramFacts, programKinds } from './catalog.ts';
import { readProgram } from './read-program.ts';
import type { Tokens } from './token-lists.ts';

// A program of a megabyte takes a second to read, which is longer than a node may pause. So these
// generators yield after each slice of their work.

export interface StatementText {
  readonly text: Uint8Array;
  /** The default schema; empty if there is none. */
  readonly schema: string;
  readonly dialect?: SqlDialect;
  /** Decodes the names; UTF-8 by default. */
  readonly read?: TextReader;
}

export interface SchemaStatement {
  readonly tokens: Tokens;
  readonly schema: string;
  /** The program or view that it defines. */
  readonly program: ProgramFacts | null;
}

const sliceBytes = 16 * 1024;

export function* readStatement(source: StatementText): Generator<void, SchemaStatement> {
  const { schema } = source;
  const tokens = yield* tokensOf(source);
  const kind = programKinds.find((one) => one === ddlHeadOf(tokens)?.kind);
  // ALTER PROCEDURE and ALTER FUNCTION leave the body as it is.
  const hasBody = isWord(tokens[0], 'create') || (isWord(tokens[0], 'alter') && kind === 'view');
  const program = kind !== undefined && hasBody ? yield* readProgram(kind, tokens, schema) : null;
  return { tokens, schema, program };
}

/** Reads a short text without a pause. */
export function readAtOnce(text: string, schema = ''): SchemaStatement {
  const steps = readStatement({ text: Buffer.from(text), schema });
  let step = steps.next();
  while (!step.done) step = steps.next();
  return step.value;
}

/** One of `DefinitionQuestion.statements`, in UTF-8. */
export function collectedText(statement: string, characterSet: string): Uint8Array {
  const bytes = Buffer.from(statement, 'latin1');
  const read = /[\x80-\xff]/.test(statement) ? textReaderNamed(characterSet) : null;
  return read === null ? bytes : Buffer.from(read(bytes, 0, bytes.length));
}

/** A string in double quotes gets the kind `text`. `written` has no quotes. */
function* tokensOf(source: StatementText): Generator<void, Tokens> {
  const { text, dialect = usualDialect, read = readUtf8 } = source;
  const tokens: { -readonly [Field in keyof DdlToken]: DdlToken[Field] }[] = [];
  let depth = 0;
  const lexer = new SqlLexer((token, start, end, spelled) => {
    const kind = token.kind === 'either' && !dialect.hasAnsiQuotes ? 'text' : token.kind;
    const mark = kind === 'mark' ? token.text : '';
    const name = decoded(spelled, read);
    const previous = tokens.at(-1);
    // Even a reserved word is a name when it stands next to a dot.
    const word = kind === 'word' && previous?.word !== '.' ? token.text : mark;
    if (mark === '.' && previous?.kind === 'word') previous.word = '';
    if (mark === ')') depth -= 1;
    tokens.push({ kind, text: token.text, start, end, depth, written: name, word, name });
    if (mark === '(') depth += 1;
  });
  lexer.dialect = dialect;
  for (let at = 0; at < text.length; at += sliceBytes) {
    if (at > 0) yield;
    lexer.push(text.subarray(at, at + sliceBytes));
  }
  lexer.end();
  return tokens;
}

function decoded(text: string, read: TextReader): string {
  return /[\x80-\xff]/.test(text) ? read(Buffer.from(text, 'latin1'), 0, text.length) : text;
}
