import { flushCompileCache } from 'node:module';
import type { PlanOverrides, RunPlan } from './kernel/index.ts';
import { runPlan } from './run-plan.ts';
import { scenarioOf } from './scenarios.ts';

// Runs plans one at a time for `worker-pool.ts`, which may end this process at any time.

export type Task =
  | {
      readonly kind: 'seed';
      readonly scenario: string;
      readonly seed: number;
      readonly overrides: PlanOverrides;
    }
  | { readonly kind: 'plan'; readonly plan: RunPlan };

// Node.js would save the compiled code at exit, but a worker ends by SIGKILL.
flushCompileCache();

process.on('message', (task: Task) => {
  // The channel must not keep the process alive, so that a run that waits forever exits.
  process.channel?.unref();
  const plan = planOf(task);
  const before = process.cpuUsage();
  runPlan(plan, { linesMax: 0, level: 'important' }).then(
    ({ report }) => {
      const { user, system } = process.cpuUsage(before);
      process.channel?.ref();
      process.send?.({ plan, report, cpuMs: Math.round((user + system) / 1000) });
    },
    (error: unknown) => {
      process.stderr.write(`the simulation itself failed: ${String(error)}\n`);
      process.exit(70);
    },
  );
});
process.on('disconnect', () => process.exit(0));

function planOf(task: Task): RunPlan {
  if (task.kind === 'plan') return task.plan;
  return scenarioOf(task.scenario).draw(task.seed, task.overrides);
}
