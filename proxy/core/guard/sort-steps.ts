import { quoteName } from '../../../base/quote-name.ts';
import { missingPrivilegeErrors } from '../../../mysql-bridge/formats/protocol/error-classes.ts';
import { sortMark, tieBreaker } from '../../../mysql-bridge/formats/sql/key-change.ts';
import { type SqlDialect, tokensOf } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { OwnAnswer } from '../own-statements.ts';
import { refuse } from './refusal.ts';
import { isInterrupted, refusedAnswer, type ScriptSteps, withSettings } from './script-steps.ts';
import { definitionOf, type TableColumn } from './table-steps.ts';

// Sorts a table without a key for `key-script.ts`, so that every server has its rows in one order.
// A sort copies the table, and must neither change a value nor need more than a replica has.

export interface UnsortedTable {
  /** The name of the table as the client wrote it. */
  readonly table: string;
  readonly columns: readonly TableColumn[];
  /** The existing column that becomes AUTO_INCREMENT, as the client wrote it. */
  readonly numberedColumn: string | null;
  readonly dialect: SqlDialect;
}

/**
 * The binlog does not carry the first two, so a replica sorts with the global values. In strict
 * mode, a copy fails instead of replacing a value that the session would not accept.
 */
export const sortSettings: Readonly<Record<string, string>> = {
  sort_buffer_size: 'DEFAULT',
  max_sort_length: 'DEFAULT',
  sql_mode: "CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')",
};

const unsortable = /^(?:json|vector|geom|(?:multi)?(?:point|linestring|polygon))/;
/** Two values of these types sort as equal only if they are the same. */
const exactTypes =
  /^(?:(?:tiny|small|medium|big)?int|decimal|date|datetime|time|timestamp|year|bit|enum|set)\b/;
const storedColumn =
  /^ {2}((?:`[^`]*`)+|(?:"[^"]*")+|\S+) (\w+).*? GENERATED ALWAYS AS (\(.*?\)) STORED/gm;
const numericType = /^(?:(?:tiny|small|medium|big)?int|decimal|float|double)$/;

const unsortedRefusal = refuse('PROXY_NOT_REPLICATED', {
  what: 'an ALTER TABLE that numbers the rows of this table without a key',
  reason: 'the table cannot be sorted, so each node would give the rows other numbers',
  instead: 'copy the rows with INSERT … SELECT into a new table that has the key',
});

/** Returns the error for the client, or null if the table is sorted. */
export function* sortTable(unsorted: UnsortedTable): ScriptSteps<OwnAnswer | null> {
  const { table, dialect } = unsorted;
  const recomputed = recomputedRowQuery(table, yield* definitionOf(table));
  const columns = unsorted.columns.filter(({ extra }) => !/(?:VIRTUAL|STORED) GEN/.test(extra));
  const isChanged = recomputed !== null && (yield recomputed).rows.length > 0;
  if (isChanged || !columns.every(({ name }) => isOneName(quoteName(name), dialect)))
    return refusedAnswer(unsortedRefusal);
  const answer = yield* withSettings(sortSettings, sortBy(columns, unsorted));
  if (answer.error === null) return null;
  const isOwnError = isInterrupted(answer) || missingPrivilegeErrors.includes(answer.error);
  return isOwnError ? answer : refusedAnswer(unsortedRefusal);
}

function* sortBy(columns: readonly TableColumn[], unsorted: UnsortedTable): ScriptSteps<OwnAnswer> {
  const { table, numberedColumn } = unsorted;
  const sortable = columns.filter(({ type }) => !unsortable.test(type));
  // Rows with NULL or 0 come last, or they would take numbers that other rows have.
  const order = [
    ...(numberedColumn === null ? [] : [`${numberedColumn} DESC`]),
    ...sortable.map(({ name }) => quoteName(name)),
  ];
  const alter = `ALTER TABLE ${table}`;
  const checksum = checksumOf(columns);
  // A failover may have ended an earlier attempt halfway.
  if (!unsorted.columns.some(({ name }) => name === tieBreaker)) {
    const ties = checksum === null ? null : yield tiesQuery(table, sortable, checksum);
    if (order.length > 0 && (ties === null || (ties.error === null && ties.rows.length === 0)))
      return yield `${alter} ORDER BY ${order.join(', ')} ${sortMark}`;
    const column = `${tieBreaker} BINARY(32) AS (${checksum ?? 'NULL'}) VIRTUAL INVISIBLE`;
    const added = yield `${alter} ADD COLUMN ${column}`;
    if (added.error !== null) return added;
  }
  const drop = `${alter} DROP COLUMN ${tieBreaker}`;
  const sorted = yield `${drop}, ORDER BY ${[...order, tieBreaker].join(', ')} ${sortMark}`;
  if (sorted.error !== null) yield drop;
  return sorted;
}

/** Of the columns in which different values can sort as equal; null if there is none. */
function checksumOf(columns: readonly TableColumn[]): string | null {
  const parts = columns
    .filter(({ type }) => !exactTypes.test(type))
    .map(({ name }) => `IFNULL(SHA2(CAST(${quoteName(name)} AS BINARY), 256), '-')`);
  return parts.length === 0 ? null : `UNHEX(SHA2(CONCAT(${parts.join(', ')}), 256))`;
}

/** Finds different rows that may sort as equal, by a collation or because only a prefix counts. */
function tiesQuery(table: string, sortable: readonly TableColumn[], checksum: string): string {
  const keys = sortable.map(({ name, type }) =>
    exactTypes.test(type) || /^(?:float|double)/.test(type)
      ? quoteName(name)
      : `LEFT(WEIGHT_STRING(RTRIM(LEFT(${quoteName(name)}, 1000))), 256)`,
  );
  const groups = keys.length === 0 ? '' : ` GROUP BY ${keys.join(', ')}`;
  return `SELECT 1 FROM ${table}${groups} HAVING MIN(${checksum}) <> MAX(${checksum}) LIMIT 1`;
}

/** In a double-byte character set, a name's last byte may swallow its closing quote. */
function isOneName(quoted: string, dialect: SqlDialect): boolean {
  const kinds = tokensOf(`${quoted},`, dialect).map(({ kind }) => kind);
  return kinds.join() === 'name,mark';
}

/**
 * A copy computes stored columns again, in this session's time zone and locale. The query finds
 * a row that this would change. It is null if the table has no such column.
 */
export function recomputedRowQuery(table: string, definition: string): string | null {
  const changes = [...definition.matchAll(storedColumn)].map(([, name, type = '', expression]) => {
    const differs = `NOT (${name} <=> ${expression})`;
    // A column rounds a number when it stores it.
    const isRounded = `IFNULL(ABS(1.0 * ${name} - ${expression}) < 1, FALSE)`;
    return numericType.test(type) ? `${differs} AND NOT ${isRounded}` : differs;
  });
  if (changes.length === 0) return null;
  return `SELECT 1 FROM ${table} WHERE ${changes.join(' OR ')} LIMIT 1`;
}
