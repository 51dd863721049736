import { expect, test, vi } from 'vitest';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { runTestPlan } from './run-plan.ts';
import type { Plan, Stage } from './stages.ts';
import { summaryText } from './summary.ts';

function shell(name: string, script: string): Stage {
  return { name, command: { program: ['sh', '-c', script] } };
}

async function summaryOf(plan: Plan): Promise<string> {
  using directory = temporaryFolder();
  // What these stages print would pass for output of the real run.
  using _silenced = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  return summaryText(await runTestPlan(plan, directory.path));
}

test('a failure in a cheap stage ends the run, and the summary names what was left out', async () => {
  const summary = await summaryOf({
    first: [shell('good', 'true'), shell('bad', 'false'), shell('third', 'true')],
    main: [shell('servers', 'true')],
    background: [shell('search', 'true')],
  });

  expect(summary).toContain('an earlier stage failed\n  third\n  servers\n  search\n');
  expect(summary).toMatch(/\n1 passed, 1 failed\n$/);
});

test('later stages all run, and one that is killed has failed, also in the background', async () => {
  const summary = await summaryOf({
    first: [],
    main: [shell('bad', 'false'), { ...shell('good', 'true'), after: 'killed' }],
    background: [shell('killed', 'kill -9 $$'), shell('search', 'true')],
  });

  expect(summary).toMatch(/\n2 passed, 2 failed\n$/);
});

test('a finding is listed and does not fail the run', async () => {
  const search = shell('search', 'echo 80 seeds; echo finding: an example');
  const summary = await summaryOf({ first: [], main: [], background: [search] });

  expect(summary).toMatch(/do not fail this run\)\n {2}an example\n\n1 passed, 0 failed\n$/);
});
