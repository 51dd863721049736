import { messageOf } from '../../../base/errors.ts';
import { MySqlServerError } from '../../../mysql-bridge/server/errors.ts';
import { readClusterAccounts, readGrantTargets } from '../cluster-accounts.ts';
import type { ClusterAccounts, OldAccount } from '../core/accounts.ts';
import { changeGrants } from '../core/grants.ts';
import { lackedPrivileges, privilegeSql, privilegesOf } from '../core/privileges.ts';
import { cutoverRefused } from '../errors.ts';
import { AttemptSession } from '../follow/attempt-session.ts';
import type { OldServer } from '../old-server.ts';
import { readAccounts } from '../read-accounts.ts';
import { type AccountUpdate, passwordDigest, updateSteps } from './account-updates.ts';
import { asSwitched, type SwitchedAccount } from './account-withdrawals.ts';
import type { Following } from './following.ts';
import type { PresentAccounts } from './present-accounts.ts';

/**
 * Makes the accounts of the cluster what the source's were when they were read, and compares them.
 * The cluster must have the objects that the source had then.
 */
export async function updateAccounts(
  following: Following,
  server: OldServer,
  accounts: PresentAccounts,
): Promise<readonly SwitchedAccount[]> {
  if (accounts.fingerprint === null) return [];
  const { target, follower, isForced } = following.options;
  const { imported, clusterFence } = following.move.details;
  const { updates, digests, toUnlock } = accounts;
  const { schemas } = follower;
  using session = new AttemptSession(target, 'text');
  const { run } = session;
  const cluster = {
    ...(await readClusterAccounts(session, [])),
    ...(await readGrantTargets(server, run, { schemas, objects: [] })),
  };
  const only = new Set(updates.map(({ name }) => name));
  const before = await readAccounts(run, { only });
  const newSchemas = schemas.filter((name) => !imported.schemas.includes(name));
  const steps = updateSteps(accounts, cluster, { present: before, newSchemas });
  await recordBeginning(following, accounts);
  for (const { what, sql } of steps)
    await run(sql).catch((thrown: unknown) => {
      // With --force, the operator has accepted privileges that cannot be granted.
      if (isForced && thrown instanceof MySqlServerError && sql.startsWith('GRANT ')) return;
      throw notUpdated(what, messageOf(thrown));
    });
  const after = steps.length === 0 ? before : await readAccounts(run, { only });
  const present = new Map(after.map((one) => [one.name, one]));
  const switched = updates.map((update) => {
    const found = present.get(update.name);
    const why = found === undefined ? 'it is missing' : differenceOf(update, found, cluster);
    if (found === undefined || why !== null) throw notUpdated(`account ${update.name}`, `${why}`);
    return asSwitched(update, found);
  });
  await following.record({
    ...digests,
    imported: { schemas, accounts: [...only] },
    clusterFence: { ...clusterFence, accounts: toUnlock },
  });
  return switched;
}

/** After an interruption, these accounts are updated again, whatever the source has by then. */
async function recordBeginning(
  following: Following,
  { updates, dropped }: PresentAccounts,
): Promise<void> {
  const { imported, accountDigests, passwordDigests } = following.move.details;
  const marked = (some: readonly AccountUpdate[]): Record<string, string> =>
    Object.fromEntries(some.map(({ source }) => [source, '']));
  const carried = [...updates, ...dropped].map(({ source, name }) => ({ source, name }));
  const changed = updates.filter(({ action }) => action !== 'keep');
  if (changed.length > 0) await following.options.claimAccounts(changed.map(({ name }) => name));
  await following.record({
    imported: { ...imported, accounts: carried.map(({ name }) => name) },
    renamed: carried.filter(({ source, name }) => source !== name),
    accountDigests: { ...accountDigests, ...marked(changed) },
    passwordDigests: {
      ...passwordDigests,
      ...marked(changed.filter(({ password }) => password !== 'kept')),
    },
  });
}

/** Null if the account gives no access that the source's does not give. */
function differenceOf(
  { account, action, password }: AccountUpdate,
  found: OldAccount,
  cluster: ClusterAccounts,
): string | null {
  if (action === 'keep') return null;
  const hasHexHash = / AS 0x/.test(account.definition);
  if (password === 'set' && hasHexHash && passwordDigest(account) !== passwordDigest(found))
    return 'it has another password than at the source';
  const given = changeGrants(account.grants, cluster).flatMap(({ statements }) => statements);
  // Versions and settings differ in how they spell names.
  const [held, wanted] = [found.grants, given].map((lines) =>
    privilegesOf(lines).map(({ verb, what, on }) => {
      const plain = (text: string): string => text.replaceAll('`', '').toLowerCase();
      return { verb, what: plain(what), on: plain(on) };
    }),
  );
  const [extra] = lackedPrivileges(held ?? [], wanted ?? []).filter(({ verb }) => verb === 'GRANT');
  return extra === undefined ? null : `it still has ${privilegeSql('GRANT', extra, found.name)}`;
}

function notUpdated(what: string, why: string): Error {
  return cutoverRefused(
    `the ${what} could not be made as at the source: ${why}. Correct that on either side, and try again`,
  );
}
