import type { Command } from 'commander';
import type { Clock } from '../../base/clock.ts';
import { rollingRestart } from '../restart/rolling-restart.ts';
import type { Terminal } from '../text/terminal.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';
import { wholeNumber } from './options/numbers.ts';
import { type WarmArguments, warmOption } from './options/warm-option.ts';

interface RestartArguments extends AskingArguments, WarmArguments {
  readonly dryRun: boolean;
  readonly force: boolean;
  readonly timeout: number;
}

export function addRestart(
  program: Command,
  shell: { readonly terminal: Terminal; readonly clock: Clock },
): void {
  withAdminOptions(
    program
      .command('restart')
      .description(
        'restart the MySQL servers one at a time, the primary last; each node reads its node.yaml again',
      ),
  )
    .option('--dry-run', 'show the order; nothing is changed', false)
    .option('--force', 'restart even if writes stop while a node is down', false)
    .option(
      '--timeout <seconds>',
      'give up on a node that makes no progress for this long',
      wholeNumber,
      600,
    )
    .addOption(warmOption())
    .action((options: RestartArguments) =>
      rollingRestart({
        ...shell,
        address: askedAddress(options),
        isDryRun: options.dryRun,
        isForced: options.force,
        warmMs: options.warmSeconds * 1000,
        timeoutMs: options.timeout * 1000,
      }),
    );
}
