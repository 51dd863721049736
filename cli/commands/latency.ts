import { type Command, InvalidArgumentError } from 'commander';
import type { Clock } from '../../base/clock.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { fetchLatency } from '../client/admin-client.ts';
import { latencyBetween } from '../latency/latency-between.ts';
import { renderLatency } from '../latency/latency-table.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import type { Terminal } from '../text/terminal.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';
import { wholeNumber } from './options/numbers.ts';

/** Long enough for a p99 of a busy cluster, short enough to wait for. */
const defaultLatencySeconds: number = 5;

interface LatencyArguments {
  readonly admin: AdminAddress;
  readonly seconds: number;
  readonly json: boolean;
}

export function addLatency(program: Command, { terminal, clock }: CommandShell): void {
  withAdminOptions(program.command('latency'))
    .option(
      '--seconds <number>',
      'how long to measure; 0 shows all commits since each node started',
      watchSeconds,
      defaultLatencySeconds,
    )
    .option('--json', 'print the histograms as JSON', false)
    .action((options: AskingArguments & LatencyArguments) =>
      runLatency({ ...options, admin: askedAddress(options) }, { terminal, clock }),
    );
}

/** Limited to an hour, far below the 24 days at which a timer of Node overflows. */
function watchSeconds(text: string): number {
  const seconds = wholeNumber(text);
  if (seconds > 3600) throw new InvalidArgumentError('at most 3600, an hour');
  return seconds;
}

/**
 * `binraft latency`: shows the commit latency during the measurement. The totals since each node
 * started could hide a current problem.
 */
async function runLatency(
  options: LatencyArguments,
  shell: { readonly terminal: Terminal; readonly clock: Clock },
): Promise<void> {
  const { terminal, clock } = shell;
  const first = await fetchLatency(options.admin);
  let shown = first;
  if (options.seconds > 0) {
    await clock.delay(options.seconds * 1000);
    shown = latencyBetween(first, await fetchLatency(options.admin));
  }
  if (options.json) {
    terminal.line(JSON.stringify({ seconds: options.seconds, ...shown }, null, 2));
    return;
  }
  terminal.line(renderLatency(shown, { seconds: options.seconds, colours: terminal.hasColours }));
}
