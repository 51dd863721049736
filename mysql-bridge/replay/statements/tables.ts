import { isUtf8 } from 'node:buffer';
import { eventChecksumBytes, eventHeaderBytes } from '../../binlog/event-header.ts';
import { characterSetOf } from '../../charsets/character-sets.ts';
import type { MappedColumn } from '../../rows/column-types.ts';
import { parseTableMap } from '../../rows/table-map.ts';
import type { LoggedStatement } from './logged-statement.ts';
import { type PrintedTable, readPrintedTable } from './printed-table.ts';
import { edited, inClientSet, isToken, type TextEdit } from './statement-text.ts';

// Corrects a CREATE TABLE that MySQL has printed itself.

/** `tableMap` is the whole event that follows the statement. Throws `BytesError`. */
export function correctCreateTable(
  logged: LoggedStatement,
  tableMap: Uint8Array | null,
): LoggedStatement {
  const table = readPrintedTable(logged);
  if (table === null) return logged;
  const columns = mappedColumns(table, tableMap);
  return edited(table.statement, [
    ...trueMembers(table, columns),
    ...partitionValues(table, logged),
  ]);
}

function mappedColumns(table: PrintedTable, tableMap: Uint8Array | null): readonly MappedColumn[] {
  if (tableMap === null) return [];
  const map = parseTableMap(Buffer.from(tableMap.subarray(eventHeaderBytes, -eventChecksumBytes)));
  // A stored function in the SELECT may have written to another table first.
  return map.name === table.name ? map.columns : [];
}

/** MySQL prints `?` for a character outside utf8mb3. The table map has the bytes of each member. */
function trueMembers(table: PrintedTable, columns: readonly MappedColumn[]): readonly TextEdit[] {
  return columns.flatMap(({ members }, index) => {
    const strings = table.definitions[index]?.filter(({ kind }) => kind === 'text') ?? [];
    return members.flatMap((bytes, at) => {
      const printed = strings[at];
      return printed?.text.includes('?')
        ? [{ ...printed, text: `x'${bytes.toString('hex')}'` }]
        : [];
    });
  });
}

/** MySQL mistakes the UTF-8 of a partition's bounds for the client's text, and converts it again. */
function partitionValues(table: PrintedTable, logged: LoggedStatement): readonly TextEdit[] {
  if (characterSetOf(logged.clientCollation) !== characterSetOf(logged.connectionCollation))
    return [];
  return table.options
    .filter((token, at) => token.kind === 'text' && isToken(table.options[at - 1], '(', ','))
    .flatMap(({ start, end }) => {
      const text = inClientSet(logged.text.slice(start, end), logged);
      return text !== null && isUtf8(Buffer.from(text, 'latin1')) ? [{ start, end, text }] : [];
    });
}
