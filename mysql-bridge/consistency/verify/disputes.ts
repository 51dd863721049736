import { type CheckDifference, type CheckReport, detailOf } from '../compare/check-report.ts';
import { type DifferenceEvidence, mayReseed, type Ruling, ruleOn } from '../repair/core/verdict.ts';
import { mayHaveChanged, objectOf } from './changed-objects.ts';
import type { RetriedRows } from './core/retried-rows.ts';
import { canHaveCaused, isTouched } from './statement-causes.ts';
import type { StatementRun } from './statement-log.ts';
import type {
  Dispute,
  OpenObject,
  VerificationFinding,
  VerifiedPeer,
} from './verification-status.ts';

// The primary's list of differences for which it has requested no reseed.

/** The list is part of a node's status. The comparison before any reseed finds the others again. */
const disputesMax = 100;

/**
 * Adds the disputes of former primaries, and leaves out replicas that were removed or whose data is
 * being replaced anyway.
 */
export function gatherDisputes(
  own: readonly Dispute[],
  self: string,
  peers: readonly VerifiedPeer[],
): readonly Dispute[] {
  const all = new Map(own.map((dispute) => [dispute.name, dispute]));
  for (const { id, reported } of peers) {
    const theirs = reported?.verification.disputes ?? [];
    // A statement that explains a difference is still unverified, and is verified again. But
    // verification has moved on if another dispute forbade the reseed.
    const isStillUnverified = mayReseed(theirs);
    for (const dispute of theirs) {
      const { name, ruling } = dispute;
      if (all.has(name) || (ruling === 'explained' && isStillUnverified)) continue;
      all.set(name, takenOver(dispute, id, self));
    }
  }
  const staying = peers
    .filter(({ reported }) => !reported?.verification.reseed)
    .map(({ id }) => id);
  return [...all.values()]
    .map((dispute) => ({ ...dispute, odd: dispute.odd.filter((id) => staying.includes(id)) }))
    .filter(({ odd }) => odd.length > 0);
}

/** A change of the primary decides nothing, unless the former one doubted its own data. */
function takenOver(dispute: Dispute, former: string, self: string): Dispute {
  const { name, detail, odd, ruling, isInDoubt } = dispute;
  const isAgainstSelf = odd.includes(self);
  const isContested = (isAgainstSelf || ruling === 'contested') && isInDoubt !== true;
  const others = isAgainstSelf ? [former] : odd;
  return { name, detail, odd: others, ruling: isContested ? 'contested' : 'tied' };
}

/** Adds the findings of a check. They forbid repairs until verification has ruled on them. */
export function withNewDisputes(
  known: readonly Dispute[],
  found: readonly Omit<Dispute, 'ruling'>[],
): readonly Dispute[] {
  const added = found
    .filter(({ name }) => known.every((dispute) => dispute.name !== name))
    .map(({ name, detail, odd }): Dispute => ({ name, detail, odd, ruling: 'tied', isNew: true }));
  return [...known, ...added].slice(0, disputesMax);
}

export interface ComparedRound {
  readonly report: CheckReport;
  /** Whether the comparison was to include the definition and the rows of an object. */
  readonly covers: (name: string) => boolean;
  readonly statements: StatementRun | null;
  /** The statements that came after the round began. */
  readonly later: readonly StatementRun[];
  /** The careful retries of every member that has a server. */
  readonly retried: ReadonlyMap<string, RetriedRows | null>;
  readonly formerPrimary?: (
    difference: CheckDifference,
    earlier: Ruling | undefined,
  ) => DifferenceEvidence['formerPrimary'];
  readonly isPrimaryInDoubt?: boolean;
}

/** The list after a comparison. The disputes that forbid a reseed come first. */
export function updateDisputes(
  known: readonly Dispute[],
  round: ComparedRound,
): readonly Dispute[] {
  const { report, statements, later, retried } = round;
  const { differences, notCompared, nodes } = report;
  const unsettled = new Set([...differences, ...notCompared].map(({ name }) => name));
  const absentOf = (odd: readonly string[]): string[] => odd.filter((id) => !nodes.includes(id));
  // Definitions are read as they are now, so a later statement can make them look different.
  const certain = differences.filter((one) => !mayHaveChanged(later, objectOf(one)));
  const found = certain.map((difference): Dispute => {
    const { name, odd } = difference;
    const earlier = known.find((dispute) => dispute.name === name);
    const ruled = earlier?.isNew ? undefined : earlier;
    const retriedBy = nodes.filter((id) => retried.get(id)?.tables?.includes(name));
    const ruling = ruleOn({
      odd,
      primary: report.primary ?? '',
      comparedCount: nodes.length,
      serverCount: retried.size,
      isFromStatement: statements !== null && canHaveCaused(statements, difference),
      formerPrimary: round.formerPrimary?.(difference, ruled?.ruling),
      retriedBy,
      isPrimaryIntact: difference.index?.isPrimaryIntact === true,
      earlier: ruled?.ruling,
    });
    const allOdd = new Set([...odd, ...absentOf(earlier?.odd ?? [])]);
    const hasOtherCause = retriedBy.length > 0 || isTouched(statements ? [statements] : [], name);
    const isInDoubt = (ruled ? ruled.isInDoubt : round.isPrimaryInDoubt) && !hasOtherCause;
    const detail = detailOf(difference);
    return { name, detail, odd: [...allOdd], ruling, ...(isInDoubt && { isInDoubt }) };
  });
  const kept = known
    .filter(({ name }) => found.every((dispute) => dispute.name !== name))
    .map((dispute): Dispute => {
      const isEqual = round.covers(dispute.name) && !unsettled.has(dispute.name);
      if (!isEqual) return dispute;
      // The difference may have stopped the replica, which then takes part in no comparison again.
      const isOutvoted = dispute.ruling === 'tied' && 2 * nodes.length > retried.size;
      return { ...dispute, odd: absentOf(dispute.odd), ...(isOutvoted && { ruling: 'outvoted' }) };
    });
  return [...kept, ...found]
    .filter(({ odd }) => odd.length > 0)
    .toSorted((left, right) => Number(mayReseed([left])) - Number(mayReseed([right])))
    .slice(0, disputesMax);
}

/**
 * Whether this comparison supports a repair. A dispute keeps its old ruling while a later statement
 * names its object, but no data may be replaced on the strength of that ruling alone.
 */
export function supportsRepair(disputes: readonly Dispute[], round: ComparedRound): boolean {
  const isDisputed = ({ name }: CheckDifference): boolean =>
    disputes.some((dispute) => dispute.name === name);
  const report = { ...round.report, differences: round.report.differences.filter(isDisputed) };
  return (
    mayReseed(disputes) && mayReseed(updateDisputes(disputes, { ...round, report, later: [] }))
  );
}

/** A primary that doubts its own data gives way to the majority, so those disputes are left out. */
export function disputedObjects(disputes: readonly Dispute[]): readonly OpenObject[] {
  return disputes
    .filter(({ ruling, isInDoubt }) => !(isInDoubt && ruling === 'contested'))
    .map(({ name, odd }) => ({
      name,
      reason: `it differs between the primary and ${odd.join(', ')}`,
      isLasting: true,
    }));
}

export function disputeFindings(disputes: readonly Dispute[]): readonly VerificationFinding[] {
  const isDecided = mayReseed(disputes);
  return disputes.map(({ name, odd }) => {
    const text = `${name} differs between the primary and ${odd.join(', ')}`;
    return isDecided
      ? { code: 'not-compared', text: `${text}. A repair is under way` }
      : { code: 'nodes-differ', text: `${text}. All nodes keep their data until you choose` };
  });
}
