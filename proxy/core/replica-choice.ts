/** A replica that has failed to let a session in gets no other session for this long. */
const leftOutMs = 5000;
/** The retry budget: what a new session and a second add to it, and how much it holds at most. */
const retriesPerSession = 0.2;
const retriesPerSecond = 10;
const retriesMax = 20;

/** A replica that could serve a read-only session. */
export interface ReplicaCandidate {
  /** The node's id; null for this node's own server. */
  readonly nodeId: string | null;
  /** As far as this node knows, the replica is healthy and does not lag. */
  readonly isFit: boolean;
}

/** Chooses the replica for each new read-only session of one worker. */
export class ReplicaChoice {
  readonly #leftOutUntilMs = new Map<string | null, number>();
  #turn = 0;
  #retries = retriesMax;
  #refilledAtMs = 0;

  /** A new session has come, which adds to the retry budget. */
  countSession(): void {
    this.#retries = Math.min(retriesMax, this.#retries + retriesPerSession);
  }

  /**
   * Prefers the local replica if it is fit, then the other fit ones in turn, then the first that is
   * not left out. If all are left out, they are tried in turn all the same.
   */
  choose<Candidate extends ReplicaCandidate>(
    candidates: readonly Candidate[],
    nowMs: number,
  ): Candidate | undefined {
    const usable = this.#usable(candidates, nowMs);
    const fit = usable.filter(({ isFit }) => isFit);
    const chosen =
      fit.find(({ nodeId }) => nodeId === null) ??
      this.#inTurn(fit) ??
      usable[0] ??
      this.#inTurn(candidates);
    // This session probes a replica that failed before. Other sessions avoid it until that
    // succeeds.
    if (chosen !== undefined && this.#leftOutUntilMs.has(chosen.nodeId))
      this.#leftOutUntilMs.set(chosen.nodeId, nowMs + leftOutMs);
    return chosen;
  }

  greeted(nodeId: string | null): void {
    this.#leftOutUntilMs.delete(nodeId);
  }

  /**
   * Leaves out a replica that has not let a session in. Returns whether that session may try
   * another one now: there is one, and the budget allows it.
   */
  failed(nodeId: string | null, candidates: readonly ReplicaCandidate[], nowMs: number): boolean {
    this.#leftOutUntilMs.set(nodeId, nowMs + leftOutMs);
    const refill = ((nowMs - this.#refilledAtMs) / 1000) * retriesPerSecond;
    this.#retries = Math.min(retriesMax, this.#retries + refill);
    this.#refilledAtMs = nowMs;
    if (this.#retries < 1 || this.#usable(candidates, nowMs).length === 0) return false;
    this.#retries -= 1;
    return true;
  }

  #usable<Candidate extends ReplicaCandidate>(
    candidates: readonly Candidate[],
    nowMs: number,
  ): readonly Candidate[] {
    return candidates.filter(({ nodeId }) => (this.#leftOutUntilMs.get(nodeId) ?? 0) <= nowMs);
  }

  #inTurn<Candidate>(candidates: readonly Candidate[]): Candidate | undefined {
    if (candidates.length === 0) return undefined;
    this.#turn += 1;
    return candidates[this.#turn % candidates.length];
  }
}
