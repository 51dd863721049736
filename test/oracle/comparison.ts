import { isDeepStrictEqual } from 'node:util';
import type { ClusterRun } from './cluster-side.ts';
import { type Contents, firstMismatch } from './contents.ts';
import { replacesDenial, withAccountOnce, withoutRepeatedWarnings } from './documented.ts';
import { answerFind, contentsFind, type Find } from './finds.ts';
import type { Expectation } from './plain-side.ts';

export interface Comparison {
  readonly finds: readonly Find[];
  readonly isFullyCompared: boolean;
}

/**
 * Compares the cluster with a plain server that has run the same statements, except those that the
 * cluster has refused. It ends where the two no longer do the same in the same order.
 */
export function compareWithPlain(expected: Expectation, actual: ClusterRun): Comparison {
  const finds: Find[] = [];
  for (const [position, statement] of expected.statements.entries()) {
    const [plain, cluster] = [expected.answers[position], actual.answers[position]];
    if (plain === undefined || cluster === undefined) throw new Error('an answer is missing');
    if (statement.isRacing === true) return { finds, isFullyCompared: false };
    if (actual.refusals.has(position) || replacesDenial(statement, plain, cluster)) continue;
    const adjusted = withoutRepeatedWarnings(statement, plain, withAccountOnce(statement, cluster));
    const find = answerFind(statement, plain, adjusted);
    if (find !== null) finds.push(find);
    if (plain.outcome !== cluster.outcome || isNumberedOtherwise(position, expected, actual))
      return { finds, isFullyCompared: false };
  }
  if (actual.contents !== null) finds.push(...compareContents(expected, actual.contents));
  return { finds, isFullyCompared: true };
}

/** MySQL promises no order in which it numbers the rows of a table without a key. */
function isNumberedOtherwise(position: number, expected: Expectation, actual: ClusterRun): boolean {
  const [plain, cluster] = [expected.numbered.get(position), actual.numbered.get(position)];
  if (!plain || !cluster) return false;
  return isDeepStrictEqual(plain.apart, cluster.apart) && !isDeepStrictEqual(plain, cluster);
}

function compareContents(expected: Expectation, actual: Contents): readonly Find[] {
  const comparable = (contents: Contents): Contents =>
    contents.filter(({ topic }) => topic !== 'passwords');
  const mismatch = firstMismatch(comparable(expected.contents ?? []), comparable(actual));
  if (mismatch === null) return [];
  const sides = ['the plain server', 'the cluster'] as const;
  return [contentsFind('the cluster differs from the plain server', sides, mismatch)];
}
