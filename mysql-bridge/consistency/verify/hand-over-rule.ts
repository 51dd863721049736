import { mayReseed } from '../repair/core/verdict.ts';
import type { VerificationStatus } from './verification-status.ts';
import { hasPassed, uncomparedTables, unverifiedText } from './verified-state.ts';

// The rule for every planned handover: it makes no disputed or unverified data the primary's. Pure.

export interface HandOverFacts {
  readonly primary: VerificationStatus;
  readonly successor: string;
  /** Null if the successor does not answer. */
  readonly reported: {
    readonly isApplied: boolean;
    readonly verification: VerificationStatus;
  } | null;
  /** Everything up to this log index must be verified. */
  readonly index: number;
  /** Nothing can commit any more. Before that, objects that keep changing cannot be verified. */
  readonly isFinal: boolean;
}

export interface HandOverObstacle {
  /** It says what to do. */
  readonly text: string;
  /** Waiting for some seconds would not help. */
  readonly isLasting: boolean;
}

const tryAgain = 'Try again when `binraft status` no longer shows that';

export function handOverObstacle(facts: HandOverFacts): HandOverObstacle | null {
  const { primary, successor, reported, index, isFinal } = facts;
  const lasting = lastingObstacle(facts);
  if (lasting !== null) return { text: lasting, isLasting: true };
  const passing = (text: string): HandOverObstacle => ({ text, isLasting: false });
  if (reported === null) return passing(`${successor} does not say whether its data is verified`);
  const { isApplied, verification } = reported;
  if (isFinal && !isApplied) return passing(`${successor} has not applied the whole log yet`);
  const isVerified =
    hasPassed(verification, index) &&
    uncomparedTables(verification, index)?.length === 0 &&
    !(isFinal && verification.open?.length);
  // A dispute that is not about the successor is open on the primary alone.
  const isDisputed = (name: string): boolean => primary.disputes.some((one) => one.name === name);
  const postponed = isFinal ? primary.open?.find(({ name }) => !isDisputed(name)) : undefined;
  if (isVerified && postponed === undefined) return null;
  const what = unverifiedText(verification) ?? postponed?.name;
  return passing(`not verified on ${successor} yet: ${what}. ${tryAgain}`);
}

function lastingObstacle({ primary, successor, reported }: HandOverFacts): string | null {
  const { disputes, open = [] } = primary;
  const isDecided = mayReseed(disputes);
  for (const { name, reason, isLasting } of open) {
    const dispute = disputes.find((one) => one.name === name);
    if (dispute === undefined && isLasting)
      return `${name} could not be verified: ${reason}. Remove that cause, or choose the data to keep with \`binraft repair\``;
    if (dispute !== undefined && !isDecided)
      return `${name} differs between the primary and ${dispute.odd.join(', ')}. First choose the data to keep with \`binraft repair\``;
    if (dispute?.odd.includes(successor))
      return `${name} differs on ${successor}, which is being repaired. ${tryAgain}`;
  }
  const { differsIn = [], reseed = null } = reported?.verification ?? {};
  return differsIn.length > 0 || reseed !== null
    ? `the data of ${successor} differs, and is being repaired. ${tryAgain}`
    : null;
}
