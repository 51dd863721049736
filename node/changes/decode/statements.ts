import { readUtf8, textReaderOf } from '../../../mysql-bridge/formats/charsets/character-sets.ts';
import {
  type DdlItem,
  type DdlObject,
  isWord,
  type RowEffect,
  readDdl,
} from '../../../mysql-bridge/formats/sql/ddl-objects.ts';
import { type DdlToken, ddlTokensOf } from '../../../mysql-bridge/formats/sql/statement-tokens.ts';
import type { LoggedSql } from '../../../mysql-bridge/replication/replay/statements/logged-sql.ts';
import {
  edited,
  loggedTokens,
  type TextEdit,
} from '../../../mysql-bridge/replication/replay/statements/statement-text.ts';
import { correctStoredObject } from '../../../mysql-bridge/replication/replay/statements/stored-objects.ts';
import { correctCreateTable } from '../../../mysql-bridge/replication/replay/statements/tables.ts';
import type { TableChoice } from '../table-choice.ts';
import { mayChangeValues } from './altered-values.ts';

// Decides which logged statements a consumer gets. Only known kinds of DDL pass, so that no
// statement about accounts can, whatever its form.

export interface SchemaChange {
  readonly ddl: string;
  /** The schema in which the statement ran; empty if there was none. */
  readonly schema: string;
  readonly isTruncate: boolean;
  readonly effect: RowEffect;
  /** Whether the rows that stay can get other values. */
  readonly changesValues: boolean;
  /** Whether it moves rows into a chosen table, for which the consumer has had no events. */
  readonly bringsRows: boolean;
  /** The chosen objects that `ddl` names. */
  readonly objects: readonly DdlObject[];
  /** The first object that `ddl` names. `table` is null unless that is a table. */
  readonly target: { readonly schema: string; readonly table: string | null };
}

/** Null for a statement that is not DDL, or that changes none of the chosen tables. */
export function schemaChangeOf(logged: LoggedSql, tables: TableChoice): SchemaChange | null {
  // The parts that MySQL prints by itself are not in the session's character set.
  const statement = correctCreateTable(correctStoredObject(logged), null);
  const tokens = tokensOf(statement, tables);
  const schema = tables.stored(statement.schema);
  const ddl = readDdl(tokens, schema);
  if (ddl === null) return null;
  const { verb, kind, head, items, effect } = ddl;
  // The privilege SELECT does not show the text of views and stored programs.
  if (tables.isRestricted && !['schema', 'table', 'index'].includes(kind)) return null;
  const isChosen = (object: DdlObject): boolean =>
    kind === 'schema' ? tables.touches(object.schema) : tables.has(object.schema, object.table);
  const chosen = items.filter(({ objects }) => objects.some(isChosen));
  const first = chosen[0]?.objects[0];
  if (first === undefined) return null;
  const edits = verb === 'create' && kind === 'table' ? withoutTransaction(tokens) : [];
  const whole = decoded(edited(statement, edits).text, statement);
  const table = kind === 'table' || kind === 'index' ? first.table : null;
  return {
    ddl: chosen.length === items.length ? whole : shortened(head, chosen),
    schema,
    isTruncate: verb === 'truncate',
    effect,
    changesValues:
      effect === 'may-change' && mayChangeValues(tokens.slice(head.length), statement.sqlMode),
    bringsRows: chosen.some((item) => bringsRows(item, isChosen)),
    objects: chosen.flatMap(({ objects }) => objects.filter(isChosen)),
    target: { schema: first.schema, table },
  };
}

/** A rename within a schema does not count, because every online schema change ends with one. */
function bringsRows(
  { objects, tokens }: DdlItem,
  isChosen: (object: DdlObject) => boolean,
): boolean {
  const [source, target] = objects;
  if (source === undefined || target === undefined) return false;
  const isExchange = tokens.some(
    (token, at) => isWord(token, 'with') && isWord(tokens[at + 1], 'table'),
  );
  if (isExchange) return isChosen(source) !== isChosen(target);
  return !isChosen(source) && source.schema !== target.schema;
}

/** MySQL logs CREATE TABLE … SELECT with the option START TRANSACTION, which is for replicas. */
export function withoutTransaction(tokens: readonly DdlToken[]): readonly TextEdit[] {
  return tokens.flatMap(({ word, depth, end }, at) => {
    const previous = tokens[at - 1];
    if (depth > 0 || previous?.word !== 'start' || word !== 'transaction') return [];
    return [{ start: previous.start - ' '.length, end, text: '' }];
  });
}

/** A consumer could not run a statement that also drops or renames tables that it does not have. */
function shortened(head: readonly DdlToken[], items: readonly DdlItem[]): string {
  return `${textOf(head)} ${items.map(({ tokens }) => textOf(tokens)).join(', ')}`;
}

/** One space stands for any spaces and comments between two tokens. */
function textOf(tokens: readonly DdlToken[]): string {
  const parts = tokens.map(({ written, start }, at) =>
    at === 0 || tokens[at - 1]?.end === start ? written : ` ${written}`,
  );
  return parts.join('');
}

/** Names are in the spelling that the server stores. */
export function tokensOf(
  statement: LoggedSql,
  tables: Pick<TableChoice, 'stored'>,
): readonly DdlToken[] {
  const tokens = ddlTokensOf(loggedTokens(statement), ({ start, end }) =>
    decoded(statement.text.slice(start, end), statement),
  );
  return tokens.map((token) => ({ ...token, name: tables.stored(token.name) }));
}

/** `part` has one character for each byte. */
function decoded(part: string, { clientCollation }: LoggedSql): string {
  const read = textReaderOf(clientCollation) ?? readUtf8;
  return read(Buffer.from(part, 'latin1'), 0, part.length);
}
