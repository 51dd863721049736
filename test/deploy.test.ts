import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { commandOf } from '../cli/text/own-command.ts';
import { temporaryDirectory } from './support/temporary-directory.ts';

// Checks the shipped systemd and container files, without running systemd or Docker.

const deploy = new URL('../deploy/', import.meta.url).pathname;
const hasSystemd = spawnSync('systemd-analyze', ['--version']).status === 0;

test.skipIf(!hasSystemd)('systemd accepts the unit file', () => {
  using directory = temporaryDirectory();
  const unit = readFileSync(join(deploy, 'binraft.service'), 'utf8');
  const path = join(directory.path, 'binraft.service');
  // The program need not be installed here.
  writeFileSync(path, unit.replace('/usr/local/bin/binraft', process.execPath));
  const { status, stderr } = spawnSync('systemd-analyze', ['verify', path], { encoding: 'utf8' });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
});

test('a container is healthy while its node responds, also during a recovery', () => {
  using directory = temporaryDirectory();
  const dockerfile = readFileSync(join(deploy, 'Dockerfile'), 'utf8');
  const [, check = ''] = /^HEALTHCHECK[^\n]*\\\n +CMD (.*)$/m.exec(dockerfile) ?? [];
  const bin = join(directory.path, 'bin');
  mkdirSync(bin);
  const statuses = [0, 1, 3].map((status) => {
    writeFileSync(join(bin, 'binraft'), `#!/bin/sh\nexit ${status}\n`, { mode: 0o755 });
    return spawnSync('/bin/sh', ['-c', check], { env: { PATH: bin } }).status;
  });
  expect(statuses).toEqual([0, 1, 0]);
});

test('the containers of compose.yaml have a read-only root and minimal privileges', () => {
  const compose = parse(readFileSync(join(deploy, 'compose.yaml'), 'utf8'), { merge: true });
  expect(Object.keys(compose.services)).toEqual(['files', 'n1', 'n2', 'n3', 'db']);
  for (const service of Object.values(compose.services))
    expect(service).toMatchObject({ read_only: true, cap_drop: ['ALL'], tmpfs: ['/tmp'] });
});

test('messages name the command in the form that fits the installation', () => {
  expect(commandOf('file:///home/me/binraft/cli/own-command.ts')).toBe('npm run -s binraft --');
  const installed = 'node_modules/binraft/dist/cli/own-command.js';
  expect(commandOf(`file:///usr/local/lib/${installed}`)).toBe('binraft');
  expect(commandOf(`file:///srv/app/${installed}`)).toBe('npx binraft');
  for (const directory of ['/usr/lib/binraft/running/a1B2c3', '/opt/binraft-0.5.0-linux-amd64'])
    expect(commandOf(`file://${directory}/dist/cli/own-command.js`)).toBe('binraft');
});
