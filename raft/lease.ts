/** The limit on remembered unconfirmed rounds. Forgetting a round only shortens the lease. */
const roundsMax = 1024;

/**
 * How long the lease of a confirmed round lasts. A follower that echoed the round refuses its vote
 * for at least `electionTicksMin` ticks. Two ticks are subtracted: the first may come at once, and
 * the ticker may deliver another up to half an interval early. `driftBound` covers clocks that run
 * at different rates (Raft thesis §6.4.1).
 */
export function leaseDurationMs(options: {
  readonly electionTicksMin: number;
  readonly tickMs: number;
  readonly driftBound: number;
}): number {
  const ticks = Math.max(0, options.electionTicksMin - 2);
  return ticks * options.tickMs * (1 - options.driftBound);
}

/**
 * The leader's lease (Raft thesis §6.4.1). Once a majority has echoed a round, the lease counts
 * from when the round's first message was given to the transport. The node must call `reset`
 * whenever its role or its term may have changed.
 */
export class LeaderLease {
  readonly #durationMs: number;
  /** The time at which each round was sent, in ascending order. */
  #sent: { readonly round: number; readonly atMs: number }[] = [];
  #untilMs = 0;

  constructor({ durationMs }: { readonly durationMs: number }) {
    this.#durationMs = durationMs;
  }

  /** Monotonic milliseconds; 0 when there is no lease. */
  get untilMs(): number {
    return this.#untilMs;
  }

  /** A message of `round` is about to be sent. Only the first of a round counts. */
  sending(round: number, nowMs: number): void {
    const newest = this.#sent.at(-1);
    if (newest !== undefined && newest.round >= round) return;
    // Not remembering a round only shortens the lease: the one before it was sent earlier.
    if (this.#sent.length < roundsMax) this.#sent.push({ round, atMs: nowMs });
  }

  /** A majority echoed `round`, hence every round before it. */
  confirmed(round: number): void {
    const firstLater = this.#sent.findIndex((sent) => sent.round > round);
    const count = firstLater === -1 ? this.#sent.length : firstLater;
    const newest = this.#sent[count - 1];
    if (newest === undefined) return;
    this.#untilMs = Math.max(this.#untilMs, newest.atMs + this.#durationMs);
    // The newest confirmed one stays: a later round that was not remembered counts from it.
    this.#sent.splice(0, count - 1);
  }

  /** Ends the lease after a change of term or role, when round numbers restart. */
  reset(): void {
    this.#sent = [];
    this.#untilMs = 0;
  }
}
