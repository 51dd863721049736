import { isExpectedSkip } from './expected-skips.ts';
import { runStage, type StageOptions } from './run-stage.ts';
import type { Stage } from './stage.ts';
import type { RunResult, StageResult } from './summary.ts';

export interface PlanOptions extends StageOptions {
  /** CI installs every tool, so a skipped test counts as failed there. */
  readonly isCi: boolean;
  /** Called before each stage. The returned function is called if the stage passes as one part. */
  readonly onBegin?: (name: string) => (wallMs: number) => void;
}

export async function runTestPlan(
  plan: readonly Stage[],
  options: PlanOptions,
): Promise<RunResult> {
  const startedMs = performance.now();
  const stages: StageResult[] = [];
  for (const stage of plan) {
    const onPassed = options.onBegin?.(stage.name);
    const result = await runStage(stage, options);
    const strict = withSkipsFailed(result);
    if (!stage.hasFileParts && strict.failed.length === 0) {
      options.passed.add(stage.name);
      onPassed?.(result.wallMs);
    }
    stages.push(options.isCi ? strict : result);
    if (stage.isPrerequisite && result.failed.length > 0) break;
  }
  const notRun = plan.slice(stages.length).map(({ name }) => name);
  return { stages, notRun, wallMs: performance.now() - startedMs };
}

function withSkipsFailed(result: StageResult): StageResult {
  const unexpected = result.skipped.filter((name) => !isExpectedSkip(name));
  return {
    ...result,
    failed: [...result.failed, ...unexpected.map((name) => `skipped in CI: ${name}`)],
    skipped: result.skipped.filter(isExpectedSkip),
  };
}
