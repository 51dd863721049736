import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { changedFiles, headCommit } from '../../bench/checkout.ts';
import { resultPagePaths } from '../../bench/core/result-pages.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const written: readonly string[] = [...resultPagePaths, 'bench/results/commit.json'];

function write(checkout: string, paths: readonly string[], text: string): void {
  for (const path of paths) {
    mkdirSync(dirname(join(checkout, path)), { recursive: true });
    writeFileSync(join(checkout, path), text);
  }
}

function commitAll(checkout: string): void {
  // A hook of Git sets variables that would lead these commands to the real repository.
  const options = { cwd: checkout, env: { PATH: process.env['PATH'] } };
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];
  for (const args of [['init'], ['add', '.'], [...author, 'commit', '-m', 'test']])
    execFileSync('git', args, { ...options, stdio: 'ignore' });
}

async function committed(checkout: string): Promise<string> {
  write(checkout, [...written, 'raft/node.ts'], 'old');
  commitAll(checkout);
  const commit = (await headCommit(checkout)) ?? '';
  expect(commit).toMatch(/^[\da-f]{8}$/);
  return commit;
}

test('the results and pages that one run writes are not changes for the next', async () => {
  using checkout = temporaryDirectory();
  const commit = await committed(checkout.path);

  write(checkout.path, [...written, 'bench/results/warming.json', 'bench/results/a.svg'], 'new');

  expect(await changedFiles(checkout.path, commit)).toEqual([]);
});

test('changed and new source files are changes, also if they are committed during a run', async () => {
  using checkout = temporaryDirectory();
  const commit = await committed(checkout.path);

  write(checkout.path, ['raft/node.ts', 'raft/other.ts'], 'new');
  expect(await changedFiles(checkout.path, commit)).toEqual(['raft/node.ts', 'raft/other.ts']);

  commitAll(checkout.path);
  expect(await changedFiles(checkout.path, commit)).toEqual(['raft/node.ts', 'raft/other.ts']);
});

test('a directory outside Git has no commit', async () => {
  using directory = temporaryDirectory();

  expect(await headCommit(directory.path)).toBeNull();
});
