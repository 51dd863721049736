import { type Command, InvalidArgumentError } from 'commander';
import { scaledDeadline } from '../../base/deadline.ts';
import { OperationalError } from '../../base/errors.ts';
import { fineSpanText } from '../../base/span-text.ts';
import type { ListedConsumer } from '../../mysql-bridge/consumers/consumer-list.ts';
import type { EndConsumerReport } from '../../node/admin/consumer-routes.ts';
import type { ClusterSessions, MemberSessions } from '../../node/cluster/status/session-report.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { answerOf, askNode } from '../client/admin-client.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { renderTable } from '../text/table.ts';
import type { Terminal } from '../text/terminal.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';

const timeoutMs = scaledDeadline(5000);
const headers = ['node', 'port', 'account', 'client', 'TLS', 'since', 'id'];
const consumerHeaders = [...headers, 'activity'];

interface ConsumerId {
  readonly node: string;
  readonly id: number;
}

/** A witness has no consumers. */
type ReachedNode = MemberSessions & {
  readonly kind: 'reached';
  readonly report: { readonly consumers?: readonly ListedConsumer[] };
};

/** Parses the argument of `--end`. */
function consumerId(text: string): ConsumerId {
  const [, node, id] = /^(.+):(\d{1,15})$/.exec(text) ?? [];
  if (node !== undefined) return { node, id: Number(id) };
  throw new InvalidArgumentError(
    'A consumer has an id such as n2:17. End a SQL session with KILL.',
  );
}

export function addSessions(program: Command, { terminal }: CommandShell): void {
  withAdminOptions(program.command('sessions'))
    .option('--json', 'print the sessions as JSON', false)
    .option('--end <id>', 'end a consumer of the binlog port or of gRPC, such as n2:17', consumerId)
    .action((options: AskingArguments & { readonly json: boolean }) =>
      runSessions({ ...options, admin: askedAddress(options) }, terminal),
    );
}

/** `binraft sessions`: lists the connected users and their addresses, on every node. */
async function runSessions(
  options: { readonly admin: AdminAddress; readonly json: boolean; readonly end?: ConsumerId },
  terminal: Terminal,
): Promise<void> {
  if (options.end !== undefined) {
    const report = await endConsumer(options.admin, options.end);
    terminal.line(
      options.json ? JSON.stringify(report, null, 2) : `The consumer was ended: ${report.reason}.`,
    );
    return;
  }
  const cluster = await fetchSessions(options.admin);
  const display = { colours: terminal.hasColours };
  terminal.line(options.json ? JSON.stringify(cluster, null, 2) : renderSessions(cluster, display));
}

async function endConsumer(admin: AdminAddress, body: ConsumerId): Promise<EndConsumerReport> {
  const response = await askNode(admin, '/sessions/end', { body, timeoutMs });
  const report = (await answerOf(response)) as EndConsumerReport;
  if (report.outcome === 'ended') return report;
  const code = report.outcome === 'unknown' ? 'ADMIN_UNREACHABLE' : 'ADMIN_REFUSED';
  throw new OperationalError(code, `${report.reason}; binraft sessions shows who is connected`);
}

export async function fetchSessions(admin: AdminAddress): Promise<ClusterSessions> {
  const response = await askNode(admin, '/cluster/sessions', { timeoutMs });
  return (await answerOf(response)) as ClusterSessions;
}

/**
 * Renders a line for each session, and for each node that has unlisted sessions or does not answer.
 */
export function renderSessions(
  { nodes }: ClusterSessions,
  display: { readonly colours: boolean },
): string {
  const reached = nodes.filter((node) => node.kind === 'reached');
  const rows = reached.flatMap(rowsOf);
  const consumers = reached.flatMap(consumerRowsOf);
  const tables = [
    ...(rows.length === 0 ? [] : [renderTable(headers, rows, display)]),
    ...(consumers.length === 0 ? [] : [renderTable(consumerHeaders, consumers, display)]),
  ];
  return [tables.join('\n\n') || 'Nobody is connected.', ...nodes.flatMap(remarkOn)].join('\n');
}

function consumerRowsOf({ id: node, report }: ReachedNode): string[][] {
  return (report.consumers ?? []).map(({ activity, ageMs, client, id, isSecure, port, user }) => [
    ...[node, port, user, client, isSecure ? 'yes' : 'no'],
    ...[fineSpanText(ageMs), `${node}:${id}`, activity],
  ]);
}

function rowsOf({ id, report }: ReachedNode): string[][] {
  return report.sessions.map(({ ageMs, client, connectionId, isSecure, port, user }) => [
    ...[id, port, user, client, isSecure ? 'yes' : 'no'],
    ...[fineSpanText(ageMs), String(connectionId)],
  ]);
}

export function remarkOn(node: MemberSessions): string[] {
  if (node.kind === 'unreachable') return [`${node.id} does not answer: ${node.reason}`];
  const { sessions, total } = node.report;
  const left = total - sessions.length;
  return left === 0 ? [] : [`${node.id} has ${left} more sessions, which are newer.`];
}
