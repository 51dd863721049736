import { randomInt } from 'node:crypto';
import { printFinding } from '../run/finding.ts';
import { replayCommand } from './replay-command.ts';
import { scenarioNames } from './scenarios.ts';
import type { Task } from './worker.ts';
import { WorkerPool } from './worker-pool.ts';

// Each test run simulates seeds that nobody has seen yet, as many as fit into a share of processor
// time. A seed that breaks a rule has found a bug, but probably not one of the last commit.

const cpuMsByScenario: Readonly<Record<string, number>> = { raft: 50_000, cluster: 100_000 };
/** A change that breaks every seed need not be reported a thousand times. */
const findingsMax = 3;
const seedEnd = 1_000_000_000;
const jobs = 2;
const wishes = { nodeCount: null, faultyMs: null };

for (const scenario of scenarioNames) await search(scenario, cpuMsByScenario[scenario] ?? 0);

async function search(scenario: string, cpuMsMax: number): Promise<void> {
  const firstSeed = randomInt(1, seedEnd);
  let seeds = 0;
  let cpuMs = 0;
  let findings = 0;
  const tasks = function* (): Generator<Task> {
    while (cpuMs < cpuMsMax && findings < findingsMax) {
      seeds += 1;
      yield { kind: 'seed', scenario, seed: firstSeed + seeds - 1, wishes };
    }
  };

  await using pool = new WorkerPool(jobs);
  await pool.runAll(tasks(), (result) => {
    cpuMs += result.cpuMs;
    const { violation } = result.report;
    if (violation === null) return;
    findings += 1;
    const { seed } = result.plan;
    const replay = replayCommand({ scenario, seed, wishes });
    printFinding(`seed ${seed} of ${scenario}: ${violation.message}; to repeat it: ${replay}`);
  });
  process.stdout.write(`${scenario}: ${seeds} seeds from ${firstSeed}, ${findings} broke a rule\n`);
}
