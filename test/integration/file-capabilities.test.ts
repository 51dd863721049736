import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

// The kernel treats all programs alike, and `cat`, unlike a mysqld, can show its own status.

const nobody = 65_534;
const canSetCapabilities = process.getuid?.() === 0 && spawnSync('setcap').error === undefined;

function commandOf(path: string): string[] {
  const source = import.meta.resolve('../../cli/find-mysql/packaged-server.ts');
  const script = `const { unprivilegedCommand } = await import(process.argv[1]);
    process.setuid(${nobody});
    console.log(JSON.stringify(await unprivilegedCommand(process.argv[2])));`;
  return JSON.parse(String(execFileSync(process.execPath, ['--eval', script, source, path])));
}

function hasCapabilities([program = '', ...args]: string[]) {
  const status = execFileSync(program, [...args, '/proc/self/status'], { uid: nobody });
  return !/^CapEff:\s+0+$/m.test(String(status));
}

test.skipIf(!canSetCapabilities)('a server is run without its file capabilities', () => {
  // File systems in memory are often mounted so that capabilities have no effect.
  const directory = mkdtempSync('/var/tmp/binraft-capabilities-');
  onTestFinished(() => rmSync(directory, { recursive: true }));
  chmodSync(directory, 0o755);
  const path = join(directory, 'cat');
  copyFileSync('/bin/cat', path);
  expect(commandOf(path)).toEqual([path]);

  execFileSync('setcap', ['cap_sys_nice=ep', path]);

  expect(hasCapabilities([path])).toBe(true);
  expect(hasCapabilities(commandOf(path))).toBe(false);
});
