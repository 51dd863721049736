import { randomInt } from 'node:crypto';
import { replayCommand } from './replay-command.ts';
import type { Task } from './worker.ts';
import { WorkerPool } from './worker-pool.ts';

// `npm run test:fresh-seeds` simulates random seeds, as many as fit into a share of processor time.
// A finding does not change the exit status, because it is rarely a bug of the last commit.

const cpuMsByScenario: Readonly<Record<string, number>> = { raft: 50_000, cluster: 100_000 };
/** A change that breaks every seed need not be reported a thousand times. */
const findingsMax = 3;
const seedEnd = 1_000_000_000;
const jobs = 2;
const overrides = { nodeCount: null, faultyMs: null };

for (const [scenario, cpuMs] of Object.entries(cpuMsByScenario)) await search(scenario, cpuMs);

async function search(scenario: string, cpuMsMax: number): Promise<void> {
  const firstSeed = randomInt(1, seedEnd);
  let seeds = 0;
  let cpuMs = 0;
  let findings = 0;
  const tasks = function* (): Generator<Task> {
    while (cpuMs < cpuMsMax && findings < findingsMax) {
      seeds += 1;
      yield { kind: 'seed', scenario, seed: firstSeed + seeds - 1, overrides };
    }
  };

  await using pool = new WorkerPool(jobs);
  await pool.runAll(tasks(), (result) => {
    cpuMs += result.cpuMs;
    const { violation } = result.report;
    if (violation === null) return;
    findings += 1;
    const { seed } = result.plan;
    const replay = replayCommand({ scenario, seed, overrides });
    process.stdout.write(
      `finding: seed ${seed} of ${scenario}: ${violation.message}; to repeat it: ${replay}\n`,
    );
  });
  process.stdout.write(`${scenario}: ${seeds} seeds from ${firstSeed}, ${findings} broke a rule\n`);
}
