import { hash } from 'node:crypto';
import { type AccountStep, importedAccounts, type OldAccount } from '../core/accounts.ts';
import type { ImportFinding } from '../core/findings.ts';
import type { ImportPlan } from '../import-plan.ts';
import { accountLockSql } from './cluster-fence.ts';
import type { MoveDetails } from './move-record.ts';

// Imported accounts are locked until the cutover, so that no application writes to the cluster
// early.

const unlocked = ' ACCOUNT UNLOCK';

/** The imported accounts that can log in once the import is complete. */
export function usableAccounts({ accounts, accountSteps }: ImportPlan): readonly string[] {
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
  details: MoveDetails,
  now: {
    readonly source: readonly OldAccount[];
    readonly lockedInCluster: readonly string[];
  },
): AccountReview {
  const [before, after] = [details.accountDigests, accountDigests(now.source)];
  const open = now.source
    .filter(({ definition }) => definition.includes(unlocked))
    .map(({ name }) => name);
  const toUnlock = details.clusterFence.accounts.filter((name) => open.includes(name));
  const changed = Object.keys({ ...before, ...after }).filter(
    (name) => before[name] !== after[name],
  );
  const unusable = now.lockedInCluster.filter(
    (name) => name in after && open.includes(name) && !toUnlock.includes(name),
  );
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
        unusable,
        "stays locked in the cluster; run ALTER USER … IDENTIFIED BY '…' ACCOUNT UNLOCK",
      ),
    ],
  };
}
