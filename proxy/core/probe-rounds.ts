/** A probe is late at the second tick after it was sent. A single tick could pass at once. */
const lateTicks = 2;
/** After this many ticks a probe goes to all voters again, to find the quickest ones. */
const askAllTicks = 4;

/**
 * Chooses the voters for the term probes of one worker, and counts their answers. One probe is
 * under way at a time. A late probe no longer holds up the next one, but its answers still count.
 */
export class ProbeRounds<Voter> {
  readonly #needed: number;
  /** The voters that can be asked, the quickest first. */
  #ranking: Voter[] = [];
  /** The round of each question that has no answer yet. A voter gets one question at a time. */
  readonly #asked = new Map<Voter, bigint>();
  readonly #answered = new Map<Voter, bigint>();
  #current: { readonly round: bigint; ticks: number } | null = null;
  #ticksSinceAll = askAllTicks;

  constructor(needed: number) {
    this.#needed = needed;
  }

  get isUnderWay(): boolean {
    return this.#current !== null;
  }

  /** Whether enough voters are free for a probe. */
  get canBegin(): boolean {
    return this.#ranking.length - this.#asked.size >= this.#needed;
  }

  add(voter: Voter): void {
    this.#ranking.push(voter);
  }

  /** Returns true if the probe that was under way is given up. */
  remove(voter: Voter): boolean {
    const isAwaited = this.isUnderWay && this.#asked.get(voter) === this.#current?.round;
    this.#ranking = this.#ranking.filter((other) => other !== voter);
    this.#asked.delete(voter);
    this.#answered.delete(voter);
    if (isAwaited) this.#giveUp();
    return isAwaited;
  }

  /** Returns the voters to ask. */
  begin(round: bigint): readonly Voter[] {
    const free = this.#ranking.filter((voter) => !this.#asked.has(voter));
    const asksAll = this.#ticksSinceAll >= askAllTicks;
    if (asksAll) this.#ticksSinceAll = 0;
    const chosen = asksAll ? free : free.slice(0, this.#needed);
    for (const voter of chosen) this.#asked.set(voter, round);
    this.#current = { round, ticks: 0 };
    return chosen;
  }

  /** The voter is still in the leader's term. Returns the round that this confirms, if any. */
  agreed(voter: Voter): bigint | null {
    const round = this.#asked.get(voter);
    if (round === undefined) return null;
    this.#asked.delete(voter);
    this.#answered.set(voter, round);
    const quorum = this.#ranking.filter((other) => (this.#answered.get(other) ?? 0n) >= round);
    if (quorum.length < this.#needed) return null;
    if (round === this.#current?.round) {
      this.#current = null;
      this.#ranking = [...quorum, ...this.#ranking.filter((other) => !quorum.includes(other))];
    }
    return round;
  }

  /** Returns true if the probe that was under way has become late. */
  tick(): boolean {
    this.#ticksSinceAll += 1;
    if (this.#current === null) return false;
    this.#current.ticks += 1;
    if (this.#current.ticks < lateTicks) return false;
    this.#giveUp();
    return true;
  }

  #giveUp(): void {
    this.#current = null;
    this.#ticksSinceAll = askAllTicks;
  }
}
