import { messageOf } from '../../base/errors.ts';
import { readClusterAccounts, readGrantTargets } from '../import/cluster-accounts.ts';
import type { ImportTarget } from '../import/cluster-connection.ts';
import { AttemptSession } from '../import/follow/attempt-session.ts';
import { findWithdrawals, type Withdrawal } from '../import/move/account-withdrawals.ts';
import { readAccountStates } from '../import/move/login-check.ts';
import type { MoveDetails } from '../import/move/move-record.ts';
import { passwordOrder } from '../import/move/present-accounts.ts';
import { checkFenced } from '../import/move/source-fence.ts';
import { type RunSql, readValue } from '../import/move/sql.ts';
import { unlogged } from '../import/move/way-back-channel.ts';
import { OldServer } from '../import/old-server.ts';
import { readAccounts } from '../import/read-accounts.ts';

// Before the writes return, the source loses the access that was taken away in the cluster.

interface MoveSides {
  readonly target: ImportTarget;
  readonly details: MoveDetails;
}

const shownMax = 20;

export async function readWithdrawals(
  server: OldServer,
  { target, details }: MoveSides,
): Promise<readonly Withdrawal[]> {
  const { accounts, schemas } = details.imported;
  if (accounts.length === 0) return [];
  const source: RunSql = (sql) => server.query(sql);
  using session = new AttemptSession(target, 'text');
  // The command needs its own account until the end.
  const own = await readValue(source, 'SELECT CURRENT_USER()');
  const switched =
    details.switched ?? accounts.map((name) => ({ source: name, name, password: '', grants: '' }));
  const states = {
    source: await readAccountStates(source),
    cluster: await readAccountStates(session.run),
  };
  return findWithdrawals(
    switched.filter((one) => one.source !== own),
    {
      source: await server.accounts(),
      cluster: await readAccounts(session.run, {}),
      targets: {
        ...(await readClusterAccounts(session, [])),
        ...(await readGrantTargets(server, session.run, { schemas, objects: [] })),
      },
      hasNewerPassword: passwordOrder(states, 'source'),
    },
  );
}

/** Returns what it has done. Rejects unless the source then gives no such access any more. */
export async function withdrawAccess(
  server: OldServer,
  sides: MoveSides,
): Promise<readonly string[]> {
  const due = await readWithdrawals(server, sides);
  if (due.length === 0) return [];
  const errors = await runAtFencedSource(
    server,
    due.flatMap(({ statements }) => statements),
  );
  const left = (await readWithdrawals(server, sides)).map(({ shown }) => `${shown};`);
  if (left.length === 0) return due.map(({ shown }) => shown);
  const more = left.length > shownMax ? ` and ${left.length - shownMax} more` : '';
  throw new Error(
    `the source still gives access that was taken away in the cluster (${errors[0] ?? 'the statements had no effect'}). There, run SET GLOBAL super_read_only = OFF; SET sql_log_bin = 0; ${left.slice(0, shownMax).join(' ')}${more} SET GLOBAL super_read_only = ON; and try again`,
  );
}

/** `read_only` keeps applications out meanwhile. Returns the errors. */
async function runAtFencedSource(
  { address }: OldServer,
  statements: readonly string[],
): Promise<readonly string[]> {
  using server = await OldServer.open(address);
  const run: RunSql = (sql) => server.query(sql);
  const errors: string[] = [];
  await checkFenced(run);
  await run('SET GLOBAL super_read_only = OFF');
  try {
    // A transaction that the cluster lacks would end the way back.
    await unlogged(run, async () => {
      for (const sql of statements)
        await run(sql).catch((thrown) => errors.push(messageOf(thrown)));
    });
  } finally {
    await run('SET GLOBAL super_read_only = ON');
  }
  return errors;
}
