import {
  isUnlocked,
  keptOptions,
  type OldAccount,
  partsOf,
  passwordStatements,
  quotedAccount,
} from '../core/accounts.ts';
import { changeGrants, type GrantTargets } from '../core/grants.ts';
import { lackedPrivileges, privilegeSql, privilegesOf } from '../core/privileges.ts';
import { type CarriedAccount, digestOf, passwordDigest } from './account-updates.ts';

// Finds the access that was taken away in the cluster since the cutover, and that the source still
// gives. It must not come back when the writes return.

/** A carried account, with digests of what it had in the cluster at the cutover. */
export interface SwitchedAccount extends CarriedAccount {
  readonly password: string;
  readonly grants: string;
}

export interface Withdrawal {
  /** What the operator could run instead. It has no password. */
  readonly shown: string;
  readonly statements: readonly string[];
}

export interface ReturnSides {
  readonly source: readonly OldAccount[];
  readonly cluster: readonly OldAccount[];
  /** How the source's grants were translated. */
  readonly targets: GrantTargets;
  /** Whether an account has got its password at the source later than in the cluster. */
  readonly hasNewerPassword: (account: CarriedAccount) => boolean;
}

export function asSwitched(carried: CarriedAccount, present: OldAccount): SwitchedAccount {
  const { source, name } = carried;
  return { source, name, password: passwordDigest(present), grants: digestOf(present.grants) };
}

export function findWithdrawals(
  switched: readonly SwitchedAccount[],
  sides: ReturnSides,
): readonly Withdrawal[] {
  const [source, cluster] = [sides.source, sides.cluster].map(
    (accounts) => new Map(accounts.map((one) => [one.name, one])),
  );
  return switched.flatMap((one) => {
    const [theirs, ours] = [source?.get(one.source), cluster?.get(one.name)];
    if (theirs === undefined) return [];
    if (ours === undefined) return [removal(one, sides)];
    const now = asSwitched(one, ours);
    return [
      ...(now.password === one.password ? [] : password(theirs, ours, sides.hasNewerPassword(one))),
      ...restrictions(theirs, ours).map(plain),
      ...(now.grants === one.grants ? [] : revokes(theirs, ours, sides.targets).map(plain)),
    ];
  });
}

function plain(sql: string): Withdrawal {
  return { shown: sql, statements: [sql] };
}

/** A renamed account is known by its salted hash. */
function removal(one: SwitchedAccount, { source, cluster }: ReturnSides): Withdrawal {
  const known = new Set(source.map(({ name }) => name));
  const [successor, other] = cluster.filter(
    (account) =>
      !known.has(account.name) &&
      partsOf(account).hash !== undefined &&
      passwordDigest(account) === one.password &&
      isUnlocked(account),
  );
  const quoted = quotedAccount(one.source);
  const isRenamed = successor !== undefined && other === undefined;
  return plain(
    isRenamed ? `RENAME USER ${quoted} TO ${quotedAccount(successor.name)}` : `DROP USER ${quoted}`,
  );
}

/** A password that the operator has set by hand has another salt, so only its time shows that. */
function password(theirs: OldAccount, ours: OldAccount, isNewer: boolean): readonly Withdrawal[] {
  if (passwordDigest(theirs) === passwordDigest(ours)) return [];
  const alter = `ALTER USER ${quotedAccount(theirs.name)}`;
  const hasExtra = theirs.retainedHash !== undefined && ours.retainedHash === undefined;
  const discard = hasExtra ? [plain(`${alter} DISCARD OLD PASSWORD`)] : [];
  const isSame = partsOf(theirs).identified === partsOf(ours).identified;
  if (isNewer || (isSame && hasExtra)) return discard;
  const statements = passwordStatements({ ...ours, name: theirs.name });
  return [...discard, { shown: `${alter} IDENTIFIED BY '…'`, statements }];
}

function restrictions(theirs: OldAccount, ours: OldAccount): readonly string[] {
  const [before, now] = [theirs, ours].map((one) =>
    keptOptions(partsOf(one).options).limits.replace(/ WITH MAX_.*/, ''),
  );
  const isStricter = before !== now && /^REQUIRE (?:NONE|SSL)$/.test(before ?? '');
  const clauses = [
    ...(isStricter && now !== 'REQUIRE NONE' ? [now] : []),
    ...(isUnlocked(theirs) && !isUnlocked(ours) ? ['ACCOUNT LOCK'] : []),
  ];
  return clauses.map((clause) => `ALTER USER ${quotedAccount(theirs.name)} ${clause}`);
}

function revokes(theirs: OldAccount, ours: OldAccount, targets: GrantTargets): readonly string[] {
  const [printed, held] = [privilegesOf(theirs.grants), privilegesOf(ours.grants)];
  const given = privilegesOf(changeGrants(theirs.grants, targets).flatMap((one) => one.statements));
  const lost = lackedPrivileges(given, held).filter(({ verb }) => verb === 'GRANT');
  // This also takes the privileges that a cluster does not give.
  const isEmptied = held.every(({ on }) => on === '') && lost.some(({ on }) => on !== '');
  const all = isEmptied ? [`REVOKE ALL, GRANT OPTION FROM ${quotedAccount(theirs.name)}`] : [];
  const narrowed = lackedPrivileges(held, printed).filter(({ verb }) => verb === 'REVOKE');
  const single = [...lost.filter(({ on }) => on === '' || !isEmptied), ...narrowed].map((one) => {
    // The source may have escaped the wildcards in the name of a schema.
    const { on } = printed.find((other) => other.on.replaceAll(/\\(.)/g, '$1') === one.on) ?? one;
    return privilegeSql('REVOKE', { ...one, on }, theirs.name);
  });
  return [...all, ...single];
}
