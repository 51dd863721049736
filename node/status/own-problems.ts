import { sizeText } from '../../base/size-text.ts';
import type { VerificationStatus } from '../../mysql-bridge/consistency/verify/verification-status.ts';
import type { BridgeStatus } from '../../mysql-bridge/replication/role/bridge.ts';
import { overdueMsMax } from '../../mysql-bridge/replication/role/freshness.ts';
import type { SnapshotStatus } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import type { DiskStatus, SpaceStatus } from '../cluster/status/node-status.ts';
import type { OwnProblem, ProblemCode } from '../cluster/status/problems.ts';
import { transferKind, transferText } from '../cluster/status/transfer-text.ts';

/** A MySQL that is back within this time needs no operator. */
const passingMsMax = 5000;
/** The warning leaves this much time to get a larger disk. */
const fullInHoursMax = 7 * 24;
/** With less free space than this, a burst of writes can fill the disk. */
const freeBytesLow = 128 * 1024 * 1024;
/** Statements are normally verified within seconds. */
const unverifiedSecondsMax = 60;

/** Failures that name a cause of their own. */
const codes: Readonly<Record<string, ProblemCode>> = {
  DISK_FULL: 'disk-full',
  MYSQL_ACCESS_DENIED: 'wrong-secret',
  PORT_TAKEN: 'port-taken',
};

type Facts = Pick<
  BridgeStatus,
  'complaints' | 'diskFault' | 'failure' | 'replicationStop' | 'state'
> & {
  readonly condition?: BridgeStatus['condition'];
  readonly repeatedCrashes?: BridgeStatus['repeatedCrashes'];
  readonly repair?: BridgeStatus['repair'];
  /** Why the account for applications is missing; null if it exists or is not configured. */
  readonly missingAccount: string | null;
  /** See `AccountWatch.problem`. */
  readonly lostAccounts: string | null;
  /** See `SchemaWatch.problems`. */
  readonly refusedForms?: readonly string[];
  /** See `Freshness.overdueMs`. */
  readonly overdueMs?: number;
  /** See `BridgeStatus.heldBy`. */
  readonly heldBy?: string | null;
  /** Why a changed cluster secret was not accepted. */
  readonly secretProblem: string | null;
  /** See `AccountFiles.faults`. */
  readonly passwordFaults: readonly string[];
  /** See `MemberView.waitsFor`. */
  readonly waitsFor: readonly string[] | null;
  /** See `DiskSpaceWatch.status`. */
  readonly disk: DiskStatus | null;
  readonly space?: SpaceStatus;
  readonly snapshots?: SnapshotStatus | undefined;
  readonly verification?: VerificationStatus | undefined;
  /** The node lacks entries that the leader's log no longer has. */
  readonly isSeeding?: boolean;
};

/** The problems that a node detects in itself, without duplicates. Pure. */
export function ownProblems(all: Facts, nowMs: number): readonly OwnProblem[] {
  const facts = withoutRebuildNotices(all);
  const { diskFault, missingAccount } = facts;
  const problems: OwnProblem[] = [...admissionProblem(facts), ...failureProblem(facts, nowMs)];
  if (diskFault !== null && problems.every(({ code }) => code !== 'disk-full')) {
    problems.push({
      code: diskFault.kind === 'full' ? 'disk-full' : 'disk-fault',
      text: diskFault.text,
    });
  }
  problems.push(...damageProblem(facts));
  if (problems.every(({ code }) => code !== 'disk-full')) problems.push(...freeSpaceProblem(facts));
  problems.push(...snapshotProblem(facts), ...verificationProblems(facts));
  problems.push(...complaintProblems(facts));
  problems.push(...lagProblem(facts));
  if (missingAccount !== null) problems.push({ code: 'no-app-account', text: missingAccount });
  if (facts.lostAccounts !== null)
    problems.push({ code: 'account-hosts', text: facts.lostAccounts });
  for (const text of facts.refusedForms ?? []) problems.push({ code: 'refused-schema', text });
  if (facts.secretProblem !== null)
    problems.push({ code: 'secret-change', text: facts.secretProblem });
  problems.push(...facts.passwordFaults.map((text) => ({ code: 'password-file' as const, text })));
  return problems;
}

/** The problems that every kind of node can have. `failing` is `FailingChecks.faults`. */
export function shellProblems(
  failing: readonly string[],
  isOutOfDescriptors: boolean = false,
): readonly OwnProblem[] {
  const refusal = 'it refuses new connections, because it is close to its limit of open files';
  return [
    ...(isOutOfDescriptors ? [{ code: 'open-files' as const, text: refusal }] : []),
    ...failing.map((text) => ({ code: 'housekeeping' as const, text })),
  ];
}

function complaintProblems(facts: Facts): readonly OwnProblem[] {
  const { complaints, condition, diskFault, replicationStop, verification } = facts;
  // A transient error needs no operator.
  const isWaiting = replicationStop === null || replicationStop.kind === 'passing';
  const waiting = isWaiting ? 'applier-waits' : 'stands-still';
  const code = verification?.reseed ? 'seeding' : waiting;
  return complaints
    .filter((text) => text !== diskFault?.text)
    .map((text) => ({ code: text === condition?.fault?.reason ? 'server-hangs' : code, text }));
}

/** While a clone arrives for a server that is down, its progress says all that matters. */
function withoutRebuildNotices(facts: Facts): Facts {
  const { snapshots, state, failure } = facts;
  if (state.kind !== 'rebuilding' || !snapshots?.fetching?.donor) return facts;
  return { ...facts, complaints: [], failure: (failure?.code ?? '') in codes ? failure : null };
}

function damageProblem({ repair, repeatedCrashes }: Facts): readonly OwnProblem[] {
  if (!repair?.damage)
    return repeatedCrashes ? [{ code: 'server-down', text: repeatedCrashes }] : [];
  const { damage, state, waitsFor } = repair;
  const remedy =
    state === 'given-up' ? 'It keeps its data for now' : 'It is being rebuilt from an intact copy';
  const why = waitsFor === null ? '' : `: ${waitsFor}`;
  return [{ code: 'pages-damaged', text: `${damage.replace(/\.$/, '')}. ${remedy}${why}` }];
}

/** A complaint about replication already says more than the lag does. */
function lagProblem(facts: Facts): readonly OwnProblem[] {
  const { overdueMs = 0, complaints, replicationStop, heldBy } = facts;
  if (overdueMs < overdueMsMax || complaints.length > 0 || replicationStop !== null) return [];
  const cause = heldBy ? `: ${heldBy}` : '';
  const text = `its MySQL is ${Math.floor(overdueMs / 1000)} s behind the primary${cause}`;
  return [{ code: 'behind', text }];
}

export function admissionProblem({ waitsFor }: Pick<Facts, 'waitsFor'>): readonly OwnProblem[] {
  if (waitsFor === null) return [];
  const text =
    waitsFor.length === 0
      ? 'its data directory is new or was emptied: it cannot vote until the other nodes have elected a leader that admits it'
      : `its data directory is empty, and it is waiting for ${waitsFor.join(', ')} to bootstrap the cluster`;
  return [{ code: 'not-admitted', text }];
}

function verificationProblems({
  verification,
  state,
  replicationStop,
}: Facts): readonly OwnProblem[] {
  if (verification === undefined) return [];
  const { findings, reseed, unverifiedSeconds, unverifiedStatements } = verification;
  const isFollowing = state.kind === 'replica' && replicationStop === null && reseed === null;
  if (!isFollowing || unverifiedSeconds < unverifiedSecondsMax) return findings;
  const text = `DDL or account statements that are not verified against the primary yet: ${unverifiedStatements}, the oldest for ${unverifiedSeconds} s`;
  return [{ code: 'not-compared', text }];
}

function seedingProblem({ snapshots, isSeeding, verification }: Facts): OwnProblem | null {
  if (snapshots === undefined) return null;
  const { fetching, fault, wantedFrom } = snapshots;
  const why = fault === null || fetching?.donor ? '' : `: ${fault}`;
  if (fetching === null)
    return isSeeding === true ? { code: 'seeding', text: `it fetches a snapshot${why}` } : null;
  const isNeeded = isSeeding || wantedFrom !== null || verification?.reseed || 'stage' in fetching;
  const text = `it ${transferKind(fetching)}, ${transferText(fetching)}${why}`;
  return isNeeded ? { code: 'seeding', text } : null;
}

function snapshotProblem(facts: Facts): readonly OwnProblem[] {
  const { snapshots, verification, repair } = facts;
  const seeding = seedingProblem(facts);
  if (seeding !== null) return [seeding];
  // A repair says itself why it has no clone yet.
  if (snapshots === undefined || (snapshots.isStanding === false && repair?.cause)) return [];
  const { fault, wantedFrom, isTaking } = snapshots;
  if (isTaking || (fault === null && (wantedFrom === null || verification?.reseed))) return [];
  const what =
    wantedFrom === null
      ? 'its last snapshot failed'
      : 'it has no usable snapshot to rebuild its MySQL from';
  return [{ code: 'no-snapshot', text: fault === null ? what : `${what}: ${fault}` }];
}

export function freeSpaceProblem({
  disk,
  space,
}: Pick<Facts, 'disk' | 'space'>): readonly OwnProblem[] {
  if (space?.level === 'full') {
    const text = 'the disk is full, except for the space that reads and a DROP TABLE need';
    return [{ code: 'disk-full', text }];
  }
  if (disk === null) return [];
  const hours = disk.fullInHours ?? Number.POSITIVE_INFINITY;
  const isSoon = hours <= fullInHoursMax;
  if (!isSoon && disk.freeBytes >= freeBytesLow) return [];
  const when = hours < 48 ? `${hours} hours` : `${Math.round(hours / 24)} days`;
  const state = isSoon ? `will be full in about ${when} at the current rate` : 'is nearly full';
  const [free, log, mysql] = [disk.freeBytes, disk.logBytes, disk.mysqlBytes].map(sizeText);
  const text = `its disk ${state}: ${free} are free, the log takes ${log}, MySQL ${mysql}`;
  return [{ code: 'disk-fills', text }];
}

function failureProblem(
  { failure, repair, repeatedCrashes }: Facts,
  nowMs: number,
): readonly OwnProblem[] {
  if (failure === null) return [];
  const code = codes[failure.code ?? ''];
  if (code !== undefined) return [{ code, text: failure.reason }];
  const isExplained = Boolean(repair?.damage || repeatedCrashes) && failure.code === null;
  if (isExplained || nowMs - failure.sinceMs < passingMsMax) return [];
  return [{ code: 'server-down', text: `its MySQL does not serve: ${failure.reason}` }];
}
