import { AbsenceWait } from '../../base/absence.ts';
import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { OperationalError } from '../../base/errors.ts';
import { sizeText } from '../../base/size-text.ts';
import type { SnapshotStatus } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import type { SnapshotReport } from '../../node/cluster/local-member.ts';
import { transferShare, transferText } from '../../node/cluster/status/transfer-text.ts';
import { type AdminAddress, answerOf, askNode, fetchCluster } from '../client/admin-client.ts';
import type { Terminal } from '../text/terminal.ts';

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
  shell: SnapshotShell,
): Promise<void> {
  const { terminal, clock } = shell;
  const question = { body: { node: wanted }, timeoutMs: requestTimeoutMs };
  const response = await askNode(address, '/snapshot', question);
  const { outcome, reason, node } = (await answerOf(response)) as SnapshotReport;
  if (outcome !== 'begun') throw failed(`${node} takes no snapshot: ${reason}`);
  const begunMs = clock.monotonicMs();
  const { index, bytes } = await untilTaken(address, node, shell);
  const seconds = Math.round((clock.monotonicMs() - begunMs) / 1000);
  terminal.line(
    `${node} has a snapshot of log index ${index}: ${sizeText(bytes)}, after ${seconds} s.`,
  );
}

async function untilTaken(
  address: AdminAddress,
  node: string,
  { terminal, clock, signal }: SnapshotShell,
): Promise<SnapshotStatus['held'][number]> {
  const absence = new AbsenceWait(clock);
  let index = 0;
  for (; ; await clock.delay(pollMs)) {
    signal?.throwIfAborted();
    const snapshots = await snapshotsOf(address, node).catch((thrown: unknown) => {
      if (index > 0 && absence.mayRetry()) return null;
      throw thrown;
    });
    if (snapshots === null) continue;
    absence.answered();
    const { isTaking, taking, held, fault } = snapshots;
    if (!isTaking) {
      const newest = held.at(-1);
      if (fault === null && newest !== undefined && newest.index >= index) return newest;
      throw failed(`${node} took no snapshot: ${fault ?? 'its disk has no new one'}`);
    }
    if (!taking) continue;
    ({ index } = taking);
    const share = transferShare(taking);
    terminal.progress(`${node} takes a snapshot`, share, ` ${transferText(taking)}`);
  }
}

async function snapshotsOf(address: AdminAddress, node: string): Promise<SnapshotStatus> {
  const member = (await fetchCluster(address)).nodes.find(({ id }) => id === node);
  if (member?.kind === 'reached' && member.status.snapshots) return member.status.snapshots;
  throw failed(`${node} does not say what became of the snapshot`);
}

function failed(message: string): OperationalError {
  return new OperationalError('ADMIN_SNAPSHOT_FAILED', message, { retryable: true });
}
