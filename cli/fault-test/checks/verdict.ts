import type { Check } from './check.ts';
import { allChecksHeld } from './check.ts';
import type { CheckedRun } from './check-run.ts';
import { countOk } from './completeness.ts';
import type { WritePause } from './pauses.ts';
import { pausesOf } from './pauses.ts';

/** A check that did not hold. */
export interface RunProblem {
  readonly check: string;
  /** True if the cluster broke a guarantee. False if the test could not do its job. */
  readonly isViolation: boolean;
  readonly text: string;
  readonly examples: readonly string[];
}

/** The result of a run in a DBA's terms. `--json` prints these fields. */
export interface RunVerdict {
  readonly verdict: 'passed' | 'failed' | 'inconclusive';
  readonly acknowledgedWrites: number;
  /** The acknowledged writes that nothing overwrites, so that each can be looked up. */
  readonly acknowledgedInserts: number;
  /** How many of those inserts are missing. Null if that could not be found out. */
  readonly lostWrites: number | null;
  readonly unknownWrites: number;
  readonly reads: number;
  readonly staleReads: number;
  readonly otherAnomalies: number;
  readonly longestPauseMs: number;
  readonly pauses: readonly WritePause[];
  /** The worst problem comes first. */
  readonly problems: readonly RunProblem[];
}

const examplesMax = 3;
/** The groups of checks that test the cluster and not the run, the most serious first. */
const guarantees: readonly Check['group'][] = ['history', 'convergence', 'availability'];

export function verdictOf(run: CheckedRun): RunVerdict {
  const { checks, operations } = run;
  const acknowledged = operations.filter(({ isWrite, outcome }) => isWrite && outcome === 'ok');
  const acknowledgedInserts = acknowledged.filter(({ isInsert }) => isInsert).length;
  const problems = rankChecks(checks)
    .filter(({ outcome }) => outcome !== 'held')
    .map(problemOf);
  const unlessFailed = allChecksHeld(checks) ? 'passed' : 'inconclusive';
  const { lost, stale, other } = countAnomalies(checks);
  const isDecided = checks.every(
    ({ group, outcome }) => group !== 'history' || outcome !== 'undecided',
  );
  const missing = isDecided || lost > 0 ? lost : null;
  const pauses = pausesOf(run);
  return {
    verdict: problems.some(({ isViolation }) => isViolation) ? 'failed' : unlessFailed,
    acknowledgedWrites: acknowledged.length,
    acknowledgedInserts,
    lostWrites: run.finalRead.kind === 'schema-lost' ? acknowledgedInserts : missing,
    unknownWrites: operations.filter(({ isWrite, outcome }) => isWrite && outcome === 'info')
      .length,
    reads: countOk(operations) - acknowledged.length,
    staleReads: stale,
    otherAnomalies: other,
    longestPauseMs: pauses[0]?.ms ?? 0,
    pauses,
    problems,
  };
}

/**
 * Sorts by severity: lost writes, wrong answers, stale reads, other violations, undecided, held.
 */
export function rankChecks(checks: readonly Check[]): readonly Check[] {
  const rankOf = (check: Check): number => {
    if (!breaksGuarantee(check)) return guarantees.length + Number(check.outcome === 'held');
    const { lost, stale, other } = countAnomalies([check]);
    const isOnlyStale = stale > 0 && other === 0;
    return lost > 0 ? -1 : guarantees.indexOf(check.group) + (isOnlyStale ? 0.5 : 0);
  };
  return checks.toSorted((one, other) => rankOf(one) - rankOf(other));
}

function breaksGuarantee({ group, outcome }: Check): boolean {
  return outcome === 'violated' && guarantees.includes(group);
}

function countAnomalies(checks: readonly Check[]): Record<'lost' | 'stale' | 'other', number> {
  const found = { lost: 0, stale: 0, other: 0 };
  for (const { anomalies, counts } of checks) {
    for (const [name, listed] of Map.groupBy(anomalies, (anomaly) => anomaly.name)) {
      // A checker lists only the first anomalies of a kind, but counts all of them.
      const count = counts[name] ?? listed.length;
      if (name === 'lost') found.lost += count;
      else if (name === 'stale-read') found.stale += count;
      else found.other += count;
    }
  }
  return found;
}

function problemOf(check: Check): RunProblem {
  const { lost, stale, other } = countAnomalies([check]);
  const findings = [
    ...(lost > 0 ? [`acknowledged writes are missing (${lost})`] : []),
    ...(other > 0 ? [`clients got answers that no single MySQL server could give (${other})`] : []),
    ...(stale > 0
      ? [`reads missed a write that was acknowledged before they began (${stale})`]
      : []),
  ];
  // In the other groups, only the violations say what is wrong.
  const lead = check.group === 'history' ? [findings.join('; ') || check.summary] : [];
  const [text = check.summary, ...examples] = new Set([...lead, ...check.violations]);
  return {
    check: check.name,
    isViolation: breaksGuarantee(check),
    text,
    examples: examples.slice(0, examplesMax),
  };
}
