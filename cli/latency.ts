import { type Command, InvalidArgumentError } from 'commander';
import type { Clock } from '../base/clock.ts';
import { countedBetween } from '../base/histogram-snapshot.ts';
import type {
  ClusterLatency,
  LatencyReport,
  MemberLatency,
} from '../cluster/status/latency-report.ts';
import { commitStages } from '../cluster/status/latency-report.ts';
import type { AdminAddress } from '../tools/client/admin-client.ts';
import { fetchLatency } from '../tools/client/admin-client.ts';
import type { Terminal } from '../tools/text/terminal.ts';
import { type AskingArguments, askedAddress, asking } from './asking.ts';
import type { CommandShell } from './command-shell.ts';
import { renderLatency } from './latency-table.ts';
import { wholeNumber } from './numbers.ts';

/** Long enough for a p99 of a busy cluster, short enough to wait for. */
const defaultLatencySeconds: number = 5;

interface LatencyArguments {
  readonly admin: AdminAddress;
  readonly seconds: number;
  readonly json: boolean;
}

export function addLatency(program: Command, { terminal, clock }: CommandShell): void {
  asking(program.command('latency').description('show the latency of each stage of a commit'))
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
 * `binraft latency`: what commits took while it watched, because that is the trouble of now; what
 * happened since each node began, a good week included, would hide it.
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

/** A node that was restarted meanwhile, or not reached at first, shows all it has counted since. */
export function latencyBetween(before: ClusterLatency, after: ClusterLatency): ClusterLatency {
  const earlier = new Map(before.nodes.map((member) => [member.id, member]));
  return {
    askedNode: after.askedNode,
    nodes: after.nodes.map((member) => memberBetween(earlier.get(member.id), member)),
  };
}

function memberBetween(before: MemberLatency | undefined, after: MemberLatency): MemberLatency {
  if (before?.kind !== 'reached' || after.kind !== 'reached') return after;
  const isSameLife =
    before.report.pid === after.report.pid && before.report.uptimeMs <= after.report.uptimeMs;
  return isSameLife ? { ...after, report: reportBetween(before.report, after.report) } : after;
}

function reportBetween(before: LatencyReport, after: LatencyReport): LatencyReport {
  const stages = { ...after.stages };
  for (const stage of commitStages) {
    stages[stage] = countedBetween(before.stages[stage], after.stages[stage]);
  }
  return { ...after, stages, logWrite: countedBetween(before.logWrite, after.logWrite) };
}
