import { type KeyChange, keyChangeOf } from '../../../mysql-bridge/formats/sql/key-change.ts';
import {
  type PlacedRewrite,
  type PlacedStatement,
  rewritten,
  type WrittenText,
  writtenTextOf,
} from './text-edits.ts';

// One statement of a command, with the text that the server gets for it. All texts have one
// character for each byte, in the character set of the session.

/** `start` and `end` are the offsets around the statement, up to but not including semicolons. */
export interface CommandPart extends PlacedStatement {
  readonly start: number;
  /** Undefined for the end of the command. */
  readonly end: number | undefined;
}

export interface CommandText {
  readonly sql: string;
  readonly rewrites: readonly PlacedRewrite[];
}

/** A key change with its names as the client wrote them. */
export interface SentKeyChange extends KeyChange {
  /** The table's name, after that of its schema if the statement has one. */
  readonly names: readonly string[];
  readonly numberedColumn: string | null;
  readonly droppedColumns: readonly string[];
  /** The tables to which new foreign keys refer. */
  readonly parents: readonly string[];
  readonly sql: string;
  /** The offset in `sql` after the name of the table. */
  readonly changesAt: number;
}

/** What the server gets for this range of the command. */
export function sentText({ sql, rewrites }: CommandText, start: number, end = sql.length): string {
  const own = rewrites.filter((one) => start <= one.start && one.end <= end);
  return rewritten(sql.slice(0, end), own).slice(start);
}

export function sentKeyChange(part: CommandPart, command: CommandText): SentKeyChange | null {
  const { statement, spans, start, end } = part;
  const change = keyChangeOf(statement);
  if (change === null) return null;
  const written: WrittenText = writtenTextOf(command.sql, spans);
  const nameOf = (at: number): string => written(at, at + 1);
  const names = change.nameAt.map(nameOf);
  // Without a schema, a parent is in that of its child.
  const parentOf = (at: number): string =>
    statement.mark(at + 1) === '.'
      ? written(at, at + 3)
      : [...names.slice(0, -1), nameOf(at)].join('.');
  return {
    ...change,
    names,
    numberedColumn: change.numberedAt === null ? null : nameOf(change.numberedAt),
    droppedColumns: change.droppedAt.map(nameOf),
    parents: change.parentsAt.map(parentOf),
    sql: sentText(command, start, end),
    changesAt: sentText(command, start, spans[change.nameAt.at(-1) ?? 0]?.end).length,
  };
}
