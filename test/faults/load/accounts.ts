import { eventually } from '../../support/eventually.ts';
import { connectRoot } from '../../support/root-connection.ts';
import type { FaultNode } from '../site.ts';

/** The schema of all workloads. */
export const faultsDatabase = 'faults';

/** An account that may change schemas and other accounts, which the account of apps may not. */
export const changer = { user: 'faults_changer', password: 'changes-accounts' } as const;

/**
 * An account with fresh reads and every kind of limit. It has more sessions than may run at once.
 */
export const limited = {
  user: 'faults_limited',
  password: 'has-limits',
  settings: { staleMs: 0, running: 2, waitMs: 2000, statementTimeoutMs: 3000, breakerMs: 1000 },
} as const;

export async function createAccounts(nodes: readonly FaultNode[]): Promise<void> {
  await eventually(() => makeAccounts(nodes), 'a primary has the accounts of the workloads');
}

/** Creates the accounts as root on the primary. */
async function makeAccounts(nodes: readonly FaultNode[]): Promise<true | null> {
  const { user, password } = changer;
  for (const node of nodes) {
    await using root = await connectRoot(node);
    const [rows] = await root.query('SELECT @@global.super_read_only AS is_read_only');
    if (!JSON.stringify(rows).includes('"is_read_only":0')) continue;
    await root.query(`CREATE USER IF NOT EXISTS ${user} IDENTIFIED BY '${password}'`);
    await root.query(`GRANT ALL ON ${faultsDatabase}.* TO ${user} WITH GRANT OPTION`);
    await root.query(`GRANT CREATE USER ON *.* TO ${user}`);
    await root.query(`GRANT SELECT ON mysql.* TO ${user}`);
    const attribute = JSON.stringify({ binraft: limited.settings });
    await root.query(`CREATE USER IF NOT EXISTS ${limited.user}
      IDENTIFIED BY '${limited.password}' ATTRIBUTE '${attribute}'`);
    await root.query(`GRANT ALL ON ${faultsDatabase}.* TO ${limited.user}`);
    return true;
  }
  return null;
}
