import { scaledDeadline } from '../../base/deadline.ts';
import { OperationalError } from '../../base/errors.ts';
import type { ClusterTimeline } from '../../node/cluster/timeline/timeline-event.ts';
import { type AdminAddress, answerOf, askNode } from '../client/admin-client.ts';

const timeoutMs = scaledDeadline(5000);

/** The events of all nodes; with a cursor, only those that the node has learnt of since. */
export async function requestHistory(admin: AdminAddress, cursor = ''): Promise<ClusterTimeline> {
  const path = `/cluster/history?after=${encodeURIComponent(cursor)}`;
  const response = await askNode(admin, path, { timeoutMs });
  // Version 0.1.0 has no such route.
  if (response.status !== 404) return (await answerOf(response)) as ClusterTimeline;
  await response.body?.cancel();
  const message =
    'this node runs a version that keeps no history; ask an upgraded node with --admin';
  throw new OperationalError('ADMIN_REFUSED', message);
}
