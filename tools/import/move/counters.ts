import { tableSql } from '../../../mysql-bridge/formats/sql/table-sql.ts';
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
  for (const [table, next] of wanted)
    if (next > (found.get(table) ?? next))
      await cluster(forClusterOnly(`ALTER TABLE ${table} AUTO_INCREMENT = ${next}`));
}

async function readCounters(
  run: RunSql,
  schemas: readonly string[],
): Promise<ReadonlyMap<string, bigint>> {
  await run('SET autocommit = 1 /*!80003 , information_schema_stats_expiry = 0 */');
  const rows = await run(
    `SELECT table_schema AS owner, table_name AS name, CAST(IFNULL(auto_increment, 1) AS CHAR) AS next
     FROM information_schema.tables
     WHERE table_type = 'BASE TABLE' AND table_schema IN (${['', ...schemas].map(literal).join(', ')})`,
  );
  return new Map(
    rows.map(({ owner, name, next }) => [
      tableSql({ schema: String(owner), name: String(name) }),
      BigInt(String(next)),
    ]),
  );
}
