import type { Clock } from '../../base/clock.ts';
import { hasKnownFault } from '../../mysql-bridge/consistency/repair/core/data-states.ts';
import { takeOverMsMax } from '../../mysql-bridge/replication/flow/backlog-limits.ts';
import {
  heldBackByLag,
  type WarmthStatus,
} from '../../mysql-bridge/server-state/warming/core/warmth.ts';
import { type ClusterStatus, type NodeStatus, reachedOf } from './status/node-status.ts';
import { type Candidate, candidatesOf } from './status/rank.ts';
import { chooseSuccessor } from './status/successor.ts';

/** How long a command, or a return to a higher priority, waits for its target to be warm. */
export const warmUpMs = 120_000;
/** The same within one request. Callers may wait only a minute for it. */
export const requestWarmUpMs = 20_000;

export interface WarmUpOptions {
  /** Has the target warm at full speed for a few seconds. Null: it does not warm. Never rejects. */
  readonly hurry: () => Promise<WarmthStatus | null>;
  /** Polls all members. Null: that has failed. Never rejects. */
  readonly poll: () => Promise<ClusterStatus | null>;
  /** The term of the primary that is to hand over. */
  readonly term: number;
  readonly waitMs: number;
  /** Called whenever the wait goes on. Returning false ends it. */
  readonly onWait: (warmth: WarmthStatus) => boolean;
  readonly clock: Clock;
}

const pauseMs = 200;
/** A replica that lags for longer is busy with the load, and not with its warming. */
const lagMsMax = 5000;

/** The replica to which a switchover would go now; null unless it is one that is warmed. */
export function nodeToWarm(cluster: ClusterStatus, target: string | null): NodeStatus | null {
  const all = reachedOf(cluster);
  const self = all.find(({ mysql }) => mysql.role === 'primary')?.node;
  if (self === undefined) return null;
  const successor = chooseSuccessor(cluster.nodes, { self, target, takeOverMsMax });
  if (successor.kind === 'none') return null;
  const [warmest = null] = all
    .filter(({ node, warmth }) => warmth && (successor.target ?? node) === node)
    .toSorted((one, other) => (other.warmth?.percent ?? 0) - (one.warmth?.percent ?? 0));
  return warmest;
}

/** The fault that costs a primary's clients more than a cold cache would; null if it has none. */
export function urgentFaultOf({ data, hang, hasFullDisk, hasSlowDisk }: Candidate): string | null {
  if (hasFullDisk) return 'full-disk';
  if (hasSlowDisk) return 'slow-disk';
  if (hasKnownFault(data)) return 'faulty-data';
  return hang === null ? null : 'hang';
}

/**
 * Waits until the target of a planned switchover is warm, and returns its latest measurement. The
 * wait ends as soon as the primary has a fault, is stopping, or has been replaced.
 */
export async function warmUp(options: WarmUpOptions): Promise<WarmthStatus | null> {
  const { hurry, poll, term, waitMs, onWait, clock } = options;
  const untilMs = clock.monotonicMs() + waitMs;
  let workingMs = clock.monotonicMs();
  let warmth: WarmthStatus | null = null;
  while (canPrimaryWait(await poll(), term)) {
    warmth = await hurry();
    const nowMs = clock.monotonicMs();
    if (warmth === null || warmth.isWarm || nowMs >= untilMs) break;
    if (warmth.heldBackBy === null) workingMs = nowMs;
    else if (warmth.heldBackBy !== heldBackByLag || nowMs - workingMs >= lagMsMax) break;
    if (!onWait(warmth)) break;
    await clock.delay(pauseMs);
  }
  return warmth;
}

function canPrimaryWait(cluster: ClusterStatus | null, term: number): boolean {
  const all = cluster === null ? [] : reachedOf(cluster);
  const primary = all.find(({ mysql, raft }) => mysql.role === 'primary' && raft.term === term);
  const candidate = candidatesOf(all).find(({ node }) => node === primary?.node);
  if (primary === undefined || candidate === undefined) return false;
  const isStopping = primary.drain === 'stopping' || primary.pendingStop !== undefined;
  return !isStopping && urgentFaultOf(candidate) === null;
}
