import type { PlanOverrides } from './kernel/index.ts';

/** The command that repeats this seed, and prints the important lines of its trace. */
export function replayCommand(of: {
  readonly scenario: string;
  readonly seed: number;
  readonly overrides: PlanOverrides;
}): string {
  const { scenario, seed, overrides } = of;
  const nodes = overrides.nodeCount === null ? '' : ` --nodes ${overrides.nodeCount}`;
  const seconds = overrides.faultyMs === null ? '' : ` --seconds ${overrides.faultyMs / 1000}`;
  return `npm run simulate -- --scenario ${scenario} --seed ${seed}${nodes}${seconds} --log short`;
}
