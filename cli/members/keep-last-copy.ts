import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { OperationalError } from '../../base/errors.ts';
import type { KeepReport } from '../../node/cluster/local-member.ts';
import { hasUsableData } from '../../node/cluster/other-servers.ts';
import { ClusterView } from '../../node/cluster/status/cluster-view.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { type AdminAddress, answerOf, askNode, fetchCluster } from '../client/admin-client.ts';
import { asTyped } from '../text/own-command.ts';

const requestTimeoutMs = scaledDeadline(90_000);
const pollMs = 500;
/** A node may be silent, or without a leader, for this long before the command gives up. */
const absentMsMax = scaledDeadline(60_000);

/**
 * `binraft repair --keep` for a node whose data is marked for rebuild. It waits as long as MySQL's
 * crash recovery takes, and returns the new primary. Rejects with ADMIN_REFUSED or
 * ADMIN_UNREACHABLE.
 */
export async function keepLastCopy(
  admin: AdminAddress,
  node: string,
  clock: Clock,
): Promise<string> {
  const question = { body: { node }, timeoutMs: requestTimeoutMs };
  const report = (await answerOf(await askNode(admin, '/repair/marked', question))) as KeepReport;
  if (report.outcome === 'refused') throw refused(node, report.reason);
  let seenMs = clock.monotonicMs();
  while (report.outcome === 'begun' && clock.monotonicMs() - seenMs < absentMsMax) {
    await clock.delay(pollMs);
    const view = new ClusterView(await fetchCluster(admin));
    const status = view.statusOf(node);
    if (!status) continue;
    const fault = faultOf(status);
    if (fault !== null) throw refused(node, fault);
    if (view.primary !== null && !status.mysql.repair?.marked) return view.primary.node;
    if (view.leader !== null) seenMs = clock.monotonicMs();
  }
  throw new OperationalError(
    'ADMIN_UNREACHABLE',
    `whether the data of ${node} was kept is unknown, because that node or a majority does not answer; see \`${asTyped('binraft status')}\``,
  );
}

/** Null while the node is on its way back to service. */
function faultOf(status: NodeStatus): string | null {
  const { complaints, reason, repair } = status.mysql;
  if (repair?.marked?.isKeeping === false) return repair.marked.keepFault ?? reason;
  return hasUsableData(status) ? null : (complaints[0] ?? reason);
}

function refused(node: string, reason: string): OperationalError {
  return new OperationalError(
    'ADMIN_REFUSED',
    `the data of ${node} is not back in service: ${reason}; \`${asTyped('binraft status')}\` names the next step`,
  );
}
