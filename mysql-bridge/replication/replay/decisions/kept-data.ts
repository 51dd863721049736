import type { TableName } from '../../../formats/sql/table-sql.ts';

// After `binraft repair --keep`, tables can hold rows that the log does not explain. A statement
// that changes no data tells the consumers of changes so.

const carrier = /^FLUSH OPTIMIZER_COSTS \/\* binraft keeps ([\w-]+) \*\/$/;
const tablesMax = 100;

/** `all` stands for tables that are not known. */
export type KeptTables = readonly TableName[] | 'all';

export function keptDataStatement(tables: KeptTables): string {
  const listed = tables.length > tablesMax ? 'all' : tables;
  const encoded = Buffer.from(JSON.stringify(listed)).toString('base64url');
  return `FLUSH OPTIMIZER_COSTS /* binraft keeps ${encoded} */`;
}

/** The inverse of `keptDataStatement`; null for any other statement. */
export function keptTablesIn(statement: string): KeptTables | null {
  try {
    const encoded = carrier.exec(statement)?.[1] ?? '';
    const tables: unknown = JSON.parse(Buffer.from(encoded, 'base64url').toString());
    return Array.isArray(tables) && !tables.includes(null) ? tables : 'all';
  } catch {
    return null;
  }
}
