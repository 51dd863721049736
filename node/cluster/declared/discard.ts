import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { hasKnownFault } from '../../../mysql-bridge/consistency/repair/core/data-states.ts';
import { hasDiskIds } from '../../../raft/core/membership.ts';
import type { Peers } from '../peers.ts';
import { ClusterView, hasWorkingServer } from '../status/cluster-view.ts';
import { serverHealthOf } from '../status/server-health.ts';

// When a node whose Raft log is damaged may discard its data.

const pollMs = 1000;
/** Then the node tries its log again: with damage in an old entry, it can still vote. */
const waitMsMax = scaledDeadline(30_000);

/**
 * Whether a majority of the voters has every committed entry and a working MySQL. The asking node
 * is in degraded mode, so it does not count. Pure.
 */
export function mayDiscard(view: ClusterView): boolean {
  const { primary } = view;
  // A log that names no disks cannot admit an empty node.
  if (primary === null || !hasDiskIds(view.membership)) return false;
  const { term, commitIndex, peers } = primary.raft;
  const hasCopy = (id: string): boolean => {
    const status = view.statusOf(id);
    if (status?.raft.term !== term || status.raft.waitsFor !== null) return false;
    const matchIndex = peers.find((peer) => peer.id === id)?.matchIndex ?? 0;
    const hasLog = status === primary || matchIndex >= commitIndex;
    return hasLog && hasWorkingServer(status) && !hasKnownFault(serverHealthOf(status).data);
  };
  return view.quorum(hasCopy).spare >= 0;
}

/** Polls the other members until `mayDiscard`. False if that does not happen in time. */
export async function awaitSafeDiscard(
  peers: Pick<Peers, 'status'>,
  clock: Clock,
  signal: AbortSignal,
): Promise<boolean> {
  const endsMs = clock.monotonicMs() + waitMsMax;
  while (!signal.aborted && clock.monotonicMs() < endsMs) {
    if (mayDiscard(new ClusterView(await peers.status()))) return true;
    await clock.delay(pollMs, { signal }).catch(() => undefined);
  }
  return false;
}
