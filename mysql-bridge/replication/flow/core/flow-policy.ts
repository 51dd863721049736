import { ApplierPace, type KnownCosts } from './applier-pace.ts';

/** A member with MySQL, as the primary knows it from Raft. */
export interface FollowedReplica {
  readonly id: string;
  readonly appliedIndex: number;
  /** It votes, is connected, and may lead. */
  readonly isElectable: boolean;
}

/** The limit on commits while the best replica is too slow. */
export interface CommitThrottle {
  readonly replica: string;
  /** See `ApplySpeed.slowness`. */
  readonly slowness: number;
  /** A transaction waits for this many times the time that the replica will need for it. */
  readonly factor: number;
}

/**
 * The share of the limit at which the backlog settles. The rest is reserve for one large
 * transaction. With the default limit, a switchover also finds a replica ready.
 */
const targetShare = 0.3;
/** Commits keep half of the replica's mean speed however far it is behind, so writes never stop. */
const meanFactorMax = 2;
/** After a sudden slowdown the mean is too high. The backlog must shrink nevertheless. */
const shrinkingFactor = 1.5;

/** Decides for which replica commits are slowed, and by how much. */
export class FlowPolicy {
  readonly #targetMs: number;
  readonly #paces = new Map<string, ApplierPace>();

  /** `limitMs` is the most that a failover should have to wait for a replica. */
  constructor(limitMs: number) {
    this.#targetMs = targetShare * limitMs;
  }

  /** Call this several times a second. Returns null if commits need not wait. */
  step(
    replicas: readonly FollowedReplica[],
    costs: KnownCosts,
    nowMs: number,
  ): CommitThrottle | null {
    for (const id of this.#paces.keys()) {
      if (!replicas.some((replica) => replica.id === id)) this.#paces.delete(id);
    }
    const states = replicas.map((replica) => {
      const pace = this.#paces.getOrInsertComputed(replica.id, () => new ApplierPace());
      pace.poll(replica.appliedIndex, costs, nowMs);
      return { ...replica, state: pace.state(costs, nowMs) };
    });
    // An election prefers the replica that has applied most, so that one decides.
    const [best] = states
      .filter(({ isElectable, state }) => isElectable && state.kind !== 'stuck')
      .toSorted((left, right) => right.appliedIndex - left.appliedIndex);
    if (best?.state.kind !== 'slow') return null;
    const { slowness, meanSlowness, backlogMs } = best.state;
    const factorMax = Math.max(shrinkingFactor, (meanFactorMax * meanSlowness) / slowness);
    return { replica: best.id, slowness, factor: Math.min(factorMax, backlogMs / this.#targetMs) };
  }
}
