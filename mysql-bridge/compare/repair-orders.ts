import { type CheckDifference, type OrderedRebuild, oddFollower } from './check-report.ts';
import { type ComparedNode, CompareError } from './compare-protocol.ts';

/** Tells the node itself: it knows whether it has done so before, and waits for its turn. */
export async function orderRepairs(
  nodes: readonly ComparedNode[],
  differences: readonly CheckDifference[],
): Promise<readonly OrderedRebuild[]> {
  const odd = oddFollower(differences);
  const node = nodes.find(({ id }) => id === odd?.node);
  if (odd === null || node === undefined) return [];
  try {
    await node.ask('rebuild', { names: odd.names });
    return [{ node: node.id, refusal: null }];
  } catch (thrown) {
    if (!(thrown instanceof CompareError)) throw thrown;
    return [{ node: node.id, refusal: thrown.message }];
  }
}
