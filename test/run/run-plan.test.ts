import { writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, test, vi } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { PassedParts } from './passed-parts.ts';
import { runTestPlan } from './run-plan.ts';
import type { Stage } from './stage.ts';
import { summaryText } from './summary.ts';
import { stagesOf } from './tiers.ts';

function shell(name: string, script: string): Stage {
  return { name, command: { program: ['sh', '-c', script] } };
}

async function summaryOf(
  plan: readonly Stage[],
  isCi = false,
  record?: PassedParts,
): Promise<string> {
  using directory = temporaryDirectory();
  // What these stages print would pass for output of the real run.
  using _silenced = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const passed = record ?? new PassedParts(directory.path);
  return summaryText(
    await runTestPlan(plan, { directory: directory.path, passed, isCi, stdio: 'ignore' }),
  );
}

test('a failed prerequisite ends the run, and the summary names what was left out', async () => {
  const bad = { ...shell('bad', 'false'), isPrerequisite: true };
  const summary = await summaryOf([shell('good', 'true'), bad, shell('servers', 'true')]);

  expect(summary).toContain('an earlier stage failed\n  servers\n');
  expect(summary).toMatch(/\n1 passed, 1 failed\n$/);
});

test('other stages all run, and one that is killed has failed', async () => {
  const plan = [shell('bad', 'false'), shell('killed', 'kill -9 $$'), shell('good', 'true')];

  expect(await summaryOf(plan)).toMatch(/Failed\n {2}bad\n {2}killed\n\n1 passed, 2 failed\n$/);
});

test('a skipped test is named, and fails the run only in CI', async () => {
  using root = temporaryDirectory();
  const tests = "test('runs', () => {}); test('needs a tool', ({ skip }) => skip());";
  writeFileSync(join(root.path, 'example.test.js'), tests);
  const plan = [{ name: 'example', command: { vitest: ['--globals', '--root', root.path] } }];

  expect(await summaryOf(plan)).toMatch(/Skipped\n.*: needs a tool\n\n1 passed, 0 failed\n$/);
  expect(await summaryOf(plan, true)).toMatch(/in CI: .*: needs a tool\n\n1 passed, 1 failed\n$/);
});

test('the processor time of a file includes the programs that it starts, and no other file', async () => {
  using root = temporaryDirectory();
  const setup = `import '${join(import.meta.dirname, 'name-worker.ts')}';`;
  // The program stays until the end of its file, so that the last sample has all of its time.
  const program =
    'while (process.cpuUsage().user + process.cpuUsage().system < 4e6); console.log(); process.stdin.resume()';
  const busy = `${setup}
    import { spawn } from 'node:child_process';
    import { once } from 'node:events';
    test('works', () => once(spawn(process.execPath, ['-e', '${program}']).stdout, 'data'), 0);`;
  writeFileSync(join(root.path, 'busy.test.js'), busy);
  writeFileSync(join(root.path, 'idle.test.js'), `${setup} test('rests', () => {});`);
  const vitest = ['--globals', '--maxWorkers=2', '--root', root.path];

  const summary = await summaryOf([{ name: 'example', command: { vitest } }]);

  const seconds = (name: string): number =>
    Number(new RegExp(` 0:(\\d+) +\\S*${name}`).exec(summary)?.[1]);
  expect(seconds('busy.test'), summary).toBeGreaterThan(seconds('idle.test') + 1);
});

/** Runs the test files in one stage, and returns the names of those that are recorded as passed. */
async function recordedOf(files: Readonly<Record<string, string>>): Promise<readonly string[]> {
  using root = temporaryDirectory();
  const pathOf = (name: string): string => join(root.path, `${name}.test.js`);
  for (const [name, text] of Object.entries(files)) writeFileSync(pathOf(name), text);
  const passed = new PassedParts(join(root.path, 'passed'));

  await summaryOf(stagesOf(['--globals', '--maxWorkers=2', `--root=${root.path}`]), false, passed);

  return Object.keys(files).filter(
    (name) => passed.passedAtMs(relative(process.cwd(), pathOf(name))) !== null,
  );
}

const good = "test('passes', () => {});";

test('a file is recorded as passed only if nothing in it has failed or was skipped', async () => {
  const recorded = await recordedOf({
    good,
    knownIssue: "test.fails('is known', () => expect(1).toBe(2));",
    failing: `${good} test('fails', () => expect(1).toBe(2));`,
    skipping: `${good} test('needs a tool', ({ skip }) => skip());`,
    failingHook: `${good} afterAll(() => expect(1).toBe(2));`,
    unloadable: "import './missing.js';",
    rejecting:
      "test('leaks', () => new Promise((end) => { Promise.reject(new Error()); setTimeout(end, 50); }));",
  });

  expect(recorded).toEqual(['good', 'knownIssue']);
});

test('a file stays recorded when the run is killed after it', async () => {
  const killing = `import { readdirSync } from 'node:fs';
    test('kills its vitest', async () => {
      await vi.waitFor(() => expect(readdirSync(process.env.BINRAFT_TEST_PASSED)).toHaveLength(1), 60_000);
      for (const pid of [process.ppid, process.pid]) process.kill(pid, 'SIGKILL');
    }, 0);`;

  expect(await recordedOf({ good, killing })).toEqual(['good']);
});
