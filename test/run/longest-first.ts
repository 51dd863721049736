import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** The e2e files that take about two minutes or more, the longest first. */
const longest: readonly string[] = [
  'backup',
  'check',
  'snapshots',
  'status-explains',
  'errant',
  'members',
  'large-transactions',
  'upgrade',
  'installed',
  'kill-leader',
  'import',
  'applier-stops',
  'faults-interrupted',
  'hosts',
  'failover-ends',
  'up',
];

/**
 * A long file that starts last runs alone at the end. Vitest orders files by their durations in
 * the previous run, but a fresh checkout has none.
 */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).toSorted((one, other) => rankOf(one) - rankOf(other));
  }
}

function rankOf({ moduleId }: TestSpecification): number {
  const rank = longest.findIndex((name) => moduleId.endsWith(`/test/e2e/${name}.test.ts`));
  return rank === -1 ? longest.length : rank;
}
