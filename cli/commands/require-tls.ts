import type { Command } from 'commander';
import { scaledDeadline } from '../../base/deadline.ts';
import { OperationalError } from '../../base/errors.ts';
import type { RequireTlsReport } from '../../raft/index.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { answerOf, askNode } from '../client/admin-client.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import type { Terminal } from '../text/terminal.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';

const timeoutMs = scaledDeadline(30_000);

export function addRequireTls(program: Command, { terminal }: CommandShell): void {
  withAdminOptions(
    program
      .command('require-tls')
      .description('permanently require TLS between nodes, after an upgrade from 0.1.0a'),
  ).action((options: AskingArguments) => runRequireTls(askedAddress(options), terminal));
}

/**
 * `binraft require-tls`: makes all nodes refuse links without TLS, permanently. Rejects with
 * ADMIN_TLS_NOT_REQUIRED unless that took effect on every node.
 */
async function runRequireTls(address: AdminAddress, terminal: Terminal): Promise<void> {
  const response = await askNode(address, '/require-tls', { body: {}, timeoutMs });
  const { outcome, reason } = (await answerOf(response)) as RequireTlsReport;
  if (outcome === 'required') {
    terminal.line(`TLS is now required between all nodes; confirmed ${reason}.`);
    return;
  }
  const what =
    outcome === 'refused'
      ? 'nothing was changed'
      : 'not all nodes have confirmed it: repeat the command';
  throw new OperationalError('ADMIN_TLS_NOT_REQUIRED', `${what}: ${reason}`, { retryable: true });
}
