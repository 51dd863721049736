export interface QueuedMove {
  /** An urgent move does not wait for others. */
  readonly isUrgent: boolean;
  /** Called when the queue may admit this move. */
  reconsider(): void;
}

/**
 * Lets the sessions whose clients wait move first, and the idle ones after them, a few at a time.
 * Otherwise each idle connection of a pool would lengthen the pause of a switchover.
 */
export class MoveQueue {
  readonly #idleMax: number;
  readonly #running = new Set<QueuedMove>();
  readonly #waiting = new Set<QueuedMove>();

  constructor(idleMax: number) {
    this.#idleMax = idleMax;
  }

  /** Whether the move may begin now. Either way, it stays in the queue until `remove`. */
  admits(move: QueuedMove): boolean {
    if (!move.isUrgent && !this.#hasCapacity) {
      this.#waiting.add(move);
      return false;
    }
    this.#waiting.delete(move);
    this.#running.add(move);
    return true;
  }

  remove(move: QueuedMove): void {
    this.#waiting.delete(move);
    this.#running.delete(move);
    const [next] = this.#waiting;
    if (this.#hasCapacity) next?.reconsider();
  }

  get #hasCapacity(): boolean {
    const running = this.#running;
    return running.size < this.#idleMax && !running.values().some(({ isUrgent }) => isUrgent);
  }
}
