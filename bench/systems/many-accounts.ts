import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { unlessAborted } from '../../base/unless-aborted.ts';
import type { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import { eventually } from '../../test/support/eventually.ts';
import type { Turn } from '../environment.ts';
import { withSql } from '../sql.ts';

const timeoutMs = 300_000;

/** Adds accounts that nobody uses. Resolves when the nodes have no more work with them. */
export async function addAccounts(
  turn: Turn,
  cluster: BinraftCluster,
  count: number,
): Promise<void> {
  const names = Array.from({ length: count }, (_, number) => `customer${number}`);
  const { ports } = await unlessAborted(turn.signal, cluster.leader());
  const secret = await readFile(join(cluster.directory, 'administrator.password'), 'utf8');
  const administrator = { port: ports.readWrite, user: 'administrator', password: secret.trim() };
  // One statement, so that the nodes verify the accounts only once.
  const sql = `CREATE USER ${names.join(', ')} ACCOUNT LOCK`;
  const creating = withSql(administrator, turn.clock, (query) => query(sql, timeoutMs));
  await unlessAborted(turn.signal, creating);
  const allVerified = async (): Promise<true | null> => {
    const statuses = await cluster.settled();
    return statuses.every(({ verification }) => verification?.unverifiedStatements === 0) || null;
  };
  await unlessAborted(turn.signal, eventually(allVerified, 'the accounts are verified', timeoutMs));
}
