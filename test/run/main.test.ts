import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory.ts';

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

test('--continue runs a part until it has passed with that MySQL, and again after it has failed', () => {
  using root = temporaryDirectory();
  const run = (check: string, options: readonly string[], mysqld = ''): string => {
    writeFileSync(join(root.path, 'package.json'), JSON.stringify({ scripts: { check } }));
    const args = [join(import.meta.dirname, 'main.ts'), 'test', 'check', ...options];
    const env = { ...process.env, BINRAFT_MYSQLD: mysqld };
    const ended = spawnSync(process.execPath, args, { cwd: root.path, env, encoding: 'utf8' });
    return `${ended.stdout}status ${ended.status}`;
  };

  expect(run('true', ['--continue'])).toContain('\n1 passed, 0 failed\nstatus 0');
  expect(run('false', ['--continue'])).toMatch(/^1 of 1 parts .*\n0 passed, 0 failed\nstatus 0/s);
  expect(run('false', ['--continue', '--list'], '/other/mysqld')).toBe('check\nstatus 0');
  expect(run('false', [])).toContain('\n0 passed, 1 failed\nstatus 1');
  expect(run('false', ['--continue', '--list'])).toBe('check\nstatus 0');
});
