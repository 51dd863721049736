import { type Command, InvalidArgumentError, Option } from 'commander';
import { runCutover } from '../cutover/run-cutover.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { type AskingArguments, withAdminOptions } from './options/admin-options.ts';
import { ignoredSettingsOption } from './options/ignored-settings.ts';
import { askedTarget, withPassword } from './options/import-logins.ts';
import { wholeNumber } from './options/numbers.ts';
import {
  askedSsl,
  askedWayBackSsl,
  type SslArguments,
  type WayBackSslArguments,
  withSslOptions,
  withWayBackSslOptions,
} from './options/ssl-options.ts';

interface CutoverArguments extends AskingArguments, SslArguments, WayBackSslArguments {
  readonly dryRun?: true;
  readonly timeout: number;
  readonly sourceIsStopped?: true;
  readonly wayBack: boolean;
  readonly reuseComparison?: true;
  readonly ignoreAccounts?: true | readonly string[];
  readonly ignoreSettings?: readonly string[];
  readonly back?: true;
  readonly finish?: true;
  readonly force?: true;
  readonly fromPasswordFile?: string;
}

const timeoutSecondsMax = 3600;
const forwardOnly = [
  'sourceIsStopped',
  'wayBack',
  'reuseComparison',
  'ignoreAccounts',
  'ignoreSettings',
  'wayBackSslMode',
  'wayBackSslCa',
];

export function addCutover(program: Command, { terminal, clock }: CommandShell): void {
  const command = withAdminOptions(program.command('cutover'))
    .option('--dry-run', 'check and compare; nothing is changed')
    .option(
      '--timeout <seconds>',
      'undo the steps if they take longer than this',
      timeoutSeconds,
      30,
    )
    .option('--source-is-stopped', 'you have stopped the writers of a source that cannot be fenced')
    .option('--no-way-back', 'do not make the source a replica of the cluster')
    .option('--reuse-comparison', 'rely on the last comparison instead of comparing again')
    .option(
      '--ignore-accounts [names...]',
      'cut over although these users of the source, or any, could not log in',
    )
    .addOption(ignoredSettingsOption())
    .addOption(new Option('--back', 'return the writes to the source').conflicts(forwardOnly))
    .addOption(
      new Option('--finish', 'end the move, and with it the way back').conflicts([
        ...forwardOnly,
        'back',
        'dryRun',
      ]),
    )
    .option('--force', 'with --back, do not compare; with --finish, do not connect to the source')
    .option('--from-password-file <file>', 'read the password of the source from this file');
  withWayBackSslOptions(withSslOptions(command)).action(async (options: CutoverArguments) => {
    const goal = (['back', 'finish'] as const).find((name) => options[name]) ?? 'cluster';
    if (options.force && goal === 'cluster')
      command.error("error: option '--force' needs '--back' or '--finish'");
    await runCutover(
      {
        goal,
        isDryRun: options.dryRun === true,
        isForced: options.force === true,
        isSourceStopped: options.sourceIsStopped === true,
        reusesComparison: options.reuseComparison === true,
        ignoresAccounts: options.ignoreAccounts === true,
        excusedAccounts:
          typeof options.ignoreAccounts === 'object'
            ? options.ignoreAccounts.flatMap((names) => names.split(','))
            : [],
        ignoredSettings: options.ignoreSettings ?? [],
        wantsWayBack: options.wayBack,
        wayBackSsl: askedWayBackSsl(options, command),
        timeoutSeconds: options.timeout,
      },
      {
        terminal,
        clock,
        sourceSsl: askedSsl(options, command),
        target: await askedTarget(options),
        withPassword: (source) => withPassword(source, options.fromPasswordFile),
      },
    );
  });
}

function timeoutSeconds(text: string): number {
  const seconds = wholeNumber(text);
  if (seconds >= 1 && seconds <= timeoutSecondsMax) return seconds;
  throw new InvalidArgumentError(`a number from 1 to ${timeoutSecondsMax} is needed`);
}
