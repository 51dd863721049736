import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import type { MoveCounts } from '../../proxy/index.ts';
import { type ClusterStatus, reachedOf } from './status/node-status.ts';

const pollMs = 100;
/** Only the report has this deadline. The sessions that are left go on moving after it. */
const reportWaitMs = scaledDeadline(20_000);

type Nodes = ClusterStatus['nodes'];

/** What one switchover has done to the sessions of all nodes. */
export interface MovedSessions extends MoveCounts {
  /** The nodes that did not answer, have restarted meanwhile, or are too old to count. */
  readonly uncountedNodes: readonly string[];
}

/** Waits until no session is moving. `before` is the status from before the switchover. */
export async function awaitMoves(
  before: Nodes,
  { clock, peers }: { readonly clock: Clock; readonly peers: { status(): Promise<ClusterStatus> } },
): Promise<MovedSessions> {
  const untilMs = clock.monotonicMs() + reportWaitMs;
  // A single poll could miss a session that is between two nodes.
  let wasStill = reachedOf({ nodes: before }).every(
    ({ proxy }) => proxy.readWriteSessions + proxy.readOnlySessions === 0,
  );
  for (;;) {
    const sessions = movesBetween(before, (await peers.status()).nodes);
    const isStill = sessions.moving === 0;
    if ((isStill && wasStill) || clock.monotonicMs() >= untilMs) return sessions;
    wasStill = isStill;
    await clock.delay(pollMs);
  }
}

export function movesBetween(before: Nodes, after: Nodes): MovedSessions {
  const total = { moved: 0, ended: 0, moving: 0 };
  const uncounted = new Set(after.map(({ id }) => id));
  for (const { node, pid, proxy } of reachedOf({ nodes: after })) {
    const first = reachedOf({ nodes: before }).find((status) => status.node === node);
    if (first?.pid !== pid) continue;
    total.moved += proxy.moves.moved - first.proxy.moves.moved;
    total.ended += proxy.moves.ended - first.proxy.moves.ended;
    total.moving += proxy.moves.moving;
    uncounted.delete(node);
  }
  return { ...total, uncountedNodes: [...uncounted] };
}
