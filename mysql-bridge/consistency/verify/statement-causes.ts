import { splitAccount } from '../../../base/account-name.ts';
import type { CheckDifference } from '../compare/check-report.ts';
import { usersOf } from '../compare/core/account-mentions.ts';
import { joinMentions, type Mentions, mentionTest, wordsOf } from '../compare/core/mentions.ts';
import type { StatementScope } from '../compare/core/statement-scope.ts';
import type { StatementEffect } from './core/statement-effects.ts';
import type { StatementRun } from './statement-log.ts';

// How statements relate to an object, such as the table `shop.orders` or the account `anna@%`.

/** Whether the statements can have caused the whole difference. */
export function canHaveCaused(run: StatementRun, difference: CheckDifference): boolean {
  const { kind, name, what, isOnlyComputed = false } = difference;
  const { definitions } = run.scope;
  if (run.hasDecision) return true;
  if (kind === 'account') {
    // MySQL may have logged the name in another character set.
    const { user } = splitAccount(name);
    return definitions.hasAccounts && mentionTest({ ...definitions, hasUndecoded: true })(user);
  }
  if (!mentionTest(definitions)(name)) return false;
  if (kind !== 'table' || isOnlyComputed) return true;
  return what === 'definition' && effectsOn(run, name).some(({ column }) => column === null);
}

/** The columns that the statements have computed; null if they do not name the table. */
export function computedColumns(run: StatementRun, table: string): readonly string[] | null {
  if (!mentionTest(run.scope.definitions)(table)) return null;
  return [...new Set(effectsOn(run, table).flatMap(({ column }) => column ?? []))];
}

export function effectsOn(
  { effects, scope }: StatementRun,
  name: string,
): readonly StatementEffect[] {
  const renamed = mentionTest(scope.renames)(name) ? mentionTest(scope.renames) : null;
  return effects.filter(
    ({ table }) => name.toLowerCase().endsWith(`.${table}`) || renamed?.(table),
  );
}

/** Whether one of the statements may have changed the object. */
export function isTouched(runs: readonly StatementRun[], name: string): boolean {
  return runs.some(
    ({ scope: { definitions } }) =>
      (definitions.hasAccounts && mayBeAccount(name)) || mentionTest(definitions)(name),
  );
}

/**
 * Whether one of these later statements can make an object look different although it is not. A
 * difference was the same in two reads, between which all servers caught up. Dropped roles cannot
 * cause that in an account that only loses them: by the second read, all servers have that loss.
 * Nor can a `FLUSH PRIVILEGES` that loads no newly written rows, because it takes no change back.
 */
export function mayLookDifferent(later: readonly StatementRun[], name: string): boolean {
  const { users } = usersOf([name]);
  return later.some(({ scope: { definitions, isReload = false } }) => {
    if (isReload) return false;
    const { accounts, hasAccounts } = definitions;
    const isAffected = (user: string): boolean =>
      accounts === undefined || accounts.mayGiveToOthers === true || accounts.users.includes(user);
    return (hasAccounts && users.some(isAffected)) || mentionTest(definitions)(name);
  });
}

export function mentionsOf(names: readonly string[]): Mentions {
  const accounts = { hasAccounts: names.some(mayBeAccount), accounts: usersOf(names) };
  const words = names.flatMap(wordsOf);
  return joinMentions([{ words, names: names.flatMap(partsOf), hasUndecoded: false, ...accounts }]);
}

/** Returns a test of whether a comparison of this scope includes all of an object. */
export function coverTest({ allRows, definitions }: StatementScope): (name: string) => boolean {
  const hasRows = mentionTest(allRows);
  const { hasAccounts, accounts } = definitions;
  const hasUser = (user: string): boolean =>
    hasAccounts && (accounts?.users.includes(user) ?? true);
  return (name) => hasRows(name) && usersOf([name]).users.every(hasUser);
}

/** Any dot may be the one between the schema and the object. */
function partsOf(name: string): readonly string[] {
  const dots = [...name.matchAll(/\./g)];
  return [name, ...dots.flatMap(({ index }) => [name.slice(0, index), name.slice(index + 1)])];
}

function mayBeAccount(name: string): boolean {
  return name.includes('@');
}
