import type { Find } from './finds.ts';
import type { Step } from './generator/choices.ts';
import type { Answer } from './sessions.ts';
import type { Statement } from './statement.ts';

/** What happens to the cluster after the last statement of a case. */
export type Ending = 'none' | 'kill' | 'restore';

/** The result of running and checking one case. */
export interface Verdict {
  readonly statements: readonly Statement[];
  /** The answers of the system under test. */
  readonly answers: readonly Answer[];
  /** False if, for example, a race ended the comparison with the plain server early. */
  readonly isFullyCompared: boolean;
  readonly finds: readonly Find[];
  /** What is counted but is not a failure: retries, and faults that the plain server has shown. */
  readonly documented: readonly Find[];
  /** The documented refusals, of the cluster and of its change stream. */
  readonly refusals: readonly Find[];
}

/** Servers that run case after case. */
export interface CaseRunner extends AsyncDisposable {
  check(steps: readonly Step[], ending?: Ending): Promise<Verdict>;
  /**
   * A quicker verdict, for shrinking. `known` holds verdicts by their statements, so that none of
   * them has to be tried twice.
   */
  checkOnce(steps: readonly Step[], known: Map<string, Verdict>, ending?: Ending): Promise<Verdict>;
}

/** A case that crashes a plain server has no right outcome, so the cluster does not run it. */
export function crashVerdict({
  statements,
  answers,
}: Pick<Verdict, 'statements' | 'answers'>): Verdict {
  const crash = { kind: 'the plain server crashes', details: [] };
  return {
    statements,
    answers,
    isFullyCompared: false,
    finds: [],
    documented: [crash],
    refusals: [],
  };
}

export function successCount({ answers }: Verdict): number {
  return answers.filter(({ outcome }) => outcome === 'OK').length;
}
