import { runStage } from './run-stage.ts';
import type { Plan, Stage } from './stages.ts';
import type { RunResult, StageResult } from './summary.ts';

/** `directory` takes the reports of vitest. */
export async function runTestPlan(plan: Plan, directory: string): Promise<RunResult> {
  const startedMs = performance.now();
  const ends = new Map(plan.background.map(({ name }) => [name, Promise.withResolvers<void>()]));
  const runEach = async (list: readonly Stage[], isBackground: boolean): Promise<StageResult[]> => {
    const results: StageResult[] = [];
    for (const stage of list) {
      if (stage.after !== undefined) await ends.get(stage.after)?.promise;
      results.push(await runStage(stage, { directory, isBackground }));
      if (isBackground) ends.get(stage.name)?.resolve();
    }
    return results;
  };

  const stages: StageResult[] = [];
  const hasFailed = (): boolean => stages.some(({ failed }) => failed > 0);
  for (const stage of plan.first) {
    if (!hasFailed()) stages.push(await runStage(stage, { directory, isBackground: false }));
  }
  if (!hasFailed()) {
    const lanes = await Promise.all([runEach(plan.main, false), runEach(plan.background, true)]);
    stages.push(...lanes.flat());
  }
  const all = [...plan.first, ...plan.main, ...plan.background];
  const notRun = all.slice(stages.length).map(({ name }) => name);
  return { stages, notRun, wallMs: performance.now() - startedMs };
}
