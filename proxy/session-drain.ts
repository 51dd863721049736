import type { Clock } from '../base/clock.ts';
import { scaledDeadline } from '../base/deadline.ts';
import { ProgressDeadline } from '../base/progress-deadline.ts';
import { type DrainStage, drainIdleMs } from './core/drain-rule.ts';
import type { SharedGate } from './shared-gate.ts';
import type { ToWorker } from './worker/worker-messages.ts';

const pollMs = 20;
/** Forwarded sessions are waited for until none has left for this long. */
const stalledMs = scaledDeadline(5000);
/** After the deadline, the remaining sessions have this long to receive their final error. */
export const drainTailMs: number = drainIdleMs + 1000;

export interface SessionDrainOptions {
  readonly gate: SharedGate;
  readonly clock: Clock;
  readonly postAll: (message: ToWorker) => void;
}

/**
 * Main thread: closes the ports for applications, and takes the workers through the stages of
 * `core/drain-rule.ts`. Writes that other nodes forward are left alone, because they can go nowhere
 * else while this node is the primary.
 */
export class SessionDrain {
  readonly #options: SessionDrainOptions;

  constructor(options: SessionDrainOptions) {
    this.#options = options;
  }

  /** The number of sessions that a drain would end. */
  get count(): number {
    const { gate } = this.#options;
    return (
      gate.sessions('readWrite') + gate.sessions('readOnly') + gate.sessions('forwardReadOnly')
    );
  }

  /**
   * The number of sessions that have yet to leave after a switchover. This node's own sessions
   * count too, because they wait in the same queue as the forwarded ones.
   */
  get leaving(): number {
    const { gate } = this.#options;
    return gate.sessions('forwardReadWrite') + gate.moves.moving;
  }

  /**
   * Settles when no session is left, `drainTailMs` after the deadline, or when `signal` aborts. The
   * ports stay closed until `resume`, and commands that still run end their sessions later. Soon
   * after a switchover it also waits for the sessions of other nodes that have not left yet.
   */
  async run(deadlineMs: number, signal: AbortSignal): Promise<void> {
    const { clock, postAll } = this.#options;
    const begunMs = clock.monotonicMs();
    const stages: readonly (readonly [stage: DrainStage, untilMs: number])[] = [
      ['idle', Math.min(drainIdleMs, deadlineMs)],
      ['commands', deadlineMs],
      ['transactions', deadlineMs + drainTailMs],
    ];
    for (const [stage, untilMs] of stages) {
      if (signal.aborted) return;
      postAll({ kind: 'drain', stage });
      while (this.count > 0 && !signal.aborted && clock.monotonicMs() - begunMs < untilMs)
        await clock.delay(pollMs);
      if (this.count === 0) break;
    }
    if (this.#options.gate.moves.moving > 0 && !signal.aborted) await this.awaitForwarded();
  }

  /**
   * After a switchover, waits until the sessions that other nodes had forwarded have left. Their
   * state is read from this node's server, which must still run.
   */
  async awaitForwarded(): Promise<void> {
    const { clock, gate } = this.#options;
    const deadline = new ProgressDeadline(stalledMs, clock);
    let fewest = Number.POSITIVE_INFINITY;
    while (gate.sessions('forwardReadWrite') > 0 && !deadline.hasPassed) {
      fewest = Math.min(fewest, this.leaving);
      deadline.observe(fewest);
      await clock.delay(pollMs);
    }
  }

  /** Opens the ports again. Abort the signal of `run` first. */
  resume(): void {
    this.#options.postAll({ kind: 'drain', stage: 'none' });
  }
}
