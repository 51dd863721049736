import { isUtf8 } from 'node:buffer';
import { quoteName } from '../../../base/quote-name.ts';
import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import {
  hasExpression,
  isComputedIndex,
  lookupSql,
  planScan,
  type SecondaryIndex,
  scanSql,
  searchParts,
  type TableIndex,
} from '../../formats/sql/index-sql.ts';
import { isTableSql, type RowRange, type TableName } from '../../formats/sql/table-sql.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { MySqlServerError } from '../../server/errors.ts';
import { CompareError } from '../repair/compare-error.ts';
import type { IndexRead } from './compare-protocol.ts';
import { checksumOf, type TableChecksum } from './table-checksum.ts';
import { readColumns, type SqlAsk } from './table-shape.ts';

// One server's side of comparing secondary indexes.

/** An index that cannot be divided is scanned in one piece up to this size, which takes seconds. */
const wholeScanRowsMax = 1_000_000;
const sampleRows = 100;
const zones: readonly string[] = [
  ...Array.from({ length: 12 }, (_, at) => `-${at + 1}:00`),
  ...Array.from({ length: 14 }, (_, at) => `+${at + 1}:00`),
  ...'-9:30 -3:30 -2:30 +3:30 +4:30 +5:30 +5:45 +6:30 +9:30 +10:30 +12:45'.split(' '),
];
/** An index on a function such as DATE_FORMAT has the collation of the client that created it. */
const collations: readonly string[] = [
  ...['0900_ai_ci', 'general_ci', 'unicode_ci', 'unicode_520_ci', 'bin'].map(
    (one) => `utf8mb4_${one}`,
  ),
  'utf8_general_ci',
  'latin1_swedish_ci',
];
/** The server cannot parse the expression, or its collations do not fit. */
const expressionErrors: ReadonlySet<number | null> = new Set([
  ErrorNumber.unknownColumn,
  ErrorNumber.parseError,
  ErrorNumber.collationCharsetMismatch,
  ErrorNumber.cantAggregate2Collations,
  ErrorNumber.cantAggregate3Collations,
  ErrorNumber.cantAggregateNCollations,
]);
const escapes: Readonly<Record<string, string>> = { 0: '\0', n: '\n', r: '\r', Z: '\x1a' };

/** Leaves out full-text, spatial and multi-valued indexes, whose entries no query can list. */
export async function readSecondaryIndexes(
  ask: SqlAsk,
  { schema, name }: TableName,
): Promise<readonly SecondaryIndex[]> {
  const isTable = isTableSql({ schema, name });
  const rows = await ask(`
    SELECT INDEX_NAME AS index_name, NON_UNIQUE AS non_unique, COLUMN_NAME AS name,
      SUB_PART AS sub_part, COLLATION AS direction, EXPRESSION AS expression
    FROM information_schema.STATISTICS WHERE ${isTable} AND INDEX_TYPE = 'BTREE'
    ORDER BY INDEX_NAME = 'PRIMARY' DESC, INDEX_NAME, SEQ_IN_INDEX`);
  if (rows.every((row) => textOf(row, 'index_name') === 'PRIMARY')) return [];
  const namesWhere = async (condition: string): Promise<readonly string[]> => {
    const sql = `SELECT COLUMN_NAME AS name FROM information_schema.COLUMNS WHERE ${isTable}`;
    return (await ask(`${sql} AND ${condition}`)).map((row) => textOf(row, 'name'));
  };
  const columns = await readColumns(ask, { schema, name });
  const hasGenerated = columns.some(({ isGenerated }) => isGenerated);
  const virtual = hasGenerated ? await namesWhere("EXTRA LIKE '%VIRTUAL GENERATED%'") : [];
  const indexes = [...Map.groupBy(rows, (row) => textOf(row, 'index_name'))].map(
    ([index, parts]): TableIndex => ({
      name: index,
      isUnique: textOf(parts[0], 'non_unique') === '0',
      parts: parts.map((row) => {
        const column = textOf(row, 'name') || null;
        return {
          column,
          sql: column === null ? expressionSql(textOf(row, 'expression')) : quoteName(column),
          isComputed: column === null || virtual.includes(column),
          isWhole: textOf(row, 'sub_part') === '',
          isDescending: textOf(row, 'direction') === 'D',
        };
      }),
    }),
  );
  const primary = indexes.find((index) => index.name === 'PRIMARY');
  // Without a primary key, a unique key may take its place.
  const clustered = primary ?? uniqueIndexOn(await namesWhere("COLUMN_KEY = 'PRI'"), indexes);
  return indexes
    .filter(
      (index) => index !== clustered && !index.parts.some(({ sql }) => / array\)+$/.test(sql)),
    )
    .map((index) => ({ ...index, clustered, table: { schema, name, columns } }));
}

/** How the index of a table with this many rows is compared. */
export async function readsOf(
  ask: SqlAsk,
  index: SecondaryIndex,
  rows: number,
): Promise<readonly IndexRead[]> {
  const isComputed = isComputedIndex(index);
  const hasPrefix = index.parts.some(({ isWhole }) => !isWhole);
  const isScanShort = rows <= wholeScanRowsMax || planScan(index).keyColumns.length > 0;
  // Without the row's key, each lookup would read all entries with the same prefix.
  const isLookupUseful =
    index.clustered === null ? isComputed && !hasPrefix : isComputed || hasPrefix || !isScanShort;
  const hasLookup = isLookupUseful && (await withLookups(ask, index, async () => true)) !== null;
  const read = { index: index.name, isComputed };
  return [
    ...(hasLookup ? [{ ...read, method: 'lookup' } as const] : []),
    ...(isScanShort || !hasLookup ? [{ ...read, method: 'scan' } as const] : []),
  ];
}

/** After lookups, the text is empty if all rows were found. */
export async function hashIndex(
  ask: SqlAsk,
  index: SecondaryIndex,
  { method, range }: { readonly method: IndexRead['method']; readonly range: RowRange },
): Promise<TableChecksum> {
  if (method === 'scan') return checksumOf((await ask(scanSql(index, range)))[0]);
  const checksum = await withLookups(ask, index, () => lookUp(ask, index, range));
  if (checksum === null) throw new CompareError('moment', 'its definition was changed');
  return checksum;
}

async function lookUp(ask: SqlAsk, index: SecondaryIndex, range: RowRange): Promise<TableChecksum> {
  const [row] = await ask(lookupSql(index, range));
  const { rows } = checksumOf(row);
  const missed = [textOf(row, 'row_hash')];
  // Servers that miss the same rows may still have filed them under different time zones.
  const canSample = hasExpression(index) && (index.clustered !== null || rows <= sampleRows);
  for (const zone of missed[0] !== '' && canSample ? zones : []) {
    const [sampled] = await ask(lookupSql(index, range, { zone, rows: sampleRows }));
    missed.push(textOf(sampled, 'row_hash'));
  }
  return { rows, text: missed.join() };
}

/** Runs `work` with settings under which the server uses the index. Null if there are none. */
async function withLookups<Result>(
  ask: SqlAsk,
  index: SecondaryIndex,
  work: () => Promise<Result>,
): Promise<Result | null> {
  if (await canLookUp(ask, index)) return await work();
  await ask('SET @own_collation = @@collation_connection');
  try {
    for (const collation of hasExpression(index) ? collations : []) {
      await ask(`SET collation_connection = ${collation}`);
      if (await canLookUp(ask, index)) return await work();
    }
    return null;
  } finally {
    await ask('SET collation_connection = @own_collation');
  }
}

/** Whether the server would find each row directly. Otherwise it would scan once for each. */
async function canLookUp(ask: SqlAsk, index: SecondaryIndex): Promise<boolean> {
  const sql = `EXPLAIN FORMAT = TRADITIONAL ${lookupSql(index, { after: null, upTo: null })}`;
  const steps = await ask(sql).catch((thrown: unknown) => {
    if (thrown instanceof MySqlServerError && expressionErrors.has(thrown.serverErrorNumber))
      return [];
    throw thrown;
  });
  const step = steps.find((one) => textOf(one, 'table') === 'probed');
  const used = textOf(step, 'ref').split(',').length;
  return /^(?:eq_)?ref$/.test(textOf(step, 'type')) && used >= searchParts(index).length;
}

function uniqueIndexOn(names: readonly string[], all: readonly TableIndex[]): TableIndex | null {
  const isOnNames = ({ parts }: TableIndex): boolean =>
    parts.length === names.length && parts.every(({ column }) => names.includes(column ?? ''));
  return all.find((index) => index.isUnique && isOnNames(index)) ?? null;
}

/** MySQL shows an expression escaped like a string, with a character for each byte. */
function expressionSql(shown: string): string {
  const text = shown.replaceAll(/\\(.)/gs, (_, escaped: string) => escapes[escaped] ?? escaped);
  const bytes = Buffer.from(text, 'latin1');
  return `(${bytes.toString('latin1') === text && isUtf8(bytes) ? bytes.toString() : text})`;
}
