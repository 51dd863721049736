import { readClusterAccounts } from '../cluster-accounts.ts';
import { isUnlocked } from '../core/accounts.ts';
import type { ImportFinding } from '../core/findings.ts';
import { type AccountState, hostFindings, renamedAccounts } from '../login-obstacles.ts';
import type { OldServer } from '../old-server.ts';
import { accountsFingerprint } from '../read-accounts.ts';
import { orphanedObjects } from '../stored-objects.ts';
import { readLoginRules } from '../target.ts';
import {
  type AccountDigests,
  type AccountUpdates,
  type CarriedAccount,
  digestsOf,
  findUpdates,
} from './account-updates.ts';
import type { Following } from './following.ts';
import { checkLogins, readAccountStates } from './login-check.ts';
import type { MoveDetails } from './move-record.ts';
import type { RunSql } from './sql.ts';

/** What a cutover will do to the accounts of a move, and who could log in afterwards. */
export interface PresentAccounts extends AccountUpdates {
  readonly digests: AccountDigests;
  /** Of the source's accounts, from before they were read. Null if the move has no accounts. */
  readonly fingerprint: string | null;
  readonly toUnlock: readonly string[];
  /** Each `missing` finding is a client that could not log in, or a definer that would lack. */
  readonly findings: readonly ImportFinding[];
}

type BothStates = Readonly<Record<'source' | 'cluster', readonly AccountState[]>>;

const actionNotes = {
  create: 'created at the source since the copy; the cutover creates it in the cluster',
  change: 'changed at the source since the copy; the cutover makes it the same in the cluster',
  drop: 'dropped at the source since the copy; the cutover drops it in the cluster',
};

export async function readPresentAccounts(
  { options, move }: Following,
  server: OldServer,
  excused: readonly string[] = [],
): Promise<PresentAccounts> {
  const isWhole = options.named.length === 0;
  const ask: RunSql = (sql) => server.query(sql);
  const fingerprint = isWhole ? await accountsFingerprint(ask) : null;
  const source = isWhole ? await server.accounts() : [];
  const states = {
    source: isWhole ? await readAccountStates(ask) : [],
    cluster: await readAccountStates(options.cluster),
  };
  const found = findUpdates(move.details, {
    source,
    carried: carriedAccounts(move.details, states),
    cluster: await readClusterAccounts({ run: options.cluster }, []),
    hasNewerPassword: passwordOrder(states, 'cluster'),
  });
  const toUnlock = found.updates
    .filter(({ account }) => isUnlocked(account))
    .map(({ name }) => name);
  const after = { ...states, cluster: afterUpdates(states, found) };
  const rules = await readLoginRules(options.target);
  const findings = [
    ...notesOf(found, after.cluster),
    ...lockedNotes(found, move.details),
    ...hostFindings(toUnlock, rules.addresses),
    ...(await orphans(options.cluster, options.follower.schemas, after)),
    ...(await checkLogins(server, options, { ...after, toUnlock, rules, excused })),
  ];
  return { ...found, digests: digestsOf(source), fingerprint, toUnlock, findings };
}

function carriedAccounts(
  { imported, renamed = [] }: MoveDetails,
  states: BothStates,
): readonly CarriedAccount[] {
  const now = renamedAccounts(imported.accounts, states);
  return imported.accounts.map((name) => ({
    source: renamed.find((one) => one.name === name)?.source ?? name,
    name: now.get(name) ?? name,
  }));
}

/** Tells whether an account's password was set on this side later than on the other. */
export function passwordOrder(
  states: BothStates,
  side: keyof BothStates,
): (account: CarriedAccount) => boolean {
  const [theirs, ours] = [states.source, states.cluster].map(
    (all) => new Map(all.map((one) => [one.name, one.passwordChangedSeconds])),
  );
  return ({ source, name }) => {
    const lead = (ours?.get(name) ?? 0) - (theirs?.get(source) ?? 0);
    return side === 'cluster' ? lead > 0 : lead < 0;
  };
}

function afterUpdates(
  states: BothStates,
  { updates, dropped }: AccountUpdates,
): readonly AccountState[] {
  const source = new Map(states.source.map((one) => [one.name, one]));
  const cluster = new Map(states.cluster.map((one) => [one.name, one]));
  for (const { name } of dropped) cluster.delete(name);
  for (const update of updates.filter(({ action }) => action !== 'keep')) {
    const theirs = source.get(update.source);
    if (theirs === undefined) continue;
    const ours = cluster.get(update.name) ?? theirs;
    const { name, user, host } = ours;
    const base = update.password === 'kept' ? ours : theirs;
    const isExpired = base.isExpired || update.password === 'lost';
    cluster.set(name, {
      ...base,
      name,
      user,
      host,
      isExpired,
      needs: theirs.needs,
      isLocked: true,
    });
  }
  return [...cluster.values()];
}

function notesOf(
  { updates, dropped }: AccountUpdates,
  cluster: readonly AccountState[],
): readonly ImportFinding[] {
  const expired = new Set(cluster.filter(({ isExpired }) => isExpired).map(({ name }) => name));
  const notes = updates.flatMap(({ source, name, action, account }) => {
    const isUnusable = expired.has(name) && isUnlocked(account);
    return [
      ...(action === 'keep' ? [] : [actionNotes[action]]),
      ...(name === source
        ? []
        : [`renamed to ${name} in the cluster, which the cutover takes into account`]),
      ...(isUnusable
        ? ["cannot log in to the cluster until you run ALTER USER … IDENTIFIED BY '…' there"]
        : []),
    ].map((why) => ({ what: source, why }));
  });
  const drops = dropped.map(({ source }) => ({ what: source, why: actionNotes.drop }));
  return [...notes, ...drops].map((one) => ({ ...one, kind: 'note' }));
}

/** Locking an account is a common way to stop the writers of a source that cannot be fenced. */
function lockedNotes(
  { updates }: AccountUpdates,
  { clusterFence }: MoveDetails,
): readonly ImportFinding[] {
  const why =
    'locked at the source since the copy, so it stays locked in the cluster; if applications need it, run ALTER USER … ACCOUNT UNLOCK after the cutover';
  const wasOpen = new Set(clusterFence.accounts);
  return updates
    .filter(({ name, account }) => wasOpen.has(name) && !isUnlocked(account))
    .map(({ source }) => ({ kind: 'note', what: source, why }));
}

/** An object whose definer the source lacks too does not run there either. */
async function orphans(
  run: RunSql,
  schemas: readonly string[],
  { source, cluster }: BothStates,
): Promise<readonly ImportFinding[]> {
  return (await orphanedObjects(run))
    .filter(
      ({ schema, definer }) =>
        schemas.includes(schema) && cluster.every(({ name }) => name !== definer),
    )
    .map(({ label, definer }) => ({
      kind: source.some(({ name }) => name === definer) ? 'missing' : 'note',
      what: label,
      why: `cannot run in the cluster, which lacks its definer ${definer}; create that account with its privileges`,
    }));
}
