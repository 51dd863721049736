import { type Command, Option } from 'commander';
import type { Clock } from '../../base/clock.ts';
import { tuneHeapForCopying } from '../../node/heap-growth.ts';
import { runBackup } from '../backup/run-backup.ts';
import { runForget } from '../backup/run-forget.ts';
import { runList } from '../backup/run-list.ts';
import { type LogSearch, runLog } from '../backup/run-log.ts';
import { runVerify } from '../backup/run-verify.ts';
import type { StoreArguments } from '../client/open-store.ts';
import { untilStopped } from '../shell/until-stopped.ts';
import { runSnapshot } from '../snapshot/request-snapshot.ts';
import type { Terminal } from '../text/terminal.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';
import type { ServerArguments } from './options/backup-arguments.ts';
import {
  proverOf,
  schemaOrTable,
  timeParser,
  withServer,
  withTarget,
} from './options/backup-arguments.ts';
import { wholeNumber } from './options/numbers.ts';
import { openTarget } from './options/open-target.ts';

export interface BackupCommandShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  /** Takes the exit status. */
  end(status: number): void;
}

interface BackupArguments extends AskingArguments, ServerArguments, StoreArguments {
  readonly follow: boolean;
  readonly snapshot: boolean;
  readonly keepDays?: number;
  readonly proveIn?: string;
}

/** `binraft backup TARGET`, and its subcommands. */
export function addBackup(program: Command, shell: BackupCommandShell): void {
  const backup = program.command('backup').hook('preAction', tuneHeapForCopying);
  withServer(withAdminOptions(withTarget(backup)), 7130)
    .option('--follow', 'keep copying new commits, a second or two behind', false)
    .addOption(
      new Option('--snapshot', 'take a new snapshot, and copy it too')
        .default(false)
        .conflicts('follow'),
    )
    .option('--keep-days <number>', 'keep only enough to restore the last N days', wholeNumber)
    .option(
      '--prove-in <directory>',
      'restore into this directory once a day, and compare with the cluster',
    )
    .action(async (target: string, options: BackupArguments) => {
      const admin = askedAddress(options);
      const request = {
        admin,
        isFollowed: options.follow,
        takeSnapshot: options.snapshot ? () => runSnapshot(admin, null, shell) : undefined,
        keepDays: options.keepDays,
        prove: proverOf(options.proveIn, options, shell),
      };
      await untilStopped(shell.clock, async (signal) => {
        const store = await openTarget(target, options, { ...shell, signal });
        await runBackup({ ...request, store }, shell, signal);
      });
    });
  addVerify(backup, shell);
  addList(backup, shell);
  addLog(backup, shell);
  addForget(backup, shell);
}

function addForget(backup: Command, shell: BackupCommandShell): void {
  withAdminOptions(backup.command('forget'))
    .argument('<target>', 'the backup, as the metrics and `binraft status` name it')
    .description('end the alerts about a backup that you no longer make; nothing is deleted')
    .action((target: string, _options: unknown, command: Command) =>
      runForget({ target, admin: askedAddress(command.optsWithGlobals()) }, shell),
    );
}

function addVerify(backup: Command, shell: BackupCommandShell): void {
  withTarget(backup.command('verify'))
    .description('check the checksums and continuity of a whole backup; exit status 1: damaged')
    .action(async (target: string, _options: unknown, command: Command) =>
      shell.end(await runVerify(await openTarget(target, command.optsWithGlobals(), shell), shell)),
    );
}

function addList(backup: Command, shell: BackupCommandShell): void {
  withTarget(backup.command('list'))
    .description(
      'show the time spans that a backup covers and its snapshots, without reading the data',
    )
    .option('--json', 'print the list as JSON', false)
    .action(async (target: string, { json }: { readonly json: boolean }, command: Command) =>
      runList(await openTarget(target, command.optsWithGlobals(), shell), { isJson: json }, shell),
    );
}

interface LogArguments {
  readonly since?: number;
  readonly until?: number;
  readonly table?: LogSearch['table'];
  readonly only?: LogSearch['only'];
  readonly minRows?: number;
  readonly limit: number;
  readonly json: boolean;
}

function addLog(backup: Command, shell: BackupCommandShell): void {
  const kinds = ['insert', 'update', 'delete', 'statement'];
  withTarget(backup.command('log'))
    .description('list the transactions in a backup, to find the one to stop before')
    .option('--since <time>', 'start at this time', timeParser(shell.clock))
    .option('--until <time>', 'end at this time', timeParser(shell.clock))
    .option('--table <schema.table>', 'list only changes of this table or schema', schemaOrTable)
    .addOption(new Option('--only <kind>', 'list only changes of this kind').choices(kinds))
    .option('--min-rows <number>', 'list only changes of at least N rows', wholeNumber)
    .option('--limit <number>', 'show the newest N matches', wholeNumber, 100)
    .option('--json', 'print the list as JSON', false)
    .action(async (target: string, options: LogArguments, command: Command) => {
      const search = {
        sinceMs: options.since ?? null,
        untilMs: options.until ?? null,
        table: options.table ?? null,
        only: options.only ?? null,
        rowsMin: options.minRows ?? null,
        limit: options.limit,
        isJson: options.json,
      };
      shell.end(
        await runLog(await openTarget(target, command.optsWithGlobals(), shell), search, shell),
      );
    });
}
