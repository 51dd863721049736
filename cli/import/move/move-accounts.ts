import { type AccountStep, isUnlocked, type OldAccount } from '../core/accounts.ts';
import type { ImportPlan } from '../import-plan.ts';
import { accountLockSql } from './cluster-fence.ts';

// Imported accounts are locked until the cutover, so that no application writes to the cluster
// early.

const unlocked = ' ACCOUNT UNLOCK';

export function unlockedAccounts(accounts: readonly OldAccount[]): readonly string[] {
  return accounts.filter(isUnlocked).map(({ name }) => name);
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
