import { type Command, InvalidArgumentError } from 'commander';
import { environment } from '../../node/config/environment.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';
import { wholeNumber } from './options/numbers.ts';

/** The limit of `once_forget` in `deploy/once.sql`. */
const keepDaysMax = 36_500;

interface InstallOnceArguments extends AskingArguments {
  readonly keepDays?: number;
}

/** `binraft install-once SCHEMA`. */
export function addInstallOnce(program: Command, { terminal }: CommandShell): void {
  withAdminOptions(program.command('install-once'))
    .argument('<schema>', "the application's schema")
    .option(
      '--keep-days <number>',
      'delete keys after this many days (default: as set before, or 30)',
      keepDaysOf,
    )
    .action(async (schema: string, options: InstallOnceArguments) => {
      const { findTarget } = await import('../import/target.ts');
      const { runInstallOnce } = await import('../install-once/install-once.ts');
      const target = await findTarget({
        admin: askedAddress(options),
        user: options.user,
        passwordFile: options.passwordFile ?? environment.passwordFile ?? '',
      });
      await runInstallOnce({ target, schema, keepDays: options.keepDays }, terminal);
    });
}

function keepDaysOf(text: string): number {
  const days = wholeNumber(text);
  if (days < 1 || days > keepDaysMax)
    throw new InvalidArgumentError(`a number from 1 to ${keepDaysMax} is needed`);
  return days;
}
