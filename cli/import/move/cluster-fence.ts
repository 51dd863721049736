import { quoteName } from '../../../base/quote-name.ts';
import { isMoved, type MovedSchemas } from '../../../mysql-bridge/consumers/way-back.ts';
import { quotedAccount, userOf } from '../core/accounts.ts';
import { listSessions } from '../process-list.ts';
import { listEvents, setEvents } from './events.ts';
import { forClusterOnly, type RunSql } from './sql.ts';

/** What is closed in the cluster while the source takes the writes. */
export interface ClusterFence {
  /** The accounts that are locked, as `user@host`. */
  readonly accounts: readonly string[];
  /** The events that are disabled. */
  readonly events: readonly string[];
  /**
   * The schemas that are read-only. Before the cutover there are none, because the import writes.
   */
  readonly schemas: readonly string[];
}

const readOnlyCondition = "options LIKE '%READ ONLY=1%'";

/** Lists only what is open now, so that lifting the fence opens nothing else. */
export async function planClusterFence(
  run: RunSql,
  moved: MovedSchemas,
  imported: readonly string[],
): Promise<ClusterFence> {
  const schemas = await writableSchemas(run, moved);
  const open = await run(
    "SELECT CONCAT(User, '@', Host) AS name FROM mysql.user WHERE account_locked = 'N' AND CONCAT(User, '@', Host) <> CURRENT_USER()",
  );
  const accounts = open.map(({ name }) => String(name)).filter((name) => imported.includes(name));
  return { accounts, events: await listEvents(run, schemas, 'ENABLED'), schemas };
}

export async function writableSchemas(
  run: RunSql,
  moved: MovedSchemas,
): Promise<readonly string[]> {
  return (await listSchemas(run, `NOT (${readOnlyCondition})`)).filter((name) =>
    isMoved(name, moved),
  );
}

/** A read-only schema refuses every account, and MySQL first waits for its open transactions. */
export async function fenceCluster(run: RunSql, fence: ClusterFence): Promise<void> {
  await setAccounts(run, fence.accounts, 'LOCK');
  await setEvents(run, fence.events, 'DISABLE');
  await endSessions(run, fence);
  for (const schema of fence.schemas) await run(forClusterOnly(readOnlySql(schema, true)));
}

export async function openCluster(run: RunSql, fence: ClusterFence): Promise<void> {
  // For a schema that is still writable, the statement would wait for whatever has blocked the
  // fence.
  const closed = await listSchemas(run, readOnlyCondition);
  for (const schema of fence.schemas.filter((name) => closed.includes(name)))
    await run(forClusterOnly(readOnlySql(schema, false)));
  await setAccounts(run, fence.accounts, 'UNLOCK');
  await setEvents(run, fence.events, 'ENABLE');
}

export async function setAccounts(
  run: RunSql,
  accounts: readonly string[],
  wanted: 'LOCK' | 'UNLOCK',
): Promise<void> {
  if (accounts.length > 0) await run(accountLockSql(accounts, wanted));
}

export function accountLockSql(accounts: readonly string[], wanted: 'LOCK' | 'UNLOCK'): string {
  return `ALTER USER IF EXISTS ${accounts.map(quotedAccount).join(', ')} ACCOUNT ${wanted}`;
}

export function readOnlySql(schema: string, isReadOnly: boolean): string {
  return `ALTER SCHEMA ${quoteName(schema)} READ ONLY = ${Number(isReadOnly)}`;
}

export async function listSchemas(run: RunSql, condition = 'TRUE'): Promise<readonly string[]> {
  const rows = await run(
    `SELECT schema_name AS name FROM information_schema.schemata_extensions WHERE ${condition}`,
  );
  return rows.map(({ name }) => String(name));
}

async function endSessions(run: RunSql, { accounts, schemas }: ClusterFence): Promise<void> {
  const users = accounts.map(userOf);
  for (const { id, user, db } of await listSessions(run)) {
    // The session may have ended by itself, or may belong to the node.
    if (users.includes(user) || schemas.some((name) => name === db))
      await run(`KILL ${id}`).catch(() => undefined);
  }
}
