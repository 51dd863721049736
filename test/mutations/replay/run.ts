import { fileURLToPath } from 'node:url';
import { startVitest } from 'vitest/node';
import { patientDeadlines } from '../../support/deadline-scale.ts';
import { type SourceEdit, withEdits } from '../../support/planted-source.ts';
import { replayMutations } from './catalogue.ts';

// node test/mutations/replay/run.ts [ID…]: plants each mutation of the feed, and runs its tests
// on a real primary and replica of MySQL 9.6 or later. The exit status is 1 if one goes unnoticed.

const root = fileURLToPath(new URL('../../../', import.meta.url));
const timeoutMs = 300_000;

const ids = process.argv.slice(2);
const chosen = replayMutations.filter(({ id }) => ids.length === 0 || ids.includes(id));
if (chosen.length < ids.length)
  throw new Error(`choose from ${replayMutations.map(({ id }) => id)}`);
const broken = await firstFailure(chosen.map(({ tests }) => tests).join('|'), []);
if (broken !== null) throw new Error(`this test fails without a mutation: ${broken}`);
let missed = 0;
for (const mutation of chosen) {
  const failed = await firstFailure(mutation.tests, [mutation.edit]);
  if (failed === null) missed += 1;
  process.stdout.write(`${mutation.id} ${failed === null ? 'not found' : `found by: ${failed}`}\n`);
}
process.stdout.write(`${chosen.length} mutations, ${missed} not found\n`);
process.exitCode = missed === 0 ? 0 : 1;

async function firstFailure(tests: string, edits: readonly SourceEdit[]): Promise<string | null> {
  let planted = 0;
  const transform = (source: string, path: string): string | null => {
    const own = edits.filter((edit) => root + edit.file === path);
    planted += own.length;
    return own.length === 0 ? null : withEdits(source, own, path);
  };
  const vitest = await startVitest(
    ['rows', 'cascades', 'keyless'].map((name) => `test/integration/replay-${name}.test.ts`),
    {
      root,
      config: false,
      watch: false,
      fileParallelism: false,
      // A cached module would escape its mutation.
      fsModuleCache: false,
      reporters: [{}],
      testNamePattern: tests,
      setupFiles: ['test/support/memory-directory.ts'],
      env: patientDeadlines,
      testTimeout: timeoutMs,
      hookTimeout: timeoutMs,
    },
    { plugins: [{ name: 'mutation', enforce: 'pre', transform }] },
  );
  const files = vitest.state.getTestModules();
  const [failed] = files.flatMap((file) => [...file.children.allTests('failed')]);
  const [passed] = files.flatMap((file) => [...file.children.allTests('passed')]);
  if ((failed ?? passed) === undefined)
    throw new Error(`no test has run for "${tests}"`, {
      cause: files.flatMap((file) => file.errors()),
    });
  if (planted < edits.length) throw new Error(`the tests do not load ${edits[0]?.file}`);
  return failed?.name ?? null;
}
