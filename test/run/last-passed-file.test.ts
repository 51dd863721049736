import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { badDaysPage } from '../bad-days/table.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { LastPassedFile, lastPassedPath } from './last-passed-file.ts';
import { dueParts, lastPassesText, parseLastPasses } from './last-passes.ts';
import { nameOf, tiers } from './tiers.ts';

const parts = ['soak', 'moves'];

function checkoutIn(root: string) {
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=t', '-c', 'user.email=t@example.com', ...args], {
      cwd: root,
      encoding: 'utf8',
    }).trim();
  const write = (path: string, text: string) => writeFileSync(join(root, path), text);
  const commit = () => {
    git('add', '.');
    git('commit', '--quiet', '--message=change');
    return git('rev-parse', '--short=8', 'HEAD');
  };
  git('init', '--quiet');
  mkdirSync(join(root, 'test'));
  write(lastPassedPath, lastPassesText(parts, new Map()));
  write('code.ts', 'one');
  const read = () => parseLastPasses(readFileSync(join(root, lastPassedPath), 'utf8'));
  return { file: new LastPassedFile(root, parts), first: commit(), commit, write, read };
}

test('passes are recorded one after another, and an earlier commit keeps its own table', () => {
  using root = temporaryDirectory();
  const { file, first, commit, read } = checkoutIn(root.path);

  expect(file.begin('soak')(61_000)).toBe(true);
  expect(file.begin('moves')(1)).toBe(true);

  const at = expect.stringMatching(/^\d{4}-\d\d-\d\d \d\d:\d\d$/);
  expect([...read()]).toEqual([
    ['moves', { commit: first, at, minutes: 1 }],
    ['soak', { commit: first, at, minutes: 2 }],
  ]);
  expect(file.readAt(commit())).toEqual(read());
  expect(file.readAt(first).size).toBe(0);
  expect(file.readAt('0000000').size).toBe(0);
});

test('no pass is recorded if the code was changed before the part began, or while it ran', () => {
  using root = temporaryDirectory();
  const { file, commit, write, read } = checkoutIn(root.path);

  write('code.ts', 'two');
  const begunChanged = file.begin('soak');
  write('code.ts', 'one');
  expect(begunChanged(1)).toBe(false);

  const begunUnchanged = file.begin('soak');
  write('code.ts', 'two');
  commit();
  expect(begunUnchanged(1)).toBe(false);
  expect(read().size).toBe(0);
});

test('the bad days pass although they rewrite their own page', () => {
  using root = temporaryDirectory();
  const { file, commit, write, read } = checkoutIn(root.path);
  mkdirSync(join(root.path, dirname(badDaysPage)), { recursive: true });
  write(badDaysPage, 'old figures');
  const tested = commit();

  const record = file.begin('soak');
  write(badDaysPage, 'new figures');

  expect(record(1)).toBe(true);
  expect(read().get('soak')?.commit).toBe(tested);
});

test('a part that has never passed is due, beside the oldest third of the others', () => {
  const days = { a: '04', b: '02', c: '03', d: '01' };
  const passes = new Map(
    Object.entries(days).map(([part, day]) => [
      part,
      { commit: 'abc', at: `2027-01-${day} 00:00`, minutes: 1 },
    ]),
  );

  expect(dueParts(['a', 'b', 'c', 'd', 'new'], passes)).toEqual(['new', 'd', 'b']);
});

test('the committed table has a row for each long part', async () => {
  const path = new URL(`../../${lastPassedPath}`, import.meta.url).pathname;
  const passes = parseLastPasses(readFileSync(path, 'utf8'));

  await expect(lastPassesText(tiers['test:long'].map(nameOf), passes)).toMatchFileSnapshot(path);
});
