import { counted } from '../../base/counted.ts';
import { OperationalError } from '../../base/errors.ts';
import type { DrainReport } from '../../node/cluster/drain.ts';
import { ClusterView } from '../../node/cluster/status/cluster-view.ts';
import { drainRefusal } from '../../node/cluster/status/drain-refusal.ts';
import type { ClusterStatus } from '../../node/cluster/status/node-status.ts';
import { type AdminAddress, answerOf, askNode, fetchCluster } from '../client/admin-client.ts';
import { asTyped } from '../text/own-command.ts';
import { mayFail } from '../text/status-text.ts';
import type { Terminal } from '../text/terminal.ts';
import { type WarmingShell, warmSuccessor } from '../transfer/warm-successor.ts';

/** The node that is asked gives up before this, and reports an unknown outcome. */
const requestTimeoutMs = 1_800_000;

/** Any node passes the request on to the node that it names. */
export async function requestDrain(
  admin: AdminAddress,
  node: string,
  isDrained: boolean,
  { isWarmedFirst } = { isWarmedFirst: true },
): Promise<DrainReport> {
  const question = { body: { node, warm: isWarmedFirst }, timeoutMs: requestTimeoutMs };
  const response = await askNode(admin, isDrained ? '/drain' : '/undrain', question);
  return (await answerOf(response)) as DrainReport;
}

/** `binraft drain NODE`. Rejects with ADMIN_DRAIN_FAILED unless the node is out of service. */
export async function runDrain(
  admin: AdminAddress,
  { node, isDryRun }: { readonly node: string; readonly isDryRun: boolean },
  shell: WarmingShell & { readonly terminal: Terminal },
): Promise<void> {
  const { terminal } = shell;
  const cluster = await fetchCluster(admin);
  const refusal = drainRefusal(cluster, node);
  if (refusal !== null) throw failed(node, { outcome: 'refused', reason: refusal });
  terminal.line(planText(cluster, node));
  if (isDryRun) {
    terminal.line(`${stopText(cluster, node)}\nNothing was changed.`);
    return;
  }
  if (new ClusterView(cluster).leader?.node === node) await warmSuccessor(admin, null, shell);
  const report = await requestDrain(admin, node, true, { isWarmedFirst: false });
  if (report.outcome !== 'drained') throw failed(node, report);
  terminal.line(`${node} is drained, and still votes. ${stopText(cluster, node)}`);
  terminal.line(`To put it back into service: ${asTyped(`binraft undrain ${node}`)}`);
}

/** `binraft undrain NODE`. Rejects with ADMIN_DRAIN_FAILED. */
export async function runUndrain(
  admin: AdminAddress,
  node: string,
  terminal: Terminal,
): Promise<void> {
  const report = await requestDrain(admin, node, false);
  if (report.outcome !== 'undrained') throw failed(node, report);
  terminal.line(`${node} is back in service.`);
}

function planText(cluster: ClusterStatus, node: string): string {
  const view = new ClusterView(cluster);
  const { readWriteSessions = 0, readOnlySessions = 0 } = view.statusOf(node)?.proxy ?? {};
  const count = readWriteSessions + readOnlySessions;
  const switchover = view.leader?.node === node ? 'moves the primary to another node, and ' : '';
  return `Draining ${node} ${switchover}ends its ${counted(count, 'session')}.`;
}

/** A drain reduces no fault tolerance, but the stop that usually follows it does. */
function stopText(cluster: ClusterStatus, node: string): string {
  const view = new ClusterView(cluster);
  if (!view.survivesLossOf([node])) return `Stopping ${node} now would stop all writes.`;
  return `While ${node} is stopped: ${mayFail(view.failuresSurvivedWithout([node])).toLowerCase()}`;
}

function failed(node: string, { outcome, reason }: DrainReport): OperationalError {
  const what =
    outcome === 'incomplete'
      ? `${node} is out of service, but the drain is not complete`
      : outcome === 'unknown'
        ? `what became of ${node} is unknown`
        : `nothing was changed on ${node}`;
  return new OperationalError('ADMIN_DRAIN_FAILED', `${what}: ${reason}`, { retryable: true });
}
