import type { History } from '../history.ts';
import type { Verdict } from '../verdict.ts';

/** The result of a check, as the text, JSON and HTML reports need it. */
export interface Report {
  readonly file: string;
  readonly model: string;
  /** True when nobody named the model. */
  readonly isGuessed: boolean;
  readonly history: History;
  readonly verdict: Verdict;
}
