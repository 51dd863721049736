import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { mutations } from './mutations.ts';

const root = new URL('../../', import.meta.url);
const printLoadedModules = `
  import { registerHooks } from 'node:module';
  registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) });
  await import('./test/simulation/worker.ts');`;

test('the simulation loads every file that a mutation changes', () => {
  const args = ['--input-type=module', '--eval', printLoadedModules];
  const loaded = execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' }).split('\n');
  const files = mutations.flatMap(({ edits }) => edits.map(({ file }) => file));

  expect(files.filter((file) => !loaded.includes(new URL(file, root).href))).toEqual([]);
});
