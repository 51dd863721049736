import { fineSpanText } from '../../base/span-text.ts';
import type { Blocker } from '../../node/cluster/blockers.ts';
import type { ClusterSessions } from '../../node/cluster/status/session-report.ts';
import { nodeToWarm } from '../../node/cluster/warm-up.ts';
import type { ListedSession, SessionList } from '../../proxy/proxy-api.ts';
import { type AdminAddress, fetchCluster } from '../client/admin-client.ts';
import { renderTable } from '../text/table.ts';
import type { Terminal } from '../text/terminal.ts';
import { warmthText } from '../text/warmth-text.ts';
import { fetchSessions, remarkOn } from './sessions.ts';

const headers = ['id', 'account', 'client', 'in a switchover'];
/** Work that has run this long is worth naming, because a switchover waits for it. */
const longMs = 1000;

/** A node without MySQL has no `blockers`. */
type Report = SessionList & { readonly blockers?: readonly Blocker[] };

/** `binraft transfer --dry-run`: what a switchover would do to the sessions on the primary. */
export async function previewTransfer(
  admin: AdminAddress,
  target: string | null,
  terminal: Terminal,
): Promise<void> {
  const cluster = await fetchSessions(admin);
  const successor = nodeToWarm(await fetchCluster(admin), target);
  if (successor?.warmth) terminal.line(warmthText(successor.node, successor.warmth));
  terminal.line(renderTransferPreview(cluster, { colours: terminal.hasColours }));
}

export function renderTransferPreview(
  { nodes }: ClusterSessions,
  style: { readonly colours: boolean },
): string {
  const reports = nodes.flatMap((node): Report[] => (node.kind === 'reached' ? [node.report] : []));
  const sessions = reports
    .flatMap((report) => report.sessions)
    .filter(({ port }) => port === 'read-write');
  const rows = sessions.flatMap((session) => {
    const remarks = remarksOn(session);
    const who = [String(session.connectionId), session.user, session.client];
    return remarks.length === 0 ? [] : [[...who, remarks.join('; ')]];
  });
  for (const blocker of reports.flatMap(({ blockers = [] }) => blockers)) {
    const id = String(blocker.connectionId);
    if (rows.every(([listed]) => listed !== id))
      rows.push([id, blocker.user, '-', fateOf(blocker)]);
  }
  const moving = sessions.filter(({ endsBecause }) => endsBecause === null).length;
  return [
    `${moving} of ${sessions.length} read-write sessions would move to the new primary.`,
    ...(rows.length === 0 ? [] : ['', renderTable(headers, rows, style), '']),
    ...nodes.flatMap(remarkOn),
    'This was a dry run: nothing was changed.',
  ].join('\n');
}

function fateOf({ isKilled, isSpared, what }: Blocker): string {
  if (isKilled) return `${what} must first finish its rollback`;
  return isSpared ? `${what} must first end` : `${what} is ended unless it finishes in time`;
}

function remarksOn({ busyMs, endsBecause }: ListedSession): string[] {
  const runningMs = busyMs ?? 0;
  return [
    ...(runningMs < longMs
      ? []
      : [`must first finish work that began ${fineSpanText(runningMs)} ago`]),
    ...(endsBecause === null ? [] : [`ends, because ${endsBecause}`]),
  ];
}
