export interface QueuedMove {
  /** Its client waits, so it goes before idle moves. */
  readonly isUrgent: boolean;
  /** It has waited long enough for its turn, and begins whatever else runs. */
  readonly isOverdue: boolean;
  /** Called when the queue may admit this move. */
  reconsider(): void;
}

/** How many moves of each kind may run together. */
export interface MoveLimits {
  readonly urgentMax: number;
  readonly idleMax: number;
}

/**
 * Lets the sessions whose clients wait move first, and the idle ones after them. Otherwise each
 * idle connection of a pool would lengthen the pause of a switchover. Only a few of either kind
 * move at a time: moves that share the processors all end with the last one.
 */
export class MoveQueue {
  readonly #limits: MoveLimits;
  readonly #running = new Set<QueuedMove>();
  readonly #urgent = new Set<QueuedMove>();
  readonly #idle = new Set<QueuedMove>();

  constructor(limits: MoveLimits) {
    this.#limits = limits;
  }

  /** Whether the move may begin now. Either way, it stays in the queue until `remove`. */
  admits(move: QueuedMove): boolean {
    const [own, other] = move.isUrgent ? [this.#urgent, this.#idle] : [this.#idle, this.#urgent];
    other.delete(move);
    if (!move.isOverdue && !this.#hasCapacityFor(move)) {
      own.add(move);
      return false;
    }
    own.delete(move);
    this.#running.add(move);
    return true;
  }

  remove(move: QueuedMove): void {
    for (const moves of [this.#urgent, this.#idle, this.#running]) moves.delete(move);
    const [next] = this.#urgent.size > 0 ? this.#urgent : this.#idle;
    if (next !== undefined && this.#hasCapacityFor(next)) next.reconsider();
  }

  #hasCapacityFor(move: QueuedMove): boolean {
    const { idleMax, urgentMax } = this.#limits;
    if (move.isUrgent) return !this.#runsUrgent(urgentMax);
    return this.#running.size < idleMax && !this.#runsUrgent(1);
  }

  /** Whether at least this many urgent moves run. */
  #runsUrgent(count: number): boolean {
    const urgent = this.#running.values().filter(({ isUrgent }) => isUrgent);
    return urgent.take(count).toArray().length === count;
  }
}
