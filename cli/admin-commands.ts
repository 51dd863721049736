import { summarize } from '../admin/cluster-summary.ts';
import type { Clock } from '../base/clock.ts';
import { OperationalError } from '../base/errors.ts';
import { fetchCluster } from './admin-client.ts';
import { requestTransfer } from './request-transfer.ts';
import { renderStatus } from './status-table.ts';
import { renderHeadline, renderProblems } from './status-text.ts';
import { renderStorage } from './storage-text.ts';
import type { Terminal } from './terminal.ts';

/** An admin port, and who asks. */
export interface AdminAddress {
  readonly host: string;
  readonly port: number;
  /** The header of that name, for when the node asks for it; absent: what this machine has. */
  readonly authorization?: string;
  /** PEM: who has signed the certificates of its nodes. Absent: any certificate will do. */
  readonly authority?: string;
}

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
