import type { RaftConfig } from './config.ts';
import type { Term } from './types.ts';

// These times are multiples of the longest election timeout, which is one second by default.
const memoryTimeouts = 60;
const extraTimeoutsMin = 2;
const extraTimeoutsMax = 4;
const halfLifeTimeouts = 30;

/** So many stalls within the memory are not an accident. */
const repeatedStalls = 3;

export interface OverloadStatus {
  /** How often this process has stalled lately. */
  readonly stalls: number;
  /** How much longer than usual it waits for a silent leader. */
  readonly extraTicks: number;
}

/**
 * Lengthens the wait for a silent leader when leaders change while this process stalls. On
 * overloaded hosts the next leader would stall too, and each failover adds a crash recovery to the
 * load. The extra time doubles with each such change, and halves while there are no stalls.
 */
export class Overload {
  readonly #timeoutTicks: number;
  /** When the recent stalls ended; at most one for each tick of the memory. */
  readonly #stallTicks: number[] = [];
  #leaderTerm: Term | null = null;
  #changedAtTick = Number.NEGATIVE_INFINITY;
  #shrinksAtTick = 0;
  #extraTicks = 0;
  #hasStalledSinceGrowth = false;

  constructor({ electionTicksMax }: Pick<RaftConfig, 'electionTicksMax'>) {
    this.#timeoutTicks = electionTicksMax;
  }

  get extraTicks(): number {
    return this.#extraTicks;
  }

  /** Null if nothing suggests an overload. */
  get status(): OverloadStatus | null {
    const stalls = this.#stallTicks.length;
    const extraTicks = this.#extraTicks;
    return stalls >= repeatedStalls || extraTicks > 0 ? { stalls, extraTicks } : null;
  }

  stalled(tick: number): void {
    this.#stallTicks.push(tick);
    this.#hasStalledSinceGrowth = true;
    this.#resize(tick, this.#extraTicks);
  }

  /** `leaderTerm` is the current term if its leader is known. */
  tick(tick: number, leaderTerm: Term | null): void {
    while (!this.#isRecent(tick, this.#stallTicks[0] ?? tick)) this.#stallTicks.shift();
    if (tick >= this.#shrinksAtTick) {
      const isShortest = this.#extraTicks <= extraTimeoutsMin * this.#timeoutTicks;
      this.#resize(tick, isShortest ? 0 : this.#extraTicks / 2);
    }
    if (leaderTerm === null || leaderTerm === this.#leaderTerm) return;
    if (this.#leaderTerm !== null) this.#leaderChanged(tick);
    this.#leaderTerm = leaderTerm;
  }

  /** One stall and one change of leader are an ordinary failover. */
  #leaderChanged(tick: number): void {
    const stallsMin = this.#isRecent(tick, this.#changedAtTick) ? 1 : repeatedStalls;
    this.#changedAtTick = tick;
    if (this.#stallTicks.length < stallsMin || !this.#hasStalledSinceGrowth) return;
    this.#hasStalledSinceGrowth = false;
    this.#resize(tick, Math.max(2 * this.#extraTicks, extraTimeoutsMin * this.#timeoutTicks));
  }

  #resize(tick: number, extraTicks: number): void {
    this.#extraTicks = Math.min(extraTicks, extraTimeoutsMax * this.#timeoutTicks);
    this.#shrinksAtTick = tick + halfLifeTimeouts * this.#timeoutTicks;
  }

  #isRecent(tick: number, atTick: number): boolean {
    return tick - atTick < memoryTimeouts * this.#timeoutTicks;
  }
}
