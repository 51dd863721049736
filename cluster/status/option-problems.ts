import { commandContextOf } from './command-context.ts';
import type { NodeStatus } from './node-status.ts';
import { outliers } from './outliers.ts';
import { type Problem, problemOf } from './problems.ts';

/**
 * Reports nodes that differ from the majority in `mysql.options` that must be equal. If there is no
 * majority, all nodes are reported.
 */
export function optionProblems(statuses: readonly NodeStatus[]): Problem[] {
  const known = statuses.filter(({ sharedOptions }) => sharedOptions !== undefined);
  const names = new Set(known.flatMap(({ sharedOptions }) => Object.keys(sharedOptions ?? {})));
  const odd = new Map<NodeStatus, string[]>();
  for (const name of [...names].toSorted()) {
    for (const [status, text] of oddTexts(known, name)) {
      odd.set(status, [...(odd.get(status) ?? []), text]);
    }
  }
  return [...odd].map(([status, texts]) => {
    const text = `its mysql.options differ from those of other nodes, so its data may diverge: ${texts.join(', ')}`;
    return problemOf(
      { code: 'other-options', nodes: [status.node], text },
      commandContextOf(status),
    );
  });
}

function oddTexts(statuses: readonly NodeStatus[], name: string): [NodeStatus, string][] {
  const settingOf = ({ sharedOptions }: NodeStatus): string | undefined => sharedOptions?.[name];
  return outliers(statuses, settingOf).map((status) => {
    const value = settingOf(status);
    return [status, value === undefined ? `no ${name}` : `${name} = ${value}`];
  });
}
