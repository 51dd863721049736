import type { Clock } from '../base/clock.ts';
import { scaledDeadline } from '../base/deadline.ts';
import { OperationalError } from '../base/errors.ts';
import { sizeText } from '../base/size-text.ts';
import type { SnapshotReport } from '../cluster/local-member.ts';
import type { ClusterStatus, NodeStatus } from '../cluster/status/node-status.ts';
import type { AdminAddress } from '../tools/client/admin-client.ts';
import { answerOf, askNode, fetchCluster } from '../tools/client/admin-client.ts';
import type { Terminal } from '../tools/text/terminal.ts';

const orderTimeoutMs = scaledDeadline(15_000);
const pollMs = 200;

/**
 * `binraft snapshot [NODE]`: has a node copy its MySQL, and waits for the end.
 * ADMIN_SNAPSHOT_FAILED when there is no copy then.
 */
export async function runSnapshot(
  address: AdminAddress,
  wanted: string | null,
  { terminal, clock }: { readonly terminal: Terminal; readonly clock: Clock },
): Promise<void> {
  const question = { body: { node: wanted }, timeoutMs: orderTimeoutMs };
  const response = await askNode(address, '/snapshot', question);
  const { outcome, reason, node } = (await answerOf(response)) as SnapshotReport;
  if (outcome !== 'begun') throw failed(`${node} takes no snapshot: ${reason}`);
  const begunMs = clock.monotonicMs();
  for (;;) {
    const snapshots = statusOf(await fetchCluster(address), node)?.snapshots;
    if (snapshots === undefined) throw failed(`${node} does not say what became of the snapshot`);
    if (!snapshots.isTaking) {
      const newest = snapshots.held.at(-1);
      if (snapshots.fault !== null || newest === undefined)
        throw failed(`${node} took no snapshot: ${snapshots.fault ?? 'its disk has none'}`);
      const seconds = Math.round((clock.monotonicMs() - begunMs) / 1000);
      terminal.line(
        `${node} has a snapshot of log index ${newest.index}: ${sizeText(newest.bytes)}, after ${seconds} s.`,
      );
      return;
    }
    await clock.delay(pollMs);
  }
}

function statusOf(cluster: ClusterStatus, node: string): NodeStatus | null {
  const member = cluster.nodes.find(({ id }) => id === node);
  return member?.kind === 'reached' ? member.status : null;
}

function failed(message: string): OperationalError {
  return new OperationalError('ADMIN_SNAPSHOT_FAILED', message, { retryable: true });
}
