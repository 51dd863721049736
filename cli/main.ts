#!/usr/bin/env node

import { Command } from 'commander';
import { SystemClock } from '../base/clock.ts';
import { checkDeadlineScale } from '../base/deadline.ts';
import { enlargeThreadPool } from '../node/config/environment.ts';
import { packageVersion } from '../node/version.ts';
import { loadCommand } from './command-list.ts';
import { arrangeHelp } from './help.ts';
import type { CommandShell } from './shell/command-shell.ts';
import { reportError } from './shell/report-error.ts';
import { standardError, standardOutput as terminal } from './shell/standard-streams.ts';

const lingerMs = 1000;
const commandsWithPublicReports: readonly string[] = ['check-history', 'fault-test'];

// Nearly every file holds rows or secrets. This also covers LevelDB and child processes.
if (!commandsWithPublicReports.includes(process.argv[2] ?? '')) process.umask(0o077);
if (process.argv[2] === 'node') enlargeThreadPool();
process.exitCode = await main(process.argv);
// The process normally exits by itself here. This timer ends it if a handle was left open.
setTimeout(() => process.exit(), lingerMs).unref();

async function main(argv: readonly string[]): Promise<number> {
  const program = new Command('binraft')
    .description('Highly available, unmodified MySQL whose binlog lives in a Raft log.')
    .version(packageVersion)
    .configureOutput({
      writeOut: (text) => terminal.line(text.replace(/\n$/, '')),
      writeErr: (text) => standardError.line(text.replace(/\n$/, '')),
    })
    .exitOverride();
  let exitStatus = 0;
  const shell: CommandShell = {
    terminal,
    clock: new SystemClock(),
    end: (status) => {
      exitStatus = status;
    },
  };
  const addCommand = await loadCommand(argv.slice(2));
  addCommand?.(program, shell);
  arrangeHelp(program);
  try {
    checkDeadlineScale();
    await program.parseAsync(argv);
    return exitStatus;
  } catch (thrown) {
    return reportError(thrown);
  }
}
