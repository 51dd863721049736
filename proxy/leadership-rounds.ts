import { after, type Clock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import type { ProxyHost } from './proxy-api.ts';
import type { SharedGate } from './shared-gate.ts';

/**
 * More concurrent rounds would not speed up any response. Further requests share the next round.
 */
const roundsInFlightMax = 4;
/** The delay before a rejected round is retried, if the gate is still open. */
const retryMs = 20;

export interface LeadershipRoundsOptions {
  readonly gate: SharedGate;
  readonly host: ProxyHost;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Some responses that are held may leave now. */
  readonly onConfirmed: () => void;
}

/** Main thread: confirms leadership for the workers, many commands with each round. */
export class LeadershipRounds {
  readonly #options: LeadershipRoundsOptions;
  #inFlight = 0;
  #stopRetry: (() => void) | null = null;

  constructor(options: LeadershipRoundsOptions) {
    this.#options = options;
  }

  /** A worker has asked for a round, or the gate was opened. */
  wake(): void {
    this.#options.gate.takeWake();
    this.#start();
  }

  close(): void {
    this.#stopRetry?.();
    this.#stopRetry = null;
  }

  #start(): void {
    const { gate } = this.#options;
    while (this.#inFlight < roundsInFlightMax && gate.epoch('gate') !== 0) {
      const round = gate.startRound();
      if (round === null) return;
      this.#run(round);
    }
  }

  #run(round: bigint): void {
    this.#inFlight += 1;
    this.#options.host.readIndex().then(
      () => this.#confirmed(round),
      (thrown: unknown) => this.#rejected(thrown),
    );
  }

  #confirmed(round: bigint): void {
    this.#inFlight -= 1;
    this.#options.gate.confirmRound(round);
    this.#options.onConfirmed();
    this.#start();
  }

  /** The round confirmed nothing. Unless the failure is transient, the node will close the gate. */
  #rejected(thrown: unknown): void {
    this.#inFlight -= 1;
    this.#options.logger.debug('leadership-round-rejected', { reason: messageOf(thrown) });
    this.#stopRetry ??= after(this.#options.clock, retryMs, () => {
      this.#stopRetry = null;
      if (this.#options.gate.hasUnconfirmedRounds) this.#options.gate.requestRound();
      this.wake();
    });
  }
}
