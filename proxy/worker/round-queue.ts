import type { SharedGate } from '../shared-gate.ts';

/** A session whose response is held until a quorum round is confirmed. */
export interface RoundWaiter {
  confirmed(): void;
}

/**
 * The sessions whose responses wait for a quorum round, grouped by round. There are only a few
 * rounds at a time, however many sessions wait.
 */
export class RoundQueue {
  readonly #gate: SharedGate;
  readonly #worker: number;
  readonly #waiting = new Map<bigint, RoundWaiter[]>();
  #isReleasePlanned = false;

  constructor(gate: SharedGate, worker: number) {
    this.#gate = gate;
    this.#worker = worker;
  }

  add(session: RoundWaiter, round: bigint): void {
    const sessions = this.#waiting.get(round);
    if (sessions === undefined) this.#waiting.set(round, [session]);
    else sessions.push(session);
    this.#gate.announceWaiting(this.#worker);
    // The round may have been confirmed just before the main thread could see the announcement.
    if (!this.#gate.isConfirmed(round) || this.#isReleasePlanned) return;
    this.#isReleasePlanned = true;
    queueMicrotask(() => this.releaseConfirmed());
  }

  /** Called when the gate has closed. The waiting sessions end without their rounds. */
  clear(): void {
    this.#waiting.clear();
  }

  releaseConfirmed(): void {
    this.#isReleasePlanned = false;
    do {
      this.#release();
      if (this.#waiting.size === 0) return;
      this.#gate.announceWaiting(this.#worker);
      // As in `add`, a missed confirmation would leave the last response waiting forever.
    } while (this.#hasConfirmed());
  }

  #release(): void {
    for (const [round, sessions] of this.#waiting) {
      if (!this.#gate.isConfirmed(round)) continue;
      this.#waiting.delete(round);
      for (const session of sessions) session.confirmed();
    }
  }

  #hasConfirmed(): boolean {
    for (const round of this.#waiting.keys()) if (this.#gate.isConfirmed(round)) return true;
    return false;
  }
}
