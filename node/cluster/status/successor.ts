import { type MemberStatus, type NodeStatus, reachedOf } from './node-status.ts';
import { candidatesOf, rankCandidates } from './rank.ts';
import { serverHealthOf } from './server-health.ts';
import { lagObstacle, switchoverObstacle } from './switchover-obstacle.ts';

// The target of a switchover, and the replica that a planned stop waits for. Pure.

/**
 * A node that leadership may go to; `target` null leaves the choice to Raft, which knows who has
 * the whole log.
 */
export type Successor =
  | { readonly kind: 'ready'; readonly target: string | null }
  | { readonly kind: 'none'; readonly reason: string };

/** A smaller difference between two percentages of warmth may be chance. */
const warmthNoise = 5;

/**
 * Chooses the follower with the best rank among those that can serve soon. A large backlog or a
 * reader that blocks the applier rules a follower out. Raft decides about unreachable nodes.
 */
export function chooseSuccessor(
  nodes: readonly MemberStatus[],
  options: {
    readonly self: string;
    readonly target: string | null;
    /** The most time that a server may need before it can be the primary. */
    readonly takeOverMsMax: number;
    /** The choice among equal followers is not left to Raft. */
    readonly mustName?: boolean;
  },
): Successor {
  const { self, target } = options;
  const all = reachedOf({ nodes });
  const switchover = { ...options, all, isNamed: target !== null };
  const assessed = nodes
    .filter(({ id }) => id !== self && (target === null || id === target))
    .map(({ id }) => ({ id, obstacle: switchoverObstacle(id, switchover)?.text }));
  const ready = assessed.filter(({ obstacle }) => obstacle === undefined).map(({ id }) => id);
  if (ready.length === 0 && assessed.length > 0) {
    const reason = assessed.map(({ id, obstacle }) => `${id} cannot take over now: ${obstacle}`);
    return { kind: 'none', reason: reason.join('; ') };
  }
  const candidates = candidatesOf(all).filter(({ node }) => ready.includes(node));
  const ranks = rankCandidates(candidates);
  const ranked = ready.filter((id) => (ranks.get(id) ?? 0) === 0);
  const fewest = Math.min(...ranked.map((id) => unverifiedOn(all, id)));
  const verified = ranked.filter((id) => unverifiedOn(all, id) === fewest);
  const warmest = Math.max(...verified.map((id) => warmthOf(all, id)));
  const best = verified.filter((id) => warmthOf(all, id) >= warmest - warmthNoise);
  const isAnyGood = best.length === assessed.length && options.mustName !== true;
  if (target !== null || isAnyGood) return { kind: 'ready', target };
  const [soonest] = candidates
    .filter(({ node }) => best.includes(node))
    .toSorted((one, other) => one.takeOverMs - other.takeOverMs);
  return { kind: 'ready', target: soonest?.node ?? best[0] ?? null };
}

/** The replica that a planned stop waits for. */
export interface AwaitedSuccessor {
  /** Why it is not ready, with its name. */
  readonly reason: string;
  /** Huge while the time is unknown, as for a server that is starting. */
  readonly takeOverMs: number;
}

/**
 * The replica that will be ready soonest. Null if one is ready now, or if waiting would not help,
 * because the other nodes are down, stopping, stuck or unable to lead.
 */
export function awaitedSuccessor(
  nodes: readonly MemberStatus[],
  options: { readonly self: string; readonly takeOverMsMax: number },
): AwaitedSuccessor | null {
  // The primary has not announced its stop yet, but is not an alternative to any replica.
  const all = reachedOf({ nodes }).map(
    (status): NodeStatus =>
      status.node === options.self
        ? { ...status, mysql: { ...status.mysql, role: 'stopping' } }
        : status,
  );
  const awaited: AwaitedSuccessor[] = [];
  for (const status of all) {
    const obstacle =
      switchoverObstacle(status.node, { ...options, all, isNamed: false }) ??
      lagObstacle(status, options.takeOverMsMax);
    if (obstacle === null) return null;
    if (obstacle.kind === 'lasting') continue;
    const { takeOverMs, lagMs } = serverHealthOf(status);
    awaited.push({
      reason: `${status.node} cannot take over now: ${obstacle.text}`,
      takeOverMs: obstacle.kind === 'backlog' ? Math.max(takeOverMs, lagMs ?? 0) : Number.MAX_VALUE,
    });
  }
  return awaited.toSorted((one, other) => one.takeOverMs - other.takeOverMs)[0] ?? null;
}

function warmthOf(all: readonly NodeStatus[], id: string): number {
  return all.find(({ node }) => node === id)?.warmth?.percent ?? 0;
}

/** The number of statements that may have left this node different from the primary. */
function unverifiedOn(all: readonly NodeStatus[], id: string): number {
  const countOf = ({ verification }: NodeStatus): number => verification?.unverifiedStatements ?? 0;
  const own = all.find(({ node }) => node === id);
  return own === undefined ? Math.max(0, ...all.map(countOf)) : countOf(own);
}
