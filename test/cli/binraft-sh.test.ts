import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// Tests the installed command with any version of Node, or none. A script stands in for Node, and
// prints its version and its arguments.

let directory: ReturnType<typeof temporaryDirectory>;

beforeEach(() => {
  directory = temporaryDirectory();
  mkdirSync(join(directory.path, 'app/cli'), { recursive: true });
  const source = fileURLToPath(new URL('../../cli/binraft.sh', import.meta.url));
  copyFileSync(source, join(directory.path, 'app/cli/binraft.sh'));
});

afterEach(() => directory[Symbol.dispose]());

function runWith(nodes: Readonly<Record<string, string>>): {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
} {
  for (const [location, version] of Object.entries(nodes)) {
    mkdirSync(join(directory.path, location), { recursive: true });
    const script = `#!/bin/sh\n[ "$1" = --version ] && echo ${version} || echo "${version} runs $*"\n`;
    writeFileSync(join(directory.path, location, 'node'), script, { mode: 0o755 });
  }
  const PATH = `${directory.path}/bin:/usr/bin:/bin`;
  const args = [join(directory.path, 'app/cli/binraft.sh'), 'status'];
  return spawnSync('/bin/sh', args, { env: { PATH }, encoding: 'utf8' });
}

test('a Node that is too old gives a one-line error that says what to do', () => {
  const { status, stdout, stderr } = runWith({ bin: 'v18.19.0' });
  expect({ status, stdout }).toEqual({ status: 1, stdout: '' });
  expect(stderr).toMatch(/^binraft: needs Node 24\.12 or newer, this one is v18\.19\.0\. .*\n$/);
});

test('the Node of the package is preferred to that of the machine', () => {
  const { status, stdout } = runWith({
    bin: 'v18.19.0',
    'app/node_modules/node/bin': 'v24.21.0',
  });
  expect(status).toBe(0);
  expect(stdout).toBe(`v24.21.0 runs ${directory.path}/app/dist/cli/main.js status\n`);
});

test('a package whose Node does not run on this host says so, and does not point to npm', () => {
  writeFileSync(join(directory.path, 'app/THIRD-PARTY-LICENSES'), '');
  const { status, stderr } = runWith({ bin: 'v18.19.0' });
  expect(status).toBe(1);
  expect(stderr).toMatch(/^binraft: the Node of this package does not run here\. .*glibc.*\n$/);
});
