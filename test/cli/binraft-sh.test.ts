import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// Tests the installed command with any version of Node, or none. A script stands in for Node, and
// prints its version and its arguments.

const { engines } = JSON.parse(
  readFileSync(new URL('../../package.json', import.meta.url), 'utf8'),
);
const oldest: string = engines.node.replace('>=', '');
let directory: ReturnType<typeof temporaryDirectory>;

beforeEach(() => {
  directory = temporaryDirectory();
  mkdirSync(join(directory.path, 'app/cli'), { recursive: true });
  const source = fileURLToPath(new URL('../../cli/binraft.sh', import.meta.url));
  copyFileSync(source, join(directory.path, 'app/cli/binraft.sh'));
  mkdirSync(join(directory.path, 'bin'));
  for (const tool of ['readlink', 'uname'])
    symlinkSync(`/bin/${tool}`, join(directory.path, 'bin', tool));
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
  const PATH = join(directory.path, 'bin');
  const args = [join(directory.path, 'app/cli/binraft.sh'), 'status'];
  return spawnSync('/bin/sh', args, { env: { PATH }, encoding: 'utf8' });
}

test.each(['v18.19.0', 'v24.24.0', 'v26.5.0'])(
  'Node %s gives a one-line error that says what to do',
  (version) => {
    const { status, stdout, stderr } = runWith({ bin: version });
    expect({ status, stdout }).toEqual({ status: 1, stdout: '' });
    expect(stderr).toMatch(
      new RegExp(
        `^binraft: needs Node.js ${oldest} or newer, but .*/bin/node is ${version}. .*\n$`,
      ),
    );
  },
);

test('a host without Node is told so', () => {
  const { status, stderr } = runWith({});
  expect(status).toBe(1);
  expect(stderr).toContain('but there is none on the PATH. Install it, or link');
});

test.each([`v${oldest}.0`, 'v26.100.0', 'v27.0.0'])("the machine's Node %s runs it", (version) => {
  const { stdout } = runWith({ bin: version });
  expect(stdout).toBe(`${version} runs ${directory.path}/app/dist/cli/main.js status\n`);
});

test('the link binraft-node names a Node that is not on the PATH', () => {
  symlinkSync('../opt/node', join(directory.path, 'bin/binraft-node'));
  expect(runWith({ bin: 'v18.19.0' }).stderr).toContain('is v18.19.0');
  expect(runWith({ opt: 'v26.99.0' }).stdout).toContain('v26.99.0 runs');
});

test('a Node that lacks libatomic names the package to install', () => {
  const location = join(directory.path, 'app/runtime/bin');
  mkdirSync(location, { recursive: true });
  const refusal =
    'node: error while loading shared libraries: libatomic.so.1: cannot open shared object file';
  writeFileSync(join(location, 'node'), `#!/bin/sh\necho '${refusal}' >&2; exit 127\n`, {
    mode: 0o755,
  });
  const { status, stderr } = runWith({ bin: 'v24.24.0' });
  expect(status).toBe(1);
  expect(stderr).toMatch(/^binraft: Node\.js needs the library libatomic.*install libatomic1.*\n$/);
});

test('the Node of the package is preferred to that of the machine', () => {
  const { status, stdout } = runWith({
    bin: 'v27.0.0',
    'app/runtime/bin': 'v26.99.0',
  });
  expect(status).toBe(0);
  expect(stdout).toBe(`v26.99.0 runs ${directory.path}/app/dist/cli/main.js status\n`);
});

test('a package whose Node does not run on this host says so', () => {
  mkdirSync(join(directory.path, 'app/runtime'));
  const { status, stderr } = runWith({ bin: 'v18.19.0' });
  expect(status).toBe(1);
  expect(stderr).toMatch(/^binraft: the Node of this package does not run here\. .*glibc.*\n$/);
});
