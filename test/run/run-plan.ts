import { runStage, type StageOptions } from './run-stage.ts';
import type { Stage } from './stage.ts';
import type { RunResult, StageResult } from './summary.ts';

export interface PlanOptions extends StageOptions {
  /** CI installs every tool, so a skipped test counts as failed there. */
  readonly isCi: boolean;
}

/** No run can be both root and an ordinary user, so these titles may be skipped in CI. */
const expectedSkips: readonly string[] =
  process.getuid?.() === 0
    ? ['directory without write access is refused']
    : ['files that root writes belong to the owner of the directory'];

export async function runTestPlan(
  plan: readonly Stage[],
  options: PlanOptions,
): Promise<RunResult> {
  const startedMs = performance.now();
  const stages: StageResult[] = [];
  for (const stage of plan) {
    const result = await runStage(stage, options);
    stages.push(options.isCi ? withSkipsFailed(result) : result);
    if (stage.isPrerequisite && result.failed.length > 0) break;
  }
  const notRun = plan.slice(stages.length).map(({ name }) => name);
  return { stages, notRun, wallMs: performance.now() - startedMs };
}

function withSkipsFailed(result: StageResult): StageResult {
  const isExpected = (name: string): boolean => expectedSkips.some((title) => name.endsWith(title));
  const unexpected = result.skipped.filter((name) => !isExpected(name));
  return {
    ...result,
    failed: [...result.failed, ...unexpected.map((name) => `skipped in CI: ${name}`)],
    skipped: result.skipped.filter(isExpected),
  };
}
