import { type Command, Option } from 'commander';
import type { Clock } from '../../base/clock.ts';
import { OperationalError } from '../../base/errors.ts';
import { summarize } from '../../node/cluster/status/cluster-summary.ts';
import { type AdminAddress, fetchCluster, fetchClusterWithValues } from '../client/admin-client.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { confirmAtTerminal } from '../shell/standard-streams.ts';
import { runSnapshot } from '../snapshot/request-snapshot.ts';
import { renderStatus } from '../status/status-table.ts';
import { renderStorage } from '../status/storage-text.ts';
import { renderZones } from '../status/zone-text.ts';
import { renderComparisons } from '../text/comparison-text.ts';
import { renderHandOver } from '../text/handover-text.ts';
import { renderHeadline, renderNotices, renderProblems } from '../text/status-text.ts';
import type { Terminal } from '../text/terminal.ts';
import { requestTransfer } from '../transfer/request-transfer.ts';
import { runZoneTransfer } from '../transfer/transfer-zone.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';
import { type WarmArguments, warmOption } from './options/warm-option.ts';
import { previewTransfer } from './transfer-preview.ts';

/** The cluster answered, and writes are not possible, or more than one node leads. */
const exitNoWrites = 3;

export function addStatus(program: Command, { terminal, clock, end }: CommandShell): void {
  withAdminOptions(program.command('status'))
    .option('--json', 'print the full status as JSON', false)
    .action(async (options: AskingArguments & { readonly json: boolean }) =>
      end(await runStatus({ ...options, admin: askedAddress(options) }, { terminal, clock })),
    );
}

interface TransferArguments extends AskingArguments, WarmArguments {
  readonly zone?: string;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

export function addTransfer(program: Command, { terminal, clock }: CommandShell): void {
  withAdminOptions(
    program
      .command('transfer')
      .argument('[node]', 'the new primary (default: the best follower)')
      .option('--zone <zone>', 'move the primary and the votes to the nodes of this zone')
      .option('--yes', 'with --zone: do not ask for confirmation after a warning')
      .option(
        '--dry-run',
        'list the sessions that would not move, or the steps of --zone; nothing is changed',
      )
      .addOption(warmOption())
      .addOption(new Option('--json', 'print the report as JSON').conflicts(['dryRun', 'zone'])),
  ).action((node: string | undefined, options: TransferArguments, command: Command) => {
    const { zone, yes = false, dryRun: isDryRun = false } = options;
    if (zone !== undefined && node !== undefined)
      command.error('error: give either a node or --zone');
    const admin = askedAddress(options);
    const shell = { terminal, clock, ...(!yes && { confirm: confirmAtTerminal }) };
    const warmMs = 1000 * options.warmSeconds;
    if (zone !== undefined) return runZoneTransfer(admin, { zone, isDryRun, warmMs }, shell);
    return isDryRun
      ? previewTransfer(admin, node ?? null, terminal)
      : runTransfer(admin, node ?? null, terminal, { ...options, warmMs, clock });
  });
}

export function addSnapshot(program: Command, { terminal, clock }: CommandShell): void {
  withAdminOptions(
    program
      .command('snapshot')
      .argument(
        '[node]',
        'node to take it on (default: the node that is asked, or another replica)',
      ),
  ).action((node: string | undefined, options: AskingArguments) =>
    runSnapshot(askedAddress(options), node ?? null, { terminal, clock }),
  );
}

/**
 * `binraft status`: prints the summary, the table and each problem, or everything as JSON. Returns
 * the exit status.
 */
async function runStatus(
  options: { readonly admin: AdminAddress; readonly json: boolean },
  shell: { readonly terminal: Terminal; readonly clock: Clock },
): Promise<number> {
  const { terminal, clock } = shell;
  const cluster = await (options.json ? fetchClusterWithValues : fetchCluster)(options.admin);
  const style = { colours: terminal.hasColours, nowMs: clock.wallMs() };
  const summary = summarize(cluster, style.nowMs);
  if (options.json) terminal.line(JSON.stringify({ ...cluster, summary }, null, 2));
  else {
    terminal.line(`${renderHeadline(summary, style)}\n\n${renderStatus(cluster, style)}`);
    const sections = [
      renderZones(cluster, style),
      renderStorage(cluster, style),
      renderComparisons(cluster, style.nowMs),
      renderProblems(summary.problems, style),
      renderNotices(summary.notices ?? []),
    ];
    for (const section of sections) if (section !== '') terminal.line(`\n${section}`);
  }
  return summary.areWritesPossible && summary.leaders.length === 1 ? 0 : exitNoWrites;
}

/**
 * `binraft transfer NODE`: prints how it ended; ADMIN_TRANSFER_FAILED when it did not hand
 * leadership over.
 */
export async function runTransfer(
  admin: AdminAddress,
  target: string | null,
  terminal: Terminal,
  options: {
    readonly json?: boolean;
    readonly warmMs: number;
    readonly isKept?: boolean;
    readonly clock: Clock;
  },
): Promise<void> {
  const warming = { ...options, terminal: options.json === true ? null : terminal };
  const report = await requestTransfer(admin, target, warming);
  if (options.json === true) terminal.line(JSON.stringify(report, null, 2));
  else if (report.outcome === 'handed-over') terminal.line(renderHandOver(report));
  if (report.outcome === 'handed-over') return;
  const what = {
    unknown: 'whether leadership was handed over is unknown',
    aborted: `${report.from} still leads, the transfer was aborted`,
    // A node also refuses when it has lost leadership meanwhile.
    refused: `${report.from} refused the transfer`,
  }[report.outcome];
  throw new OperationalError('ADMIN_TRANSFER_FAILED', `${what}: ${report.reason}`, {
    retryable: report.outcome === 'aborted',
  });
}
