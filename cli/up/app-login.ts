import { dirname } from 'node:path';
import { utf8 } from '../../base/bytes.ts';
import type { Clock } from '../../base/clock.ts';
import { quoteForShell } from '../../base/shell-quote.ts';
import { findAccount } from '../../mysql-bridge/server/accounts/app-account.ts';
import { isHashOf } from '../../mysql-bridge/server/accounts/stored-password.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { socketPathFor } from '../../mysql-bridge/server/process/socket-path.ts';
import { readRootPassword } from '../../mysql-bridge/storage/snapshot/write-copy.ts';
import { type ClusterStatus, reachedOf } from '../../node/cluster/status/node-status.ts';
import { readPassword } from '../../node/config/secret-files.ts';
import { dataPath } from '../../node/directory/layout.ts';
import type { LocalCluster } from '../setup/local-cluster.ts';

/** The options of the `mysql` client for the account `app`, unless SQL has taken it away. */
export async function appLogin(
  cluster: LocalCluster,
  status: ClusterStatus,
  clock: Clock,
): Promise<string> {
  const password = readPassword(cluster.appPasswordPath);
  const primary = reachedOf(status).find(({ proxy }) => proxy.isGateOpen);
  const node = cluster.nodes.find(({ id }) => id === primary?.node);
  const server = node && dataPath(dirname(node.configPath), 'mysql');
  // If the server cannot be asked, the file is most likely right.
  const isValid = server === undefined || (await admits(server, password, clock).catch(() => true));
  return isValid ? `--user=app --password=${quoteForShell(password)}` : '--user=… --password';
}

/** Reads the account as `root`, because a failed login could lock it, and would be audited. */
async function admits(serverDirectory: string, password: string, clock: Clock): Promise<boolean> {
  const root = { user: 'root', password: (await readRootPassword(serverDirectory)).trim() };
  const endpoint = { kind: 'socket', path: socketPathFor(serverDirectory) } as const;
  const connection = new SqlConnection({ ...root, endpoint }, clock);
  const account = await findAccount(connection, 'app').finally(() => connection.close());
  if (account === null || account.isLocked) return false;
  const matches = await Promise.all(account.hashes.map((hash) => isHashOf(hash, utf8(password))));
  return matches.includes(true);
}
