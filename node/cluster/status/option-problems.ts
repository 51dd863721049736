import { commandContextOf } from './command-context.ts';
import type { NodeStatus } from './node-status.ts';
import { outliers } from './outliers.ts';
import { type Problem, problemOf } from './problems.ts';

const consequences = {
  sharedOptions:
    'its mysql.options differ from those of other nodes, so its data or its login rules may diverge',
  loginSettings: 'its settings differ from those of other nodes, so it admits other clients',
} as const;

type Group = keyof typeof consequences;

/**
 * Reports nodes that differ from the majority in settings that must be equal. If there is no
 * majority, all nodes are reported.
 */
export function optionProblems(statuses: readonly NodeStatus[]): Problem[] {
  return [...groupProblems(statuses, 'sharedOptions'), ...groupProblems(statuses, 'loginSettings')];
}

function groupProblems(statuses: readonly NodeStatus[], group: Group): Problem[] {
  const known = statuses.filter((status) => status[group] !== undefined);
  const names = new Set(known.flatMap((status) => Object.keys(status[group] ?? {})));
  const odd = new Map<NodeStatus, string[]>();
  for (const name of [...names].toSorted()) {
    for (const [status, text] of oddTexts(known, group, name)) {
      odd.set(status, [...(odd.get(status) ?? []), text]);
    }
  }
  return [...odd].map(([status, texts]) => {
    const text = `${consequences[group]}: ${texts.join(', ')}`;
    return problemOf(
      { code: 'other-options', nodes: [status.node], text },
      commandContextOf(status),
    );
  });
}

function oddTexts(
  statuses: readonly NodeStatus[],
  group: Group,
  name: string,
): [NodeStatus, string][] {
  const settingOf = (status: NodeStatus): string | undefined => status[group]?.[name];
  return outliers(statuses, settingOf).map((status) => {
    const value = settingOf(status);
    return [status, value === undefined ? `no ${name}` : `${name} = ${value}`];
  });
}
