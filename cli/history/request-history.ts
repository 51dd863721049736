import { scaledDeadline } from '../../base/deadline.ts';
import type { ClusterTimeline } from '../../node/cluster/timeline/timeline-event.ts';
import { type AdminAddress, answerOf, askNode } from '../client/admin-client.ts';

const timeoutMs = scaledDeadline(5000);

/** The events of all nodes; with a cursor, only those that the node has learnt of since. */
export async function requestHistory(admin: AdminAddress, cursor = ''): Promise<ClusterTimeline> {
  const path = `/cluster/history?after=${encodeURIComponent(cursor)}`;
  const response = await askNode(admin, path, { timeoutMs });
  return (await answerOf(response)) as ClusterTimeline;
}
