import type { CheckReport } from '../compare/check-report.ts';
import type { Recheck } from './recheck-schedule.ts';
import type { StatementRun } from './statement-log.ts';
import type { VerifiedPeer } from './verification-status.ts';
import { hasStatements } from './verified-state.ts';

// Which replicas take part in a round of verification.

export interface RoundMembers {
  readonly replicas: readonly string[];
  /** The round covers the statements after this log index. */
  readonly after: number;
  /** The replicas that need all of these statements. Without them, a smaller round will do. */
  readonly furthestBehind: readonly string[];
}

/** One comparison of the primary with the replicas that are ready for it. */
export interface Round extends RoundMembers {
  readonly upTo: number;
  /** The statements of the log, and those of the postponed objects that are due. */
  readonly runs: readonly StatementRun[];
  /** All of `runs`, merged. */
  readonly statements: StatementRun | null;
  readonly recheck: Recheck | null;
  /** All other servers, as they were when the round was planned. */
  readonly peers: readonly VerifiedPeer[];
  readonly signal: AbortSignal;
}

/**
 * Null when no replica both needs a round and is ready for one. A replica that needs none takes
 * part too: it shows whether another one is slow, and who is right about a difference.
 */
export function chooseMembers(
  peers: readonly VerifiedPeer[],
  primary: {
    readonly verifiedIndex: number;
    readonly firstUnverified: number | undefined;
    /** See `Verifier`. */
    readonly owed: ReadonlyMap<string, number>;
  },
): RoundMembers | null {
  const { verifiedIndex: own, firstUnverified, owed } = primary;
  const ready = peers.filter(mayBeCompared).flatMap(({ id, reported }) => {
    if (reported === null) return [];
    const { verifiedIndex } = reported.verification;
    const first =
      firstUnverified ?? (hasStatements(reported.verification) ? verifiedIndex + 1 : null);
    if (first === null && !owed.has(id)) return [{ id, from: Infinity }];
    // A replica that is still busy with a long ALTER TABLE must not hold up the others. One that
    // lacks only rows takes part, because under load it is always a few entries behind.
    if (first !== null && reported.appliedIndex < first) return [];
    return [{ id, from: Math.min(own, verifiedIndex, owed.get(id) ?? own) }];
  });
  const after = Math.min(...ready.map(({ from }) => from));
  if (after === Infinity) return null;
  const furthestBehind = ready.filter(({ from }) => from === after).map(({ id }) => id);
  return { replicas: ready.map(({ id }) => id), after, furthestBehind };
}

/** Other versions may run a statement differently, and no reseed between them could cure that. */
export function pauseReason(peers: readonly VerifiedPeer[], mysqlVersion: string): string | null {
  for (const { id, reported } of peers) {
    if (reported === null) continue;
    if (reported.mysqlVersion !== mysqlVersion) return `${id} runs MySQL ${reported.mysqlVersion}`;
  }
  return null;
}

/** While repairs pause, a difference leaves its object unverified. */
export function withoutVerdicts(report: CheckReport, pausedBecause: string): CheckReport {
  const open = report.differences.map(({ name, odd }) => ({
    name,
    node: null,
    reason: `it differs on ${odd.join(', ')}, and is not repaired while ${pausedBecause}`,
  }));
  return { ...report, differences: [], notCompared: [...report.notCompared, ...open] };
}

/** The lowest index up to which a running replica is verified; null if all are up to date. */
export function slowestIndexOf(peers: readonly VerifiedPeer[]): number | null {
  const indexes = peers.flatMap(({ reported }) =>
    reported?.role === 'replica' && hasStatements(reported.verification)
      ? reported.verification.verifiedIndex
      : [],
  );
  return indexes.length === 0 ? null : Math.min(...indexes);
}

export function mayBeCompared({ reported }: VerifiedPeer): boolean {
  return reported?.isCurrent === true && reported.verification.reseed === null;
}
