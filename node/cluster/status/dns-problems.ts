import { commandContextOf } from './command-context.ts';
import type { DnsFault, NodeStatus } from './node-status.ts';
import { type Problem, problemOf } from './problems.ts';

/**
 * One problem for all nodes that cannot resolve a running member. The name of a container vanishes
 * when it stops, so a member that does not answer is left to `unreachableProblem`. Pure.
 */
export function dnsProblems(reached: readonly NodeStatus[]): Problem[] {
  const faultsOf = ({ dnsFaults = [] }: NodeStatus): readonly DnsFault[] =>
    dnsFaults.filter(({ peer }) => reached.some(({ node }) => node === peer));
  const affected = reached.filter((status) => faultsOf(status).length > 0);
  const [first] = affected;
  if (first === undefined) return [];
  const faults = affected.flatMap(faultsOf);
  const effect = faults.every(({ lastAddress }) => lastAddress !== null)
    ? 'The last known addresses are in use'
    : 'Connections fail where no earlier address is known';
  const text = `${dnsFaultText(faults)}. ${effect}`;
  return [
    problemOf(
      { code: 'dns', nodes: affected.map(({ node }) => node), text },
      commandContextOf(first),
    ),
  ];
}

export function dnsFaultText(faults: readonly DnsFault[]): string {
  const listOf = (field: 'host' | 'reason'): string =>
    [...new Set(faults.map((fault) => fault[field]))].sort().join(', ');
  return `DNS does not resolve ${listOf('host')} (${listOf('reason')})`;
}
