import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { makeDirectory } from '../../base/make-directory.ts';

let directory = '';

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'binraft-folder-'));
});

afterEach(() => {
  rmSync(directory, { recursive: true, force: true });
});

test('a directory and its parents are created with mode 0700, and a second call changes nothing', () => {
  const path = join(directory, 'one', 'two');
  makeDirectory(path);
  makeDirectory(path);
  expect(statSync(path).isDirectory()).toBe(true);
  expect(statSync(path).mode & 0o777).toBe(0o700);
  expect(statSync(join(directory, 'one')).mode & 0o777).toBe(0o700);
});

test('a file in place of the directory or of a parent is an error', () => {
  const file = join(directory, 'file');
  writeFileSync(file, '');
  expect(() => makeDirectory(file)).toThrow(expect.objectContaining({ code: 'EEXIST' }));
  expect(() => makeDirectory(join(file, 'below'))).toThrow(
    expect.objectContaining({ code: expect.stringMatching(/ENOTDIR|EEXIST/) }),
  );
});

test('a file system in which nothing can be made is an error, not an endless loop', () => {
  expect(() => makeDirectory('/proc/binraft')).toThrow(expect.objectContaining({ code: 'ENOENT' }));
});
