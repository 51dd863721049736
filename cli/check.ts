import type { AdminAddress } from '../tools/client/admin-client.ts';
import { requestCheck } from '../tools/client/request-check.ts';
import type { Terminal } from '../tools/text/terminal.ts';
import { renderCheck } from './check-table.ts';

export interface CheckArguments {
  readonly admin: AdminAddress;
  readonly json: boolean;
}

const exitStatuses = { equal: 0, differ: 1, 'not-compared': 2 } as const;

/**
 * `binraft check`: has a node compare them all, and shows how far that is. Answers with the exit
 * status.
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
