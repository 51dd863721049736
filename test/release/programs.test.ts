import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory.ts';

/** Runs `npm run release` on a machine that has no programs. */
function release(...args: readonly string[]): string {
  using directory = temporaryDirectory();
  const main = join(import.meta.dirname, '../../release/main.ts');
  const { status, stderr } = spawnSync(process.execPath, [main, '--out=.', ...args], {
    cwd: directory.path,
    env: { PATH: directory.path },
    encoding: 'utf8',
  });
  expect(status).not.toBe(0);
  expect(readdirSync(directory.path)).toEqual([]);
  return stderr;
}

test('a release names all programs that it lacks, before it builds anything', () => {
  expect(release()).toMatch(/install dpkg-deb, rpmbuild, tar, .*--format/s);
  expect(release('--format', 'deb')).not.toContain('rpmbuild');
});

test('a release refuses an unknown format or architecture, and names the known ones', () => {
  expect(release('--format', 'apk')).toContain('deb, rpm, archive');
  expect(release('--arch', 'x86')).toContain('amd64, arm64');
});
