import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { hasPassed } from '../../mysql-bridge/consistency/verify/verified-state.ts';
import {
  type ClusterStatus,
  type NodeStatus,
  reachedOf,
  withoutRelays,
} from './status/node-status.ts';
import { isFitForLongReads, serverHealthOf } from './status/server-health.ts';

// Chooses the replicas that can do a long read in place of the primary.

/** The primary verifies an ordinary statement within a few seconds. */
const verificationMsMax = scaledDeadline(15_000);
const pollMs = 500;

export interface ReadReplicaSearch {
  /** Null if it is not available. */
  status(): Promise<ClusterStatus | null>;
  isWanted(node: string): boolean;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/**
 * The healthy replicas whose data is verified as far as it was applied at the time of this call,
 * the best first. It waits a while for that verification. If it finds none, read the primary.
 */
export async function findReadReplicas(search: ReadReplicaSearch): Promise<readonly NodeStatus[]> {
  const { clock, signal } = search;
  const endsMs = clock.monotonicMs() + verificationMsMax;
  const applied = new Map<string, number>();
  for (;;) {
    const cluster = await search.status();
    const healthy = healthyReplicas(cluster).filter(({ node }) => search.isWanted(node));
    for (const { node, mysql } of healthy)
      if (!applied.has(node)) applied.set(node, mysql.appliedIndex);
    const verified = healthy.filter((one) => isVerifiedUpTo(one, applied.get(one.node) ?? 0));
    if (verified.length > 0 || healthy.length === 0 || clock.monotonicMs() >= endsMs)
      return verified;
    await clock.delay(pollMs, { signal });
  }
}

/** Those that are least likely to become the primary come first. */
function healthyReplicas(cluster: ClusterStatus | null): readonly NodeStatus[] {
  const all = cluster === null ? [] : reachedOf(withoutRelays(cluster));
  const disputed = all.flatMap(({ verification }) => verification?.disputes ?? []);
  const priorityOf = ({ node, raft, priority }: NodeStatus): number =>
    raft.membership.incoming.some(({ id, kind }) => id === node && kind === 'learner')
      ? -1
      : priority;
  return all
    .filter((one) => isFitForLongReads(serverHealthOf(one)))
    .filter((one) => !disputed.some(({ odd }) => odd.includes(one.node)))
    .toSorted((left, right) => priorityOf(left) - priorityOf(right));
}

/** Until a statement is verified, it may have had another result here than on the primary. */
function isVerifiedUpTo({ verification }: NodeStatus, index: number): boolean {
  if (verification === undefined || verification.retried) return false;
  if (verification.guessed?.some(({ isSuspect }) => isSuspect)) return false;
  return !verification.open?.some(({ isLasting }) => isLasting) && hasPassed(verification, index);
}
