import { isUtf8 } from 'node:buffer';
import { eventChecksumBytes, eventHeaderBytes } from '../../../formats/binlog/event-header.ts';
import { characterSetOf } from '../../../formats/charsets/character-sets.ts';
import type { MappedColumn } from '../../../formats/rows/column-types.ts';
import { parseTableMap } from '../../../formats/rows/table-map.ts';
import { hasMode, type LoggedSql, SqlMode } from './logged-sql.ts';
import { type PrintedTable, readPrintedTable } from './printed-table.ts';
import { edited, inClientSet, isToken, type LoggedToken, type TextEdit } from './statement-text.ts';

// Corrects a CREATE TABLE that MySQL has printed itself.

const typeWithoutDefault = /^(?:json|geom|(?:multi)?(?:point|linestring|polygon))/;

/** `tableMap` is the whole event that follows the statement. Throws `BytesError`. */
export function correctCreateTable(logged: LoggedSql, tableMap: Uint8Array | null): LoggedSql {
  const table = readPrintedTable(logged);
  if (table === null) return logged;
  const columns = mappedColumns(table, tableMap);
  return edited(table.statement, [
    ...trueMembers(table, columns),
    ...table.definitions.flatMap(impossibleDefault),
    ...omittedCollation(table, columns),
    ...partitionValues(table, logged),
  ]);
}

function mappedColumns(table: PrintedTable, tableMap: Uint8Array | null): readonly MappedColumn[] {
  if (tableMap === null) return [];
  const map = parseTableMap(Buffer.from(tableMap.subarray(eventHeaderBytes, -eventChecksumBytes)));
  // A stored function in the SELECT may have written to another table first.
  return map.schema === table.schema && map.name === table.name ? map.columns : [];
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

/** MySQL 8 prints a default for a computed JSON or spatial column, which no statement may name. */
function impossibleDefault(definition: readonly LoggedToken[]): readonly TextEdit[] {
  if (!typeWithoutDefault.test(definition[1]?.text ?? '')) return [];
  const at = definition.findIndex((token) => isToken(token, 'default'));
  if (at === -1 || definition[at + 1]?.kind !== 'text') return [];
  return definition.slice(at, at + 2).map((token) => ({ ...token, text: '' }));
}

/**
 * MySQL omits the table's collation for LIKE, and under the SQL mode ANSI. A column that is printed
 * without CHARACTER SET has that collation. Without COLLATE, it is the default one of its set.
 */
function omittedCollation(
  table: PrintedTable,
  columns: readonly MappedColumn[],
): readonly TextEdit[] {
  const { statement, definitions, options, optionsAt } = table;
  const mayOmit = statement.copiesTemporaryTable || hasMode(statement, SqlMode.ansi);
  if (!mayOmit || options.some((token) => isToken(token, 'charset'))) return [];
  const [option] = definitions.flatMap((definition, index) => {
    const words = definition.filter(({ depth }) => depth === 1);
    if (words.some((token) => isToken(token, 'character'))) return [];
    const printed = words.find((_, at) => isToken(words[at - 1], 'collate'));
    if (printed !== undefined) return [`COLLATE=${printed.text}`];
    const collation = columns[index]?.collation ?? 0;
    const set = collation === 0 ? 'binary' : characterSetOf(collation);
    // A session can choose another default collation for utf8mb4.
    if (set === 'utf8mb4') return ['COLLATE=utf8mb4_0900_ai_ci'];
    return set === 'binary' ? [] : [`CHARSET=${set}`];
  });
  return option === undefined ? [] : [{ start: optionsAt, end: optionsAt, text: ` ${option}` }];
}

/** MySQL takes the UTF-8 of a partition's bounds for the client's text, and converts it again. */
function partitionValues(table: PrintedTable, logged: LoggedSql): readonly TextEdit[] {
  if (characterSetOf(logged.clientCollation) !== characterSetOf(logged.connectionCollation))
    return [];
  return table.options
    .filter((token, at) => token.kind === 'text' && isToken(table.options[at - 1], '(', ','))
    .flatMap(({ start, end }) => {
      const text = inClientSet(logged.text.slice(start, end), logged);
      return text !== null && isUtf8(Buffer.from(text, 'latin1')) ? [{ start, end, text }] : [];
    });
}
