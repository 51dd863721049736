import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { durationRank } from './test-files.ts';

/**
 * A long file that starts last runs alone at the end. Vitest orders files by their durations in
 * the previous run, but a fresh checkout has none.
 */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).toSorted(
      (one, other) => durationRank(one.moduleId) - durationRank(other.moduleId),
    );
  }
}
