import { paintOf } from '../../../base/paint.ts';
import type { Terminal } from '../../text/terminal.ts';
import type { CopyingCounts } from '../checks/check-run.ts';
import { overloadText } from '../checks/overload.ts';
import type { RunVerdict } from '../checks/verdict.ts';
import { clockText, countText, durationText } from './summary.ts';

export interface FaultTestResult extends RunVerdict {
  /** These three are null in a user's cluster, whose faults the test does not see. */
  readonly faults: number | null;
  readonly failovers: number | null;
  readonly copying: CopyingCounts | null;
  /** The scratch nodes that stalled by themselves. */
  readonly overloadedNodes: readonly string[];
  /** Time 0 of the pauses and of the report's timeline. */
  readonly startedAt: string;
  readonly seconds: number;
  readonly seed: number;
  /** The path of the HTML report. */
  readonly report: string;
}

export const verdictSentences: Readonly<Record<RunVerdict['verdict'], string>> = {
  passed: 'PASSED: no acknowledged write was lost, and every answer was consistent.',
  failed: 'FAILED: the checks found violations.',
  inconclusive: 'INCONCLUSIVE: no violation was found, but the test is incomplete.',
};

const styles = { passed: 'green', failed: 'red', inconclusive: 'yellow' } as const;

type Figure = readonly [name: string, value: string, note: string];

/** The figures at the end of the command's output, and at the top of the report. */
export function figuresOf(verdict: RunVerdict): readonly Figure[] {
  const {
    lostWrites,
    pauses: [longest],
  } = verdict;
  const cause = longest?.faults.map((fault) => `. ${fault}`).join('') ?? '';
  return [
    [
      'Acknowledged writes',
      countText(verdict.acknowledgedWrites),
      `${countText(verdict.unknownWrites)} more had an unknown outcome`,
    ],
    [
      'Lost writes',
      lostWrites === null ? 'unknown' : countText(lostWrites),
      `of ${countText(verdict.acknowledgedInserts)} inserts that nothing overwrites`,
    ],
    [
      'Stale reads',
      countText(verdict.staleReads),
      `${countText(verdict.reads)} reads were checked`,
    ],
    [
      'Other anomalies',
      countText(verdict.otherAnomalies),
      'such as a lost update or a partial transaction',
    ],
    [
      'Longest pause',
      durationText(verdict.longestPauseMs),
      `at ${clockText(longest?.atMs ?? 0)}${cause}`,
    ],
  ];
}

function copyingFigures({ copying }: FaultTestResult): readonly Figure[] {
  if (copying === null) return [];
  const { clones, clonesHit, compactions } = copying;
  const note = `${clonesHit} hit by a fault; the nodes compacted their logs ${compactions} times`;
  return [['Clones', countText(clones), note]];
}

export function resultText(
  result: FaultTestResult,
  { hasColours }: Pick<Terminal, 'hasColours'>,
): string {
  const figures = [...figuresOf(result), ...copyingFigures(result)].map(
    ([name, value, note]) => `${name.padEnd(19)} ${value.padStart(8)}   ${note}`,
  );
  const problems = result.problems.flatMap(({ check, text, examples }, index) => [
    `${index + 1}. Check "${check}": ${text}`,
    ...examples.map((example) => `     ${example}`),
  ]);
  return [
    '',
    ...figures,
    ...(result.overloadedNodes.length > 0 ? ['', overloadText(result.overloadedNodes)] : []),
    '',
    paintOf(hasColours)(styles[result.verdict], verdictSentences[result.verdict]),
    ...problems,
    '',
    `Report  ${result.report}`,
    `Seed    ${result.seed}`,
  ].join('\n');
}
