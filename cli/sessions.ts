import { scaledDeadline } from '../base/deadline.ts';
import type { ClusterSessions, MemberSessions } from '../cluster/status/session-report.ts';
import type { AdminAddress } from '../tools/client/admin-client.ts';
import { answerOf, askNode } from '../tools/client/admin-client.ts';
import { duration } from '../tools/text/status-table.ts';
import { renderTable } from '../tools/text/table.ts';
import type { Terminal } from '../tools/text/terminal.ts';

const timeoutMs = scaledDeadline(5000);
const headers = ['node', 'port', 'account', 'client', 'TLS', 'since', 'id'];

/** `binraft sessions`: who is connected from where, on every node. */
export async function runSessions(
  options: { readonly admin: AdminAddress; readonly json: boolean },
  terminal: Terminal,
): Promise<void> {
  const cluster = await fetchSessions(options.admin);
  const look = { colours: terminal.hasColours };
  terminal.line(options.json ? JSON.stringify(cluster, null, 2) : renderSessions(cluster, look));
}

export async function fetchSessions(admin: AdminAddress): Promise<ClusterSessions> {
  const response = await askNode(admin, '/cluster/sessions', { timeoutMs });
  return (await answerOf(response)) as ClusterSessions;
}

/** As text: a line for each session, and one for each node that has more, or does not answer. */
export function renderSessions(
  { nodes }: ClusterSessions,
  look: { readonly colours: boolean },
): string {
  const rows = nodes.flatMap((node) => (node.kind === 'reached' ? rowsOf(node) : []));
  const table = rows.length === 0 ? 'Nobody is connected.' : renderTable(headers, rows, look);
  return [table, ...nodes.flatMap(remarkOn)].join('\n');
}

function rowsOf({ id, report }: MemberSessions & { readonly kind: 'reached' }): string[][] {
  return report.sessions.map(({ ageMs, client, connectionId, isSecure, port, user }) => [
    ...[id, port, printable(user), client, isSecure ? 'yes' : 'no'],
    ...[duration(ageMs), String(connectionId)],
  ]);
}

/** Where an account is for everybody, clients choose their names. */
export function printable(user: string): string {
  return user.replace(/\p{C}/gu, '?');
}

export function remarkOn(node: MemberSessions): string[] {
  if (node.kind === 'unreachable') return [`${node.id} does not answer: ${node.reason}`];
  const { sessions, total } = node.report;
  const left = total - sessions.length;
  return left === 0 ? [] : [`${node.id} has ${left} more sessions, which are newer.`];
}
