import { checkHistory } from '../../check-history/check-history.ts';
import type { History, Operation } from '../../check-history/history.ts';
import { readHistory } from '../../check-history/parse/read-history.ts';
import { withTextFile } from '../../check-history/parse/text-file.ts';
import type { Anomaly, Verdict } from '../../check-history/verdict.ts';
import type { RecordedStream } from '../load/load.ts';
import type { Check } from './check.ts';

export function readStream(file: string): History {
  return withTextFile(file, (source) => readHistory(source, { format: 'jsonl', name: file }));
}

/** Null if the stream has no rule. `tolerated` names anomalies that are not violations. */
export async function checkStream(
  { stream, rule }: Pick<RecordedStream, 'stream' | 'rule'>,
  history: History,
  tolerated: readonly string[] = [],
): Promise<Check | null> {
  if (rule === null) return null;
  const { verdict } = await checkHistory(history, rule);
  const needed = requiredOperations(history.operations);
  const check = checkOf(stream, verdict, tolerated, rule.claim);
  if (needed.length === 0 || check.outcome !== 'held') return check;
  return { ...check, outcome: 'undecided', summary: needed.join('; '), violations: needed };
}

function checkOf(
  stream: string,
  verdict: Verdict,
  tolerated: readonly string[],
  claim = 'no anomaly',
): Check {
  const base = { group: 'history', name: stream, violations: [], anomalies: [] } as const;
  if (verdict.kind === 'undecided') {
    return { ...base, outcome: 'undecided', summary: verdict.reason, counts: {} };
  }
  const counts = Object.fromEntries(verdict.counts);
  if (verdict.kind === 'valid') return { ...base, outcome: 'held', summary: claim, counts };
  const names = [...new Set(verdict.anomalies.map(({ name }) => name))].sort();
  const forbidden = names.filter((name) => !tolerated.includes(name));
  if (forbidden.length === 0) {
    return { ...base, outcome: 'held', summary: `as the control: ${names.join(', ')}`, counts };
  }
  const anomalies = verdict.anomalies.filter(({ name }) => forbidden.includes(name));
  return {
    ...base,
    outcome: 'violated',
    summary: forbidden.join(', '),
    counts,
    violations: anomalies.map(sentenceOf),
    anomalies,
  };
}

function sentenceOf({ name, explanation }: Anomaly): string {
  return `${name}: ${explanation}`;
}

/** If one kind of operation never succeeded, the history proves nothing (HAZARDS C11). */
function requiredOperations(operations: readonly Operation[]): readonly string[] {
  const tried = Map.groupBy(operations, ({ f }) => f);
  return [...tried].flatMap(([f, all]) =>
    all.some(({ outcome }) => outcome === 'ok')
      ? []
      : [`${f} was tried ${all.length} times and never succeeded`],
  );
}
