import type { Clock } from '../base/clock.ts';
import { OperationalError } from '../base/errors.ts';
import { summarize } from '../cluster/status/cluster-summary.ts';
import { type AdminAddress, fetchCluster } from '../tools/client/admin-client.ts';
import { requestTransfer } from '../tools/client/request-transfer.ts';
import { renderStatus } from '../tools/text/status-table.ts';
import { renderHeadline, renderNotices, renderProblems } from '../tools/text/status-text.ts';
import { renderStorage } from '../tools/text/storage-text.ts';
import type { Terminal } from '../tools/text/terminal.ts';

/** The cluster answered, and writes are not possible, or more than one node leads. */
const exitNoWrites = 3;

/**
 * `binraft status`: what it comes to, the table, and each problem; or everything as JSON. Answers
 * the exit status.
 */
export async function runStatus(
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
): Promise<void> {
  const report = await requestTransfer(admin, target);
  if (report.outcome === 'handed-over' && report.isServing === false) {
    terminal.line(`${report.from} gave up leadership; ${report.reason}`);
    return;
  }
  if (report.outcome === 'handed-over') {
    terminal.line(
      `${report.from} handed over to ${report.to ?? 'a follower'} in ${Math.round(report.durationMs)} ms`,
    );
    return;
  }
  const what =
    report.outcome === 'unknown'
      ? 'whether leadership was handed over is unknown'
      : `${report.from} still leads, the transfer was ${report.outcome}`;
  throw new OperationalError('ADMIN_TRANSFER_FAILED', `${what}: ${report.reason}`, {
    retryable: report.outcome === 'aborted',
  });
}
