import type { Command } from 'commander';
import { renderCheck } from '../check/check-table.ts';
import { requestCheck } from '../check/request-check.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { exitUsage, reportError } from '../shell/report-error.ts';
import type { Terminal } from '../text/terminal.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';

interface CheckArguments {
  readonly admin: AdminAddress;
  readonly json: boolean;
}

const exitStatuses = { equal: 0, differ: 1, 'not-compared': 2 } as const;

/** Exit status 1 means only that nodes differ: every failure of the command exits with 2. */
export function addCheck(program: Command, { terminal, end }: CommandShell): void {
  withAdminOptions(
    program
      .command('check')
      .description(
        'compare the data of all nodes; exit status 0: equal, 1: different, 2: could not compare',
      )
      .argument('[tables...]', 'schema.table, or a schema (default: all tables and accounts)'),
  )
    .option('--json', 'print the report as JSON', false)
    .action(async (tables: readonly string[], options: AskingArguments & CheckArguments) => {
      try {
        const admin = askedAddress(options);
        end(await runCheckNodes(tables, { ...options, admin }, terminal));
      } catch (thrown) {
        reportError(thrown);
        end(exitUsage);
      }
    });
}

/**
 * `binraft check`: has one node compare all nodes, and shows the progress. Returns the exit status.
 */
export async function runCheckNodes(
  tables: readonly string[],
  options: CheckArguments,
  terminal: Terminal,
): Promise<number> {
  const report = await requestCheck(options.admin, tables, (share) => {
    if (!options.json) terminal.progress('comparing', share);
  });
  const text = options.json
    ? JSON.stringify(report, null, 2)
    : renderCheck(report, { colours: terminal.hasColours });
  terminal.line(text);
  return exitStatuses[report.outcome];
}
