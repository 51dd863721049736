import type { CheckDifference } from '../compare/check-report.ts';
import type { DifferenceEvidence, Ruling } from '../repair/core/verdict.ts';
import type { Round } from './round.ts';
import { isTouched } from './statement-causes.ts';
import type { StatementRun } from './statement-log.ts';
import type { VerificationStatus } from './verification-status.ts';
import { uncomparedTables } from './verified-state.ts';

export interface FormerPrimaryFacts extends Pick<Round, 'peers' | 'runs'> {
  readonly primary: Pick<VerificationStatus, 'guessed' | 'inherited' | 'retried'>;
  /** The nodes that have taken part in the comparison. */
  readonly compared: readonly string[];
}

/** What former primaries say about a difference. A `binraft replay` decision overrides them. */
export function formerPrimaryOn(
  { name, odd }: Pick<CheckDifference, 'name' | 'odd'>,
  earlier: Ruling | undefined,
  { peers, runs, primary, compared }: FormerPrimaryFacts,
): DifferenceEvidence['formerPrimary'] {
  if (runs.some(({ hasDecision }) => hasDecision)) return undefined;
  const ledUpTo = (ids: readonly string[]): number =>
    peers
      .filter(({ id }) => ids.includes(id))
      .reduce((last, { reported }) => Math.max(last, reported?.verification.ledUpTo ?? 0), 0);
  const touches = (isWithin: (run: StatementRun) => boolean): boolean =>
    isTouched(runs.filter(isWithin), name);
  const oddUpTo = ledUpTo(odd);
  const replayed = uncomparedTables(primary, oddUpTo);
  if (replayed === null || replayed.includes(name) || touches(({ first }) => first <= oddUpTo))
    return 'differs';
  const { inherited } = primary;
  if (!inherited || ledUpTo(compared.filter((id) => !odd.includes(id))) > inherited.after)
    return undefined;
  // An object that is compared again has lost the statements of its first comparison.
  const wasUnexplained = earlier !== undefined && earlier !== 'explained';
  const isInherited = touches(
    ({ first, last }) => last > inherited.after && first <= inherited.upTo,
  );
  return wasUnexplained || isInherited ? 'unheard' : undefined;
}
