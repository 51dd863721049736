import { messageOf } from '../../base/errors.ts';
import { checksumTable } from '../../mysql-bridge/consistency/compare/table-checksum.ts';
import { readColumns, type SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import type { Column } from '../../mysql-bridge/formats/sql/table-sql.ts';
import type { FindingList } from './core/findings.ts';
import { objectLabel } from './core/statement-target.ts';
import type { SourceTable } from './old-server.ts';

// After loading, the cluster is compared with the source. Differences become findings.

/**
 * Checks that every object of a dump exists, and that each table has as many rows as the dump's
 * INSERT statements had. `found` has the cluster's objects with their numbers of rows.
 */
export function compareWithDump(
  dump: { readonly objects: ReadonlySet<string>; readonly rows: ReadonlyMap<string, number> },
  found: ReadonlyMap<string, number>,
  findings: FindingList,
): void {
  const reported = new Set(
    findings.all.flatMap(({ kind, what }) => (kind === 'missing' ? what : [])),
  );
  // A server with lower_case_table_names stores names in lower case.
  const folded = new Map([...found].map(([what, rows]) => [what.toLowerCase(), rows]));
  for (const what of dump.objects.difference(reported)) {
    const rows = found.get(what) ?? folded.get(what.toLowerCase());
    const expected = dump.rows.get(what) ?? 0;
    if (rows === undefined) findings.refuse(what, 'is in the dump, but not in the cluster');
    else if (rows !== expected)
      findings.refuse(what, `has ${rows} rows in the cluster, and ${expected} in the dump`);
  }
}

/**
 * Compares tables with those of the source server by checksum, and returns how many are equal. A
 * table that the source has written to since the dump began cannot be expected to be equal.
 */
export async function compareWithServer(
  tables: readonly SourceTable[],
  sides: { readonly source: SqlAsk; readonly cluster: SqlAsk },
  findings: FindingList,
): Promise<number> {
  const reported = new Set(
    findings.all.flatMap(({ kind, what }) => (kind === 'missing' ? what : [])),
  );
  let equal = 0;
  for (const table of tables) {
    const what = objectLabel('table', table.schema, table.name);
    if (reported.has(what)) continue;
    const difference = await differenceOf(table, sides).catch(
      (thrown: unknown) => `could not be compared: ${messageOf(thrown)}`,
    );
    if (difference === null) equal += 1;
    else if (!table.isWritten) findings.refuse(what, difference);
    else
      findings.note(what, 'changed at the source during the import; --follow brings such changes');
  }
  return equal;
}

async function differenceOf(
  table: SourceTable,
  { source, cluster }: { readonly source: SqlAsk; readonly cluster: SqlAsk },
): Promise<string | null> {
  const [theirs, ours] = await Promise.all([
    readColumns(source, table),
    readColumns(cluster, table),
  ]);
  if (ours.length === 0) return 'exists at the source, but not in the cluster';
  // A column of a type that MySQL lacks was converted, and the findings say so.
  const columns = ours
    .filter(({ name, type }) => !theirs.some((one) => one.name === name && isConverted(one, type)))
    .map(withDumpPrecision);
  const [old, copy] = await Promise.all([
    checksumTable(source, table, columns),
    checksumTable(cluster, table, columns),
  ]);
  if (old.text === copy.text) return null;
  if (old.rows === copy.rows) return 'has other values in the cluster than at the source';
  return `has ${copy.rows} rows in the cluster, and ${old.rows} at the source`;
}

function isConverted(column: Column, type: string): boolean {
  return column.type !== type && /^(?:uuid|inet[46])$/.test(column.type);
}

/** A dump has the text of a FLOAT, with six digits. A DECIMAL is compared by its text. */
function withDumpPrecision(column: Column): Column {
  return column.type === 'float' ? { ...column, type: 'decimal' } : column;
}
