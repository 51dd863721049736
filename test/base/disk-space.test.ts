import { execFileSync } from 'node:child_process';
import { statfsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { spaceOf } from '../../base/disk-space.ts';

test('space is counted in fundamental blocks, whatever size of a write is preferred', () => {
  const virtiofs = { ...statfsSync('/'), bsize: 1024 * 1024, frsize: 4096, blocks: 10, bavail: 3 };

  expect(spaceOf(virtiofs)).toEqual({ freeBytes: 12_288, totalBytes: 40_960 });
});

test('the size of a disk is what df says', () => {
  const [, size] = execFileSync('df', ['--output=size', '-B1', '/'], { encoding: 'utf8' }).split(
    '\n',
  );

  expect(spaceOf(statfsSync('/')).totalBytes).toBe(Number(size));
});
