import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { Command } from 'commander';
import { expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { definitions } from '../../cli/command-list.ts';
import { standardOutput as terminal } from '../../cli/shell/standard-streams.ts';

/** The URLs of the modules that a command line loads, among its output. */
function loadedBy(...args: readonly string[]): string {
  const hook = `data:text/javascript,import { registerHooks } from 'node:module';
    registerHooks({ load(url, context, next) { console.log(url); return next(url, context); } });`;
  const main = join(import.meta.dirname, '../../cli/main.ts');
  return execFileSync(process.execPath, ['--import', hook, main, ...args], { encoding: 'utf8' });
}

test('each definition adds exactly the commands that it is listed for', async () => {
  for (const [names, load] of definitions) {
    const program = new Command();
    (await load())(program, { terminal, clock: new SystemClock(), end: () => undefined });
    expect(program.commands.map((command) => command.name()).sort()).toEqual(names.toSorted());
  }
});

test.each(['--version', '--help', 'help'])('%s loads no command, and only one library', (arg) => {
  const loaded = loadedBy(arg);
  expect(loaded).not.toContain('/cli/commands/');
  expect(new Set(loaded.match(/(?<=node_modules\/)[^/]+/g))).toEqual(new Set(['commander']));
});

test('`binraft node` loads no other command', () => {
  expect(loadedBy('node', '--help').match(/cli\/commands\/[^/]+\.ts$/gm)).toEqual([
    'cli/commands/node.ts',
  ]);
});
