import { randomInt } from 'node:crypto';
import { replayCommand } from './replay-command.ts';
import { scenarioNames } from './scenarios.ts';
import { search } from './search.ts';
import { WorkerPool } from './worker-pool.ts';

// `npm run test:fresh-seeds` simulates random seeds, as many as fit into a share of processor time.
// A finding does not change the exit status, because it is rarely a bug of the last commit.

const cpuMsMax = 150_000;
/** A change that breaks every seed need not be reported a thousand times. */
const findingsMax = 3;
const jobs = 2;
const overrides = { nodeCount: null, faultyMs: null };
const firstSeed = randomInt(1, 1_000_000_000);

let usedCpuMs = 0;
let findings = 0;

await using pool = new WorkerPool(jobs);
const tallies = await search(pool, {
  scenarios: scenarioNames,
  firstSeed,
  overrides,
  hasBudget: () => usedCpuMs < cpuMsMax && findings < findingsMax,
  onResult({ plan: { scenario, seed }, report: { violation }, cpuMs }) {
    usedCpuMs += cpuMs;
    if (violation === null) return;
    findings += 1;
    const replay = replayCommand({ scenario, seed, overrides });
    process.stdout.write(
      `finding: seed ${seed} of ${scenario}: ${violation.message}; to repeat it: ${replay}\n`,
    );
  },
});
for (const { scenario, seeds, broken } of tallies)
  process.stdout.write(`${scenario}: ${seeds} seeds from ${firstSeed}, ${broken} broke a rule\n`);
