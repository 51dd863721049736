import { afterAll, beforeEach, type RunnerTask } from 'vitest';
import { clusterReport, forgetStoppedCluster } from './cluster-report.ts';

// A setup file of vitest, which by itself prints the details of a failure only when the whole run
// has ended. This prints them at once, with the state of the cluster.

beforeEach(({ task, onTestFailed }) => {
  forgetStoppedCluster();
  if (!task.fails) onTestFailed(() => printFailure(task));
});

// The errors of a file itself are those of its hooks, such as a cluster that did not start.
// biome-ignore lint/correctness/noEmptyPattern: vitest requires a pattern for its fixtures.
afterAll(({}, file) => printFailure(file));

async function printFailure({ name, result }: Readonly<RunnerTask>): Promise<void> {
  const errors = result?.errors ?? [];
  if (errors.length === 0) return;
  const details = errors.flatMap(({ stack, message, diff }) => [stack ?? message, diff ?? '']);
  process.stderr.write(`\nFAILED: ${name}\n${details.join('\n')}\n${await clusterReport()}\n`);
}
