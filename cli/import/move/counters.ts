import { quoteName } from '../../../base/quote-name.ts';
import {
  isTableSql,
  type TableName,
  tableSql,
} from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { exactDefault } from '../snapshot/read-definitions.ts';
import { forClusterOnly, literal, type RunSql } from './sql.ts';

/**
 * An insert that was rolled back uses up AUTO_INCREMENT values, and the binlog does not show it.
 */
export async function raiseCounters(
  source: RunSql,
  cluster: RunSql,
  schemas: readonly string[],
): Promise<void> {
  const [wanted, found] = await Promise.all([
    readCounters(source, schemas),
    readCounters(cluster, schemas),
  ]);
  for (const [name, { table, next }] of wanted) {
    if (next <= (found.get(name)?.next ?? next)) continue;
    const clauses = [`AUTO_INCREMENT = ${next}`, ...(await floatDefaults(cluster, table))];
    await cluster(forClusterOnly(`ALTER TABLE ${name} ${clauses.join(', ')}`));
  }
}

/** ALTER TABLE rounds the default of each FLOAT to six digits, unless it is stated again. */
export async function floatDefaults(run: RunSql, table: TableName): Promise<readonly string[]> {
  const columns = await run(
    `SELECT column_name AS name FROM information_schema.columns WHERE ${isTableSql(table)}
     AND data_type = 'float' AND column_default IS NOT NULL AND extra NOT LIKE '%GENERATED%'`,
  );
  return await Array.fromAsync(columns, async (column) => {
    const name = String(column['name']);
    const exact = await exactDefault(run, table, { name, type: 'float' });
    return `ALTER ${quoteName(name)} SET DEFAULT ${exact}`;
  });
}

async function readCounters(
  run: RunSql,
  schemas: readonly string[],
): Promise<ReadonlyMap<string, { readonly table: TableName; readonly next: bigint }>> {
  await run('SET autocommit = 1 /*!80003 , information_schema_stats_expiry = 0 */');
  const rows = await run(
    `SELECT table_schema AS owner, table_name AS name, CAST(IFNULL(auto_increment, 1) AS CHAR) AS next
     FROM information_schema.tables
     WHERE table_type = 'BASE TABLE' AND table_schema IN (${['', ...schemas].map(literal).join(', ')})`,
  );
  return new Map(
    rows.map(({ owner, name, next }) => {
      const table = { schema: String(owner), name: String(name) };
      return [tableSql(table), { table, next: BigInt(String(next)) }];
    }),
  );
}
