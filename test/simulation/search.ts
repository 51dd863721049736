import type { PlanOverrides } from './kernel/index.ts';
import { scenarioOf } from './scenarios.ts';
import { TimeShares } from './time-shares.ts';
import type { Task } from './worker.ts';
import type { TaskResult, WorkerPool } from './worker-pool.ts';

export interface SearchOptions {
  readonly scenarios: readonly string[];
  /** Each scenario counts its seeds up from this one. */
  readonly firstSeed: number;
  readonly overrides: PlanOverrides;
  /** Whether another seed may start. Seeds that have started always run to their end. */
  readonly hasBudget: (startedSeeds: number) => boolean;
  readonly onResult: (result: TaskResult) => void;
}

/** What the seeds of one scenario add up to. */
export interface Tally {
  readonly scenario: string;
  readonly counts: Record<string, number>;
  seeds: number;
  broken: number;
  simulatedMs: number;
}

/** Runs seeds of the scenarios until the budget is used up. */
export async function search(
  pool: Pick<WorkerPool, 'runAll'>,
  { scenarios, firstSeed, overrides, hasBudget, onResult }: SearchOptions,
): Promise<readonly Tally[]> {
  const shares = new TimeShares(scenarios, firstSeed);
  const tallies = scenarios.map(
    (scenario): Tally => ({ scenario, counts: {}, seeds: 0, broken: 0, simulatedMs: 0 }),
  );
  function* tasks(): Generator<Task> {
    for (let started = 0; hasBudget(started); started += 1)
      yield { kind: 'seed', ...shares.start(performance.now()), overrides };
  }
  await pool.runAll(tasks(), (result) => {
    shares.end(result.plan.scenario, performance.now());
    for (const tally of tallies) if (tally.scenario === result.plan.scenario) add(tally, result);
    onResult(result);
  });
  return tallies;
}

/** What should have happened in that many seeds, but did not. */
export function gapsOf({ scenario, counts, seeds }: Tally): readonly string[] {
  const gaps =
    seeds === 0 ? ['no seed ran'] : (scenarioOf(scenario).missingIn?.(counts, seeds) ?? []);
  return gaps.map((gap) => `${scenario}: ${gap}`);
}

function add(tally: Tally, { report }: TaskResult): void {
  tally.seeds += 1;
  tally.broken += Number(report.violation !== null);
  tally.simulatedMs += report.simulatedMs;
  for (const [name, count] of Object.entries(report.counts))
    tally.counts[name] = (tally.counts[name] ?? 0) + count;
}
