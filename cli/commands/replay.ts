import type { Command } from 'commander';
import type { Clock } from '../../base/clock.ts';
import { decideReplay, showReplay } from '../replay/replay-transaction.ts';
import { confirmAtTerminal } from '../shell/standard-streams.ts';
import type { Terminal } from '../text/terminal.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';
import {
  type DecisionArguments,
  decisionRequestsOf,
  withDecisions,
} from './options/decision-arguments.ts';

interface ReplayArguments extends AskingArguments, DecisionArguments {
  readonly json: boolean;
}

/** `binraft replay`. */
export function addReplay(
  program: Command,
  shell: { readonly terminal: Terminal; readonly clock: Clock },
): void {
  const command: Command = program.command('replay');
  withAdminOptions(withDecisions(command))
    .option('--json', 'print the transactions as JSON', false)
    .action((options: ReplayArguments) => {
      const [request, ...more] = decisionRequestsOf(options, command);
      if (request === undefined) return showReplay(askedAddress(options), options, shell.terminal);
      if (more.length > 0) command.error('error: replace or skip one transaction at a time');
      if (options.json) command.error('error: --json only lists; leave it out to decide');
      return decideReplay(askedAddress(options), request, { ...shell, confirm: confirmAtTerminal });
    });
}
