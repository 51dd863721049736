import { hash } from 'node:crypto';
import { quoteName } from '../../../base/quote-name.ts';
import {
  type AccountStep,
  accountName,
  type ClusterAccounts,
  canHavePassword,
  importedAccounts,
  isUnlocked,
  keptOptions,
  type OldAccount,
  partsOf,
  passwordStatements,
  planAccounts,
  quotedAccount,
} from '../core/accounts.ts';
import { changeGrants } from '../core/grants.ts';
import { isOnRoutine, lackedPrivileges, privilegeSql, privilegesOf } from '../core/privileges.ts';

// Brings the accounts of a move up to date before the cutover. An account that has changed at the
// source becomes as it is there. Any other keeps what the operator has done to it in the cluster.

/** Digests by `user@host`. An empty one marks an account whose update was begun. */
export interface AccountDigests {
  readonly accountDigests: Readonly<Record<string, string>>;
  /** Without a digest, a password counts as changed. */
  readonly passwordDigests?: Readonly<Record<string, string>> | undefined;
}

/** An account that the move has brought. RENAME USER may have given it another `name`. */
export interface CarriedAccount {
  readonly source: string;
  readonly name: string;
}

export interface AccountUpdate extends CarriedAccount {
  /** As it is at the source, under its name in the cluster. */
  readonly account: OldAccount;
  readonly action: 'create' | 'change' | 'keep';
  /** `lost`: the cluster cannot read the source's password, so the account gets none. */
  readonly password: 'set' | 'kept' | 'lost';
}

export interface AccountUpdates {
  readonly updates: readonly AccountUpdate[];
  readonly dropped: readonly CarriedAccount[];
}

export interface AccountSides {
  readonly source: readonly OldAccount[];
  readonly carried: readonly CarriedAccount[];
  /** `existing` are all accounts of the cluster. */
  readonly cluster: ClusterAccounts;
  /** Whether an account has got its password in the cluster later than at the source. */
  readonly hasNewerPassword: (account: CarriedAccount) => boolean;
}

const receiver = new RegExp(`( (?:TO|FROM) )${accountName}(?=(?: WITH [\\w ]+)?$)`);
const withoutLimits = `WITH MAX_QUERIES_PER_HOUR 0 MAX_UPDATES_PER_HOUR 0 MAX_CONNECTIONS_PER_HOUR 0
  MAX_USER_CONNECTIONS 0 FAILED_LOGIN_ATTEMPTS 0 PASSWORD_LOCK_TIME 0`;

export function digestsOf(accounts: readonly OldAccount[]): AccountDigests {
  const imported = importedAccounts(accounts, new Set());
  const each = (digest: (account: OldAccount) => string): Record<string, string> =>
    Object.fromEntries(imported.map((account) => [account.name, digest(account)]));
  return { accountDigests: each(digestOf), passwordDigests: each(passwordDigest) };
}

export function digestOf(value: unknown): string {
  return hash('sha256', JSON.stringify(value), 'base64');
}

export function passwordDigest(account: OldAccount): string {
  return digestOf([partsOf(account).identified, account.retainedHash]);
}

export function findUpdates(earlier: AccountDigests, sides: AccountSides): AccountUpdates {
  const { source, carried, cluster } = sides;
  const names = new Map(carried.map((one) => [one.source, one.name]));
  const updates = importedAccounts(source, new Set()).flatMap((account): AccountUpdate[] => {
    const name = names.get(account.name) ?? account.name;
    const action = actionOf(earlier.accountDigests[account.name], {
      now: digestOf(account),
      isCarried: names.has(account.name),
      exists: cluster.existing.has(name),
    });
    if (action === null) return [];
    const pair = { source: account.name, name };
    const isSame = earlier.passwordDigests?.[account.name] === passwordDigest(account);
    const isReadable = canHavePassword(account, cluster);
    const isKept =
      action === 'keep' ||
      (action === 'change' && (isSame || (!isReadable && sides.hasNewerPassword(pair))));
    const other = isReadable ? 'set' : 'lost';
    return [{ ...pair, action, account: named(account, name), password: isKept ? 'kept' : other }];
  });
  const present = new Set(source.map(({ name }) => name));
  return { updates, dropped: carried.filter((one) => !present.has(one.source)) };
}

/** Null for an account that the cluster has of its own, or that was dropped there. */
function actionOf(
  before: string | undefined,
  { now, isCarried, exists }: { now: string; isCarried: boolean; exists: boolean },
): AccountUpdate['action'] | null {
  if (!exists) return before === undefined || before === '' ? 'create' : null;
  if (!isCarried) return null;
  return before === now ? 'keep' : 'change';
}

function named(account: OldAccount, name: string): OldAccount {
  if (name === account.name) return account;
  const grants = account.grants.map((grant) =>
    grant.replace(receiver, (_, word) => word + quotedAccount(name)),
  );
  return { ...account, name, grants };
}

/**
 * The steps can be repeated, and leave the accounts locked. `present` are the accounts as the
 * cluster has them, and `newSchemas` were created since the copy.
 */
export function updateSteps(
  { updates, dropped }: AccountUpdates,
  cluster: ClusterAccounts,
  known: { readonly present: readonly OldAccount[]; readonly newSchemas: readonly string[] },
): readonly AccountStep[] {
  const grants = new Map(known.present.map((one) => [one.name, one.grants]));
  const withAction = (action: AccountUpdate['action']): readonly AccountUpdate[] =>
    updates.filter((one) => one.action === action);
  const planned = (some: readonly AccountUpdate[]): readonly AccountStep[] =>
    planAccounts(
      some.map(({ account }) => locked(account)),
      { ...cluster, existing: new Set(), isFollowing: true },
    ).steps;
  const isCreation = ({ what }: AccountStep): boolean => what.startsWith('account ');
  const stepsOf = (name: string, statements: readonly string[]): readonly AccountStep[] =>
    statements.map((sql) => ({ what: `account ${name}`, sql }));
  return [
    ...dropped.flatMap(({ name }) => stepsOf(name, [`DROP USER IF EXISTS ${quotedAccount(name)}`])),
    ...withAction('change').flatMap((one) =>
      stepsOf(one.name, [
        ...emptying(one.name, grants.get(one.name), dropped),
        ...alteration(one, cluster),
      ]),
    ),
    ...planned(withAction('create')).filter(isCreation),
    ...planned(updates.filter(({ action }) => action !== 'keep')).filter((one) => !isCreation(one)),
    ...withAction('keep').flatMap(({ name, account }) =>
      lostGrants(account, grants.get(name) ?? [], { ...known, cluster }),
    ),
  ];
}

function locked(account: OldAccount): OldAccount {
  if (!isUnlocked(account)) return account;
  return { ...account, definition: account.definition.replace(' ACCOUNT UNLOCK', ' ACCOUNT LOCK') };
}

/** The account is not dropped, because a role would then be taken from all its holders. */
function emptying(
  name: string,
  grants: readonly string[] | undefined,
  dropped: readonly CarriedAccount[],
): readonly string[] {
  const quoted = quotedAccount(name);
  const roles = privilegesOf(grants ?? []).filter(
    ({ on, what }) => on === '' && dropped.every((one) => quotedAccount(one.name) !== what),
  );
  return [
    `ALTER USER ${quoted} ${withoutLimits} ACCOUNT LOCK`,
    `ALTER USER ${quoted} DEFAULT ROLE NONE`,
    `REVOKE ALL, GRANT OPTION FROM ${quoted}`,
    ...roles.map((role) => privilegeSql('REVOKE', role, name)),
  ];
}

function alteration(
  { name, account, password }: AccountUpdate,
  cluster: ClusterAccounts,
): readonly string[] {
  const alter = `ALTER USER ${quotedAccount(name)}`;
  const { options } = partsOf(locked(account));
  if (canHavePassword(account, cluster))
    return [...(password === 'set' ? passwordStatements(account) : []), alter + options];
  const { limits, lifetime, later } = keptOptions(options);
  const lost = [
    `${alter} DISCARD OLD PASSWORD`,
    `${alter} IDENTIFIED WITH caching_sha2_password BY RANDOM PASSWORD PASSWORD EXPIRE`,
  ];
  const isExpired = password === 'kept' && options.includes(' PASSWORD EXPIRE ACCOUNT');
  return [
    `${alter} ${limits} ${lifetime} ACCOUNT LOCK${later}`,
    ...(password === 'lost' ? lost : []),
    ...(isExpired && partsOf(account).hash !== undefined ? [`${alter} PASSWORD EXPIRE`] : []),
  ];
}

/** Grants end with a routine that is dropped and created again. A pattern covers new schemas. */
function lostGrants(
  { name, grants }: OldAccount,
  present: readonly string[],
  {
    cluster,
    newSchemas,
  }: { readonly cluster: ClusterAccounts; readonly newSchemas: readonly string[] },
): readonly AccountStep[] {
  const targets = newSchemas.map((schema) => `${quoteName(schema)}.*`);
  const wanted = privilegesOf(
    changeGrants(grants, cluster).flatMap((one) => one.statements),
  ).filter((one) => one.verb === 'GRANT' && (isOnRoutine(one) || targets.includes(one.on)));
  return lackedPrivileges(wanted, privilegesOf(present)).map((one) => ({
    what: `privileges of ${name}`,
    sql: privilegeSql('GRANT', one, name),
  }));
}
