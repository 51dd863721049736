import type { ClusterView } from '../status/cluster-view.ts';
import { commandContextOf } from '../status/command-context.ts';
import { type Problem, type ProblemCode, problemOf } from '../status/problems.ts';
import { awaitsBootstrap } from './bootstrap.ts';
import { planMembers } from './member-plan.ts';

export const notBootstrappedText =
  'no member has any data, and declared members never create a cluster by themselves';

/** Adds what declared members wait for, and drops advice that suits only manual changes. Pure. */
export function withDeclaredProblems(view: ClusterView, problems: readonly Problem[]): Problem[] {
  const declaring = view.reached.filter(({ declared }) => declared !== undefined);
  const [first] = declaring;
  if (first === undefined) return [...problems];
  const found = (code: ProblemCode, nodes: readonly string[], text: string): Problem =>
    problemOf({ code, nodes, text }, commandContextOf(first));
  if (awaitsBootstrap(view)) {
    const nodes = declaring.map(({ node }) => node);
    const others = problems.filter(({ code }) => code !== 'not-admitted');
    return [found('not-bootstrapped', nodes, notBootstrappedText), ...others];
  }
  const isJoining = (id: string): boolean => view.leader?.declared?.members.includes(id) === true;
  const applies = ({ code, nodes }: Problem): boolean =>
    code !== 'even-voters' && !(code === 'removed' && nodes.every(isJoining));
  const plan = planMembers(view);
  return [
    ...problems.filter(applies),
    ...declaring.flatMap(({ node, declared }) =>
      declared?.fault
        ? found(
            'members-differ',
            [node],
            `it keeps its last list of members, because ${declared.fault}`,
          )
        : [],
    ),
    ...(plan.kind === 'wait' ? [found('members-differ', plan.nodes, plan.reason)] : []),
  ];
}
