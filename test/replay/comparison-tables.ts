import type { Verdict } from '../oracle/case-runner.ts';
import { repairKind } from '../oracle/finds.ts';
import { casesBySubject, replayCases } from './cases.ts';
import type { ReplayCase } from './replay-case.ts';

/** What one system did with each case. */
export interface SystemResults {
  readonly system: string;
  readonly results: ReadonlyMap<ReplayCase, string>;
}

const categories = [
  'equal',
  'equal after a retry',
  'equal after a repair',
  'stops',
  'differs silently',
  'refused',
];

export function resultOf({ answers, finds, documented }: Verdict): string {
  const all = [...finds, ...documented];
  const lasting = all.find(({ isRepaired }) => isRepaired !== true)?.kind;
  const refusal = answers.find(({ outcome }) => outcome !== 'OK');
  if (lasting?.startsWith('a replica stops')) return lasting.replace('a replica ', '');
  if (lasting?.startsWith('the nodes differ')) return 'differs silently';
  if (refusal !== undefined) return `refused with ${refusal.outcome}`;
  if (lasting !== undefined) return lasting;
  if (all.some(({ kind }) => kind === repairKind)) return 'equal after a repair';
  return all.length === 0 ? 'equal' : 'equal after a retry';
}

/** Markdown: how many sessions had each result. */
export function renderTotals(systems: readonly SystemResults[], version: string): string {
  const names = systems.map(({ system }) => system);
  const seen = systems.map(({ results }) =>
    [...results.values()].map((result) => result.replace(/ with error.*/, '')),
  );
  const totals = [...new Set([...categories, ...seen.flat()])].map((category) => [
    category,
    ...seen.map((results) => String(results.filter((one) => one === category).length)),
  ]);
  return [
    `These are the results of ${replayCases.length} sessions on MySQL ${version}.`,
    table(['result', ...names], totals),
  ].join('\n\n');
}

/** Markdown: a table of sessions for each subject. */
export function renderSessions(systems: readonly SystemResults[]): string {
  const names = systems.map(({ system }) => system);
  const rowOf = (one: ReplayCase): readonly string[] => [
    one.report === undefined ? one.name : `${one.name} ([report](${one.report}))`,
    ...systems.map(({ results }) => results.get(one) ?? ''),
  ];
  return Object.entries(casesBySubject)
    .flatMap(([subject, cases]) => [
      `### ${subject}`,
      table(['session', ...names], cases.map(rowOf)),
    ])
    .join('\n\n');
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n');
}
