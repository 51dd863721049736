import { resolve } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { WantedMoment } from '../backup/find-moment.ts';
import type { Clock } from '../base/clock.ts';
import { environment } from '../node/config/config.ts';
import type { CareOptions } from '../tools/backup/archive-care.ts';
import type { LogCopyShell } from '../tools/backup/copy-log.ts';
import type { StoreArguments } from '../tools/backup/open-store.ts';
import { openStore } from '../tools/backup/open-store.ts';
import { runBackup } from '../tools/backup/run-backup.ts';
import { runVerify } from '../tools/backup/run-verify.ts';
import { locateMySql, terminalLogger } from '../tools/install/locate-mysql.ts';
import type { RestoreShell } from '../tools/restore/restoration.ts';
import type { MySqlOptions } from '../tools/restore/restore-options.ts';
import type { Terminal } from '../tools/text/terminal.ts';
import { type AskingArguments, askedAddress, asking } from './asking.ts';
import { portNumber, wholeNumber } from './numbers.ts';
import { untilStopped } from './until-stopped.ts';

export interface BackupCommandShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  /** Takes the exit status. */
  end(status: number): void;
}

const keyOption = ['--key-file <file>', 'its first line encrypts the backup'] as const;
const targetText = 'a folder, or s3://BUCKET/PREFIX';

export interface ServerArguments {
  readonly port: number;
  readonly mysqld?: string;
}

/** For a command that runs a server of its own. */
export function withServer(command: Command, port = 7120): Command {
  return command
    .option(
      '--port <number>',
      'where a restored server answers, on this host alone',
      portNumber,
      port,
    )
    .option('--mysqld <path>', 'server to run (default: as of up)');
}

export interface MySqlOptionArguments {
  readonly mysqlOption?: MySqlOptions;
}

/** For a command that applies a log: `--mysql-option NAME=VALUE`, any number of times. */
export function withMySqlOptions(command: Command): Command {
  return command.option(
    '--mysql-option <name=value>',
    'set a server option that the cluster had, such as div_precision_increment=8 (repeatable)',
    (text: string, before: MySqlOptions | undefined): MySqlOptions => {
      const [, name, value] = /^([\w.-]+)=(.*)$/.exec(text) ?? [];
      if (name === undefined || value === undefined)
        throw new InvalidArgumentError('NAME=VALUE is needed');
      return { ...before, [name.toLowerCase().replaceAll('-', '_')]: value };
    },
  );
}

export function restoreShell(
  { terminal, clock }: LogCopyShell,
  { mysqld }: ServerArguments,
): RestoreShell {
  const program = mysqld ?? environment.mysqld ?? '';
  return {
    terminal,
    clock,
    findMySql: () => locateMySql(program, { logger: terminalLogger(terminal), terminal }),
  };
}

interface BackupArguments extends AskingArguments, ServerArguments, StoreArguments {
  readonly follow: boolean;
  readonly keepDays?: number;
  readonly proveIn?: string;
}

/** `binraft backup TARGET`, and `binraft backup verify TARGET`. */
export function addBackup(program: Command, shell: BackupCommandShell): void {
  const backup = program
    .command('backup')
    .description('copy a snapshot and the log, or what is new since the last time')
    .argument('<target>', targetText);
  withServer(asking(backup), 7130)
    .option('--follow', 'go on with what commits later, a second or two behind', false)
    .option(...keyOption)
    .option('--keep-days <number>', 'remove what no moment of so many days needs', wholeNumber)
    .option('--prove-in <folder>', 'restore it there once a day, and compare')
    .action(async (target: string, options: BackupArguments) => {
      const { follow: isFollowed, keepDays, proveIn, port } = options;
      const prove: CareOptions['prove'] =
        proveIn === undefined
          ? undefined
          : async (archive, signal) =>
              (await import('../tools/backup/prove.ts')).proveArchive(
                archive,
                { directory: resolve(proveIn), port },
                restoreShell(shell, options),
                signal,
              );
      const order = {
        store: await openStore(target, options),
        admin: askedAddress(options),
        isFollowed,
        keepDays,
        prove,
      };
      await untilStopped(shell.clock, (signal) => runBackup(order, shell, signal));
    });
  backup
    .command('verify')
    .description('read a backup whole, and say which moments it can restore: 0 whole, 1 damaged')
    .argument('<target>', targetText)
    .option(...keyOption)
    .action(async (target: string, _options: unknown, command: Command) =>
      shell.end(await runVerify(await openStore(target, command.optsWithGlobals()), shell)),
    );
}

interface RestoreArguments
  extends MySqlOptionArguments,
    AskingArguments,
    ServerArguments,
    StoreArguments {
  readonly into: string;
  readonly toTime?: number;
  readonly toGtid?: string;
  readonly beforeGtid?: string;
  readonly before?: string;
  readonly exit: boolean;
  readonly cluster: boolean;
}

/** `binraft restore TARGET --into FOLDER`. */
export function addRestore(
  program: Command,
  { terminal, clock }: Omit<BackupCommandShell, 'end'>,
): void {
  const moments = ['toTime', 'toGtid', 'beforeGtid', 'before'];
  const moment = (flags: string, description: string): Option => {
    const option = new Option(flags, description);
    return option.conflicts(moments.filter((name) => name !== option.attributeName()));
  };
  asking(
    withMySqlOptions(withServer(program.command('restore')))
      .description('run a MySQL server with what the cluster held at a moment (default: the last)')
      .argument('<target>', targetText),
  )
    .requiredOption('--into <folder>', 'a new folder, for the server that is made')
    .addOption(
      moment(
        '--to-time <time>',
        'as 2027-01-31T03:00:00Z; without Z it is the time of this host',
      ).argParser(timeOf),
    )
    .addOption(moment('--to-gtid <gtid>', 'with this transaction as the last one'))
    .addOption(moment('--before-gtid <gtid>', 'with everything before this transaction'))
    .addOption(moment('--before <statement>', "such as 'DROP TABLE shop.orders'"))
    .option('--exit', 'end once it is restored, and do not run it', false)
    .option('--cluster', 'make a new cluster there: for `up`, or that of its node.yaml', false)
    .option(...keyOption)
    .action(async (target: string, options: RestoreArguments) => {
      const { into, port, exit: isEnding, cluster: isCluster } = options;
      const order = { into: resolve(into), moment: momentOf(options), port, isEnding, isCluster };
      const store = await openStore(target, options);
      const { runRestore } = await import('../tools/restore/run-restore.ts');
      await untilStopped(clock, (signal) =>
        runRestore(
          {
            ...order,
            store,
            mysqlOptions: options.mysqlOption ?? {},
            admin: askedAddress(options),
          },
          restoreShell({ terminal, clock }, options),
          signal,
        ),
      );
    });
}

function momentOf({ toTime, toGtid, beforeGtid, before }: RestoreArguments): WantedMoment {
  if (toTime !== undefined) return { kind: 'to-time', ms: toTime };
  if (toGtid !== undefined) return { kind: 'to-gtid', gtid: toGtid };
  if (beforeGtid !== undefined) return { kind: 'before-gtid', gtid: beforeGtid };
  return before === undefined ? { kind: 'end' } : { kind: 'before', statement: before };
}

function timeOf(text: string): number {
  const ms = /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(ms)) throw new InvalidArgumentError('a time is 2027-01-31T03:00:00Z');
  return ms;
}
