import type { Catch } from './hunt.ts';
import type { Mutation } from './mutation.ts';

const columns = ['mutation', 'rule', 'scenario', 'found as', 'seeds', 'CPU s'];

/** Aligned, for a terminal. */
export function tableText(catches: readonly Catch[]): string {
  const lines = [columns, ...catches.map(cellsOf)];
  const widths = columns.map((_, position) =>
    Math.max(...lines.map((line) => line[position]?.length ?? 0)),
  );
  return lines
    .map((line) =>
      line
        .map((cell, position) => cell.padEnd(widths[position] ?? 0))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}

function cellsOf({ mutation, caughtBy, seeds, cpuSeconds }: Catch): string[] {
  const { id, rule } = mutation;
  const found = caughtBy ?? 'not found';
  return [id, rule, scenarioText(mutation), found, String(seeds), cpuSeconds.toFixed(0)];
}

/** A star marks a mutation with an `emphasis`. */
function scenarioText({ scenario, emphasis }: Mutation): string {
  return emphasis === undefined ? scenario : `${scenario}*`;
}
