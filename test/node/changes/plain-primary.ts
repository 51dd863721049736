import type { Connection } from 'mysql2/promise';
import {
  startTestMySql,
  type TestMySql,
  type TestMySqlOptions,
} from '../../support/mysql-server.ts';

/** One server with the settings of a node, on which commits wait for nobody. */
export async function startPlainPrimary(
  options: TestMySqlOptions = {},
): Promise<TestMySql & { readonly session: Connection }> {
  const mysql = await startTestMySql(options);
  const session = await mysql.connect();
  await session.query(
    `SET GLOBAL rpl_semi_sync_source_enabled = OFF, GLOBAL super_read_only = OFF,
       GLOBAL read_only = OFF, GLOBAL sync_binlog = 0, GLOBAL innodb_flush_log_at_trx_commit = 2`,
  );
  return { ...mysql, session };
}
