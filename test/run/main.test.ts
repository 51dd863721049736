import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

test.for([
  ['nothing-at-all', "no part is about 'nothing-at-all'"],
  ['--shard=7/6', 'such as 2/6'],
  ['--shard=2/6', 'this shard is empty'],
  ['--deadline-scale=0', 'from 1 to 10'],
  ['--mysql=/no/mysqld', '/no/mysqld cannot be used'],
] as const)('%s is refused before any test runs', ([argument, reason]) => {
  const args = ['test/run/main.ts', 'test:full', 'workflow', argument];

  const ended = spawnSync(process.execPath, args, { encoding: 'utf8' });

  expect(ended).toMatchObject({ status: 2, stdout: '', stderr: expect.stringContaining(reason) });
});
