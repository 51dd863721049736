import { wrap } from '../text/status-text.ts';
import { type Cell, renderTable } from '../text/table.ts';

/** The result of one check of a host. */
export interface Finding {
  readonly check: string;
  readonly verdict: 'ok' | 'warning' | 'failed';
  readonly found: string;
  /** The consequence and the remedy; empty if the verdict is ok. */
  readonly advice: string;
}

const styles = { ok: 'green', warning: 'yellow', failed: 'red' } as const;

export function isFailed(findings: readonly Finding[]): boolean {
  return findings.some(({ verdict }) => verdict === 'failed');
}

/** Renders a table of the findings, followed by the advice for those that are not ok. */
export function renderFindings(
  findings: readonly Finding[],
  display: { readonly colours: boolean },
): string {
  const rows = findings.map(({ check, verdict, found }): readonly Cell[] => [
    check,
    { text: verdict, style: styles[verdict] },
    found,
  ]);
  const table = renderTable(['check', 'verdict', 'found'], rows, display);
  const steps = findings
    .filter(({ verdict }) => verdict !== 'ok')
    .map(({ check, advice }) => wrap(`${check}: ${advice}`, '  ').join('\n'));
  return [table, ...steps].join('\n\n');
}
