import { readQueryStatus } from '../../mysql-bridge/binlog/query-status.ts';
import type { QueryEvent } from '../../mysql-bridge/binlog/statement-events.ts';
import { readUtf8, textReaderOf } from '../../mysql-bridge/charsets/character-sets.ts';
import { SqlLexer, usualDialect } from '../../mysql-bridge/sql/sql-lexer.ts';
import { hiddenSchemas, type TableChoice } from '../table-choice.ts';

// Decides which logged statements a consumer gets. Only known kinds of DDL pass, so that no
// statement about accounts can, whatever its form.

export interface SchemaChange {
  readonly ddl: string;
  /** The schema in which the statement ran; empty if there was none. */
  readonly schema: string;
  readonly isTruncate: boolean;
  /** The first object that the statement names. `table` is null unless that is a table. */
  readonly target: { readonly schema: string; readonly table: string | null };
}

interface Token {
  /** In lower case; empty for anything that is quoted. */
  readonly word: string;
  /** Null if the token cannot be a name. */
  readonly name: string | null;
}

const verbs: readonly string[] = ['create', 'alter', 'drop', 'rename', 'truncate'];
const tableKinds: readonly string[] = ['table', 'tables', 'index', 'truncate'];
const schemaKinds: readonly string[] = ['database', 'schema'];
const accountKinds: readonly string[] = ['user', 'role'];
const kinds: readonly string[] = [
  ...tableKinds,
  ...schemaKinds,
  ...accountKinds,
  'view',
  'procedure',
  'function',
  'trigger',
  'event',
];
const SqlMode = { ansiQuotes: 1n << 2n, noBackslashEscapes: 1n << 20n } as const;

/** Null for a statement that is not DDL, or that names none of the chosen tables. */
export function schemaChangeOf(
  query: Pick<QueryEvent, 'statement' | 'schema' | 'statusVariables'>,
  tables: TableChoice,
): SchemaChange | null {
  const { sqlMode, clientCollation } = readQueryStatus(query.statusVariables);
  const bytes = Buffer.from(query.statement);
  const readText = (clientCollation === 0 ? null : textReaderOf(clientCollation)) ?? readUtf8;
  const ddl = readText(bytes, 0, bytes.length);
  const tokens = tokensOf(ddl, sqlMode).map((token) => ({
    ...token,
    name: token.name && tables.stored(token.name),
  }));
  if (!verbs.includes(tokens[0]?.word ?? '')) return null;
  // The name of a definer follows `=`, and its host follows `@`.
  const kindAt = tokens.findIndex(
    ({ word }, at) => kinds.includes(word) && !['=', '@'].includes(tokens[at - 1]?.word ?? ''),
  );
  const kind = tokens[kindAt]?.word;
  if (kind === undefined || accountKinds.includes(kind)) return null;
  const schema = tables.stored(Buffer.from(query.schema).toString());
  const isTruncate = kind === 'truncate';
  // MySQL logs such a statement with the schema that it is about.
  if (schemaKinds.includes(kind))
    return tables.touches(schema)
      ? { ddl, schema, isTruncate, target: { schema, table: null } }
      : null;
  const [targetSchema, name] = nameAt(tokens, targetIndex(tokens, kindAt), schema);
  const isChosen = tokens.some((token, at) => {
    const isFirstPart = at > kindAt && token.name !== null && tokens[at - 1]?.word !== '.';
    return isFirstPart && tables.has(...nameAt(tokens, at, schema));
  });
  if (!isChosen || hiddenSchemas.includes(targetSchema)) return null;
  const table = tableKinds.includes(kind) ? name : null;
  // A consumer would empty its copy of a table that it did not ask for.
  if (isTruncate && !tables.has(targetSchema, name)) return null;
  return { ddl, schema, isTruncate, target: { schema: targetSchema, table } };
}

function targetIndex(tokens: readonly Token[], kindAt: number): number {
  if (tokens[kindAt]?.word === 'index') return tokens.findIndex(({ word }) => word === 'on') + 1;
  const skipped = ['table', 'if', 'not', 'exists'];
  return tokens.findIndex(({ word }, at) => at > kindAt && !skipped.includes(word));
}

function nameAt(tokens: readonly Token[], at: number, schema: string): [string, string] {
  const first = tokens[at]?.name ?? '';
  return tokens[at + 1]?.word === '.' ? [first, tokens[at + 2]?.name ?? ''] : [schema, first];
}

function tokensOf(text: string, sqlMode: bigint): readonly Token[] {
  const bytes = Buffer.from(text);
  const hasAnsiQuotes = (sqlMode & SqlMode.ansiQuotes) !== 0n;
  const tokens: Token[] = [];
  const lexer = new SqlLexer(({ kind, text: word }, start, end) => {
    const written = bytes.toString('utf8', start, end);
    const quote = written.charAt(0);
    if (kind === 'name' || (kind === 'either' && hasAnsiQuotes))
      tokens.push({ word: '', name: written.slice(1, -1).replaceAll(quote + quote, quote) });
    else if (kind === 'word') tokens.push({ word, name: written });
    else tokens.push({ word: kind === 'mark' ? word : '', name: null });
  });
  const hasEscapes = (sqlMode & SqlMode.noBackslashEscapes) === 0n;
  lexer.dialect = { ...usualDialect, hasAnsiQuotes, hasEscapes };
  lexer.push(bytes);
  lexer.end();
  return tokens;
}
