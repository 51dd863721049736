import { type Command, Option } from 'commander';
import type { Clock } from '../base/clock.ts';
import { OperationalError } from '../base/errors.ts';
import type { TransferReport } from '../cluster/local-member.ts';
import type { MovedSessions } from '../cluster/moved-sessions.ts';
import { summarize } from '../cluster/status/cluster-summary.ts';
import { type AdminAddress, fetchCluster } from '../tools/client/admin-client.ts';
import { runSnapshot } from '../tools/client/request-snapshot.ts';
import { requestTransfer } from '../tools/client/request-transfer.ts';
import { renderComparisons } from '../tools/text/comparison-text.ts';
import { renderStatus } from '../tools/text/status-table.ts';
import { renderHeadline, renderNotices, renderProblems } from '../tools/text/status-text.ts';
import { renderStorage } from '../tools/text/storage-text.ts';
import type { Terminal } from '../tools/text/terminal.ts';
import { type AskingArguments, askedAddress, asking } from './asking.ts';
import type { CommandShell } from './command-shell.ts';
import { previewTransfer } from './transfer-preview.ts';

/** The cluster answered, and writes are not possible, or more than one node leads. */
const exitNoWrites = 3;

export function addStatus(program: Command, { terminal, clock, end }: CommandShell): void {
  asking(
    program
      .command('status')
      .description('show whether writes are possible, every node, and any problems'),
  )
    .option('--json', 'print the full status as JSON', false)
    .action(async (options: AskingArguments & { readonly json: boolean }) =>
      end(await runStatus({ ...options, admin: askedAddress(options) }, { terminal, clock })),
    );
}

interface TransferArguments extends AskingArguments {
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

export function addTransfer(program: Command, { terminal }: CommandShell): void {
  asking(
    program
      .command('transfer')
      .description('switch the primary over to another node (switchover)')
      .argument('[node]', 'the new primary (default: the best follower)')
      .option('--dry-run', 'list the sessions that would not move; nothing is changed')
      .addOption(new Option('--json', 'print the report as JSON').conflicts('dryRun')),
  ).action((node: string | undefined, options: TransferArguments) =>
    options.dryRun === true
      ? previewTransfer(askedAddress(options), terminal)
      : runTransfer(askedAddress(options), node ?? null, terminal, options),
  );
}

export function addSnapshot(program: Command, { terminal, clock }: CommandShell): void {
  asking(
    program
      .command('snapshot')
      .description('take a snapshot of a replica now')
      .argument(
        '[node]',
        'node to take it on (default: the node that is asked, or another replica)',
      ),
  ).action((node: string | undefined, options: AskingArguments) =>
    runSnapshot(askedAddress(options), node ?? null, { terminal, clock }),
  );
}

/**
 * `binraft status`: what it comes to, the table, and each problem; or everything as JSON. Answers
 * the exit status.
 */
async function runStatus(
  options: { readonly admin: AdminAddress; readonly json: boolean },
  shell: { readonly terminal: Terminal; readonly clock: Clock },
): Promise<number> {
  const { terminal, clock } = shell;
  const cluster = await fetchCluster(options.admin);
  const look = { colours: terminal.hasColours, nowMs: clock.wallMs() };
  // Judged here: the node that was asked may be of an earlier version.
  const summary = summarize(cluster, look.nowMs);
  if (options.json) terminal.line(JSON.stringify({ ...cluster, summary }, null, 2));
  else {
    terminal.line(`${renderHeadline(summary, look)}\n\n${renderStatus(cluster, look)}`);
    const storage = renderStorage(cluster, look);
    if (storage !== '') terminal.line(`\n${storage}`);
    const comparisons = renderComparisons(cluster, look.nowMs);
    if (comparisons !== '') terminal.line(`\n${comparisons}`);
    if (summary.problems.length > 0) terminal.line(`\n${renderProblems(summary.problems, look)}`);
    if (summary.notices) terminal.line(`\n${renderNotices(summary.notices)}`);
  }
  return summary.areWritesPossible && summary.leaders.length === 1 ? 0 : exitNoWrites;
}

/**
 * `binraft transfer NODE`: prints how it ended; ADMIN_TRANSFER_FAILED when leadership stayed where
 * it was.
 */
export async function runTransfer(
  admin: AdminAddress,
  target: string | null,
  terminal: Terminal,
  options: { readonly json?: boolean } = {},
): Promise<void> {
  const report = await requestTransfer(admin, target);
  if (options.json === true) terminal.line(JSON.stringify(report, null, 2));
  else if (report.outcome === 'handed-over') terminal.line(renderHandOver(report));
  if (report.outcome === 'handed-over') return;
  const what =
    report.outcome === 'unknown'
      ? 'whether leadership was handed over is unknown'
      : `${report.from} still leads, the transfer was ${report.outcome}`;
  throw new OperationalError('ADMIN_TRANSFER_FAILED', `${what}: ${report.reason}`, {
    retryable: report.outcome === 'aborted',
  });
}

export function renderHandOver(report: TransferReport): string {
  const { from, to, durationMs, sessions } = report;
  if (report.isServing === false) return `${from} gave up leadership; ${report.reason}`;
  return [
    `${from} handed over to ${to ?? 'a follower'} in ${Math.round(durationMs)} ms`,
    ...(sessions === undefined ? [] : sessionLines(sessions)),
  ].join('\n');
}

function sessionLines({ moved, ended, moving, uncountedNodes }: MovedSessions): string[] {
  const lines = [
    `sessions: ${moved} moved, ${ended} ended${moving > 0 ? `, ${moving} still moving` : ''}`,
  ];
  if (ended > 0)
    lines.push('The logs of the nodes name each ended session under session-not-moved.');
  for (const node of uncountedNodes)
    lines.push(
      `The clients of ${node} are not counted: it does not answer, or runs an earlier version.`,
    );
  return lines;
}
