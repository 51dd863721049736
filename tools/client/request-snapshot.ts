import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { OperationalError } from '../../base/errors.ts';
import { sizeText } from '../../base/size-text.ts';
import type { SnapshotReport } from '../../cluster/local-member.ts';
import type { ClusterStatus, NodeStatus } from '../../cluster/status/node-status.ts';
import { transferText } from '../../cluster/status/transfer-text.ts';
import type { Terminal } from '../text/terminal.ts';
import { type AdminAddress, answerOf, askNode, fetchCluster } from './admin-client.ts';

const requestTimeoutMs = scaledDeadline(15_000);
const pollMs = 200;

export interface SnapshotShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  /** Ends the waiting. The node goes on with the snapshot. */
  readonly signal?: AbortSignal;
}

/**
 * Has a node copy its MySQL, and waits for the end. With `wanted` null, the cluster chooses the
 * node. Rejects with ADMIN_SNAPSHOT_FAILED if there is no copy then.
 */
export async function runSnapshot(
  address: AdminAddress,
  wanted: string | null,
  { terminal, clock, signal }: SnapshotShell,
): Promise<void> {
  const question = { body: { node: wanted }, timeoutMs: requestTimeoutMs };
  const response = await askNode(address, '/snapshot', question);
  const { outcome, reason, node } = (await answerOf(response)) as SnapshotReport;
  if (outcome !== 'begun') throw failed(`${node} takes no snapshot: ${reason}`);
  const begunMs = clock.monotonicMs();
  for (;;) {
    signal?.throwIfAborted();
    const snapshots = statusOf(await fetchCluster(address), node)?.snapshots;
    if (snapshots === undefined) throw failed(`${node} does not say what became of the snapshot`);
    const { isTaking, taking, held, fault } = snapshots;
    if (!isTaking) {
      const newest = held.at(-1);
      if (fault !== null || newest === undefined)
        throw failed(`${node} took no snapshot: ${fault ?? 'its disk has none'}`);
      const seconds = Math.round((clock.monotonicMs() - begunMs) / 1000);
      terminal.line(
        `${node} has a snapshot of log index ${newest.index}: ${sizeText(newest.bytes)}, after ${seconds} s.`,
      );
      return;
    }
    if (taking) {
      const share = taking.bytes / Math.max(1, taking.totalBytes);
      terminal.progress(`${node} takes a snapshot`, share, ` ${transferText(taking)}`);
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
