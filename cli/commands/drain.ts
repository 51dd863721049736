import type { Command } from 'commander';
import { runDrain, runUndrain } from '../drain/drain-node.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';
import { type WarmArguments, warmOption } from './options/warm-option.ts';

interface DrainArguments extends AskingArguments, WarmArguments {
  readonly dryRun: boolean;
}

/** Adds the commands that take a node out of service and put it back. */
export function addDrainCommands(program: Command, { terminal, clock }: CommandShell): void {
  withAdminOptions(
    program
      .command('drain')
      .argument('<node>', 'the node to drain; it keeps voting and replicating')
      .option('--dry-run', 'show what would happen; nothing is changed', false)
      .addOption(warmOption()),
  ).action((node: string, options: DrainArguments) => {
    const shell = { terminal, clock, warmMs: 1000 * options.warmSeconds };
    return runDrain(askedAddress(options), { node, isDryRun: options.dryRun }, shell);
  });
  withAdminOptions(program.command('undrain').argument('<node>', 'the drained node')).action(
    (node: string, options: AskingArguments) => runUndrain(askedAddress(options), node, terminal),
  );
}
