import { hash } from 'node:crypto';
import { type AccountStep, importedAccounts, type OldAccount } from '../core/accounts.ts';
import type { ImportFinding } from '../core/findings.ts';
import type { ImportPlan } from '../import-plan.ts';
import { accountLockSql } from './cluster-fence.ts';
import type { MoveDetails } from './move-record.ts';

// Imported accounts are locked until the cutover, so that no application writes to the cluster
// early.

const unlocked = ' ACCOUNT UNLOCK';

export function unlockedAccounts(accounts: readonly OldAccount[]): readonly string[] {
  return accounts.filter(({ definition }) => definition.includes(unlocked)).map(({ name }) => name);
}

/** The imported accounts that can log in once the import is complete. */
function usableAccounts({ accounts, accountSteps }: ImportPlan): readonly string[] {
  const usable = new Set(accountSteps.filter(createsUsable).map(({ what }) => what));
  return accounts.filter((name) => usable.has(`account ${name}`));
}

export function withLockedAccounts(plan: ImportPlan): ImportPlan {
  const accountSteps = plan.accountSteps.map((step) =>
    createsUsable(step) ? { ...step, sql: step.sql.replace(unlocked, ' ACCOUNT LOCK') } : step,
  );
  return { ...plan, accountSteps };
}

/** `leftovers` are the accounts of an unfinished import, which has locked them if it followed. */
export function withUnlockedAccounts(plan: ImportPlan, leftovers: readonly string[]): ImportPlan {
  const steps = usableAccounts(plan)
    .filter((name) => leftovers.includes(name))
    .map((name) => ({ what: `account ${name}`, sql: accountLockSql([name], 'UNLOCK') }));
  return { ...plan, accountSteps: [...plan.accountSteps, ...steps] };
}

function createsUsable({ sql }: AccountStep): boolean {
  return sql.startsWith('CREATE USER') && sql.includes(unlocked);
}

export function accountDigests(accounts: readonly OldAccount[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    importedAccounts(accounts, new Set()).map((account) => [
      account.name,
      hash('sha256', JSON.stringify(account), 'base64'),
    ]),
  );
}

export interface AccountReview {
  /** An account that the source has locked or dropped since the copy is not among these. */
  readonly toUnlock: readonly string[];
  readonly notes: readonly ImportFinding[];
}

export function reviewAccounts(
  details: Pick<MoveDetails, 'accountDigests' | 'clusterFence'>,
  now: {
    readonly source: readonly OldAccount[];
    readonly expiredInCluster: readonly string[];
    /** The accounts that the cluster has, and the new names of those that were renamed there. */
    readonly inCluster?: readonly string[];
    readonly renamed?: ReadonlyMap<string, string>;
  },
): AccountReview {
  const [before, after] = [details.accountDigests, accountDigests(now.source)];
  const open = unlockedAccounts(now.source);
  // A cutover that was undone has recorded renamed accounts under their new names.
  const isNewName = (name: string): boolean => !(name in before);
  const toUnlock = details.clusterFence.accounts
    .filter((name) => open.includes(name) || isNewName(name))
    .map((name) => now.renamed?.get(name) ?? name);
  // Locking an account is a common way to stop the writers of a source that cannot be fenced.
  const locked = details.clusterFence.accounts.filter(
    (name) => name in after && !open.includes(name),
  );
  const isRepeated = (name: string): boolean =>
    name in before !== name in after && now.inCluster?.includes(name) === name in after;
  const changed = Object.keys({ ...before, ...after }).filter(
    (name) => before[name] !== after[name] && !locked.includes(name) && !isRepeated(name),
  );
  const unusable = now.expiredInCluster.filter((name) => toUnlock.includes(name));
  const notes = (names: readonly string[], why: string): ImportFinding[] =>
    names.map((what) => ({ kind: 'note', what, why }));
  return {
    toUnlock,
    notes: [
      ...notes(
        changed,
        'created, changed or dropped at the source since the copy; repeat that in the cluster',
      ),
      ...notes(
        locked,
        'locked at the source since the copy, so it stays locked in the cluster; if applications need it, run ALTER USER … ACCOUNT UNLOCK after the cutover',
      ),
      ...[...(now.renamed ?? [])].flatMap(([name, newName]) =>
        notes([name], `renamed to ${newName} in the cluster, which the cutover takes into account`),
      ),
      ...notes(
        unusable,
        "cannot log in to the cluster until you run ALTER USER … IDENTIFIED BY '…' there",
      ),
    ],
  };
}
