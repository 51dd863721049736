import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// Runs the script that keeps a running node's files, in a directory that stands for
// /usr/lib/binraft.

let directory: ReturnType<typeof temporaryDirectory>;
const at = (path: string): string => join(directory.path, path);

beforeEach(() => {
  directory = temporaryDirectory();
  mkdirSync(at('program'));
  copyFileSync(join(import.meta.dirname, '../../release/linux/copies'), at('copies'));
});

afterEach(() => directory[Symbol.dispose]());

/** Replaces a file as dpkg and rpm do, and returns the path of the new copy. */
function install(version: string): string {
  writeFileSync(at('program/version.new'), version);
  renameSync(at('program/version.new'), at('program/version'));
  execFileSync(at('copies'), ['renew']);
  return realpathSync(at('current'));
}

/** A process that has the copy in its command line, as a node has. */
async function runFrom(copy: string): Promise<AsyncDisposable> {
  const child = spawn('cat', ['-', `${copy}/version`]);
  await once(child, 'spawn');
  return {
    [Symbol.asyncDispose]: async () => {
      child.kill();
      await once(child, 'exit');
    },
  };
}

test('a copy keeps its files through any number of upgrades, until its process has ended', async () => {
  const first = install('1');
  {
    await using _node = await runFrom(first);
    for (const version of ['2', '3', '4']) install(version);
    expect(readFileSync(`${first}/version`, 'utf8')).toBe('1');
    expect(readFileSync(at('current/version'), 'utf8')).toBe('4');
  }
  install('5');
  expect(existsSync(first)).toBe(false);
});

test('of the unused copies, only the current one and the one before it stay', () => {
  const copies = ['1', '2', '3'].map(install);
  expect(copies.map(existsSync)).toEqual([false, true, true]);
});

test('a removal deletes every copy that is not in use', async () => {
  const copies = ['1', '2'].map(install);
  {
    await using _node = await runFrom(copies[0] ?? '');
    execFileSync(at('copies'), ['clear']);
    expect(copies.map(existsSync)).toEqual([true, false]);
  }
  execFileSync(at('copies'), ['clear']);
  expect(readdirSync(directory.path)).toEqual(['copies', 'program']);
});

test('a copy that fails leaves the current one in place', () => {
  const first = install('1');
  renameSync(at('program'), at('gone'));
  expect(spawnSync(at('copies'), ['renew']).status).toBe(1);
  expect(realpathSync(at('current'))).toBe(first);
});
