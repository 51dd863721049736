import { type CommitForecast, noHead } from '../core/commit-forecast.ts';
import type { RoundWaiter } from './round-queue.ts';
import type { SessionHost } from './session-host.ts';

/**
 * When the responses of one session may leave: once this node is known to have led after their
 * command came.
 */
export class Confirmation {
  readonly #session: RoundWaiter;
  readonly #host: SessionHost;
  readonly #forecast: CommitForecast;
  #head: number = noHead;
  /**
   * What must be confirmed before this response leaves; null: a lease, or what is asked for when
   * that is not valid.
   */
  #round: bigint | null = null;
  #isRoundRequested = false;
  #isAwaited = false;
  #isInTurn = false;

  constructor(session: RoundWaiter, host: SessionHost) {
    this.#session = session;
    this.#host = host;
    this.#forecast = host.world.createForecast();
  }

  get isGiven(): boolean {
    const { gate, usesLease, world } = this.#host;
    if (this.#round !== null && gate.isConfirmed(this.#round)) return true;
    return usesLease && gate.isLeaseValid(world.monotonicNs());
  }

  /**
   * A command has come. It needs a round that begins after now, asked for unless a commit or the
   * answer to another command is expected to bring it. A step inside a transaction needs none.
   */
  begin(head: number, { isStep }: { readonly isStep: boolean }): void {
    const { gate, usesLease } = this.#host;
    this.#head = head;
    const isBrought = isStep || this.#host.isCrowded || this.#forecast.expectsCommit(head);
    this.#isRoundRequested = !usesLease && !isBrought;
    if (this.#isRoundRequested) this.#round = this.#host.requestRound();
    else this.#round = usesLease ? null : gate.nextRound;
    this.#setInTurn(true);
  }

  /** A response is there, and waits. */
  await(): void {
    if (!this.#isAwaited) this.#host.gate.countHeld(1);
    this.#isAwaited = true;
    if (!this.#isRoundRequested) {
      const requested = this.#host.requestRound();
      this.#isRoundRequested = true;
      // Whatever confirms the round that was needed all along will do: this one, or a commit before
      // it.
      this.#round ??= requested;
    }
    if (this.#round !== null) this.#host.awaitRound(this.#session, this.#round);
  }

  /** The response has left, or never will. */
  end(): void {
    this.#setInTurn(false);
    if (!this.#isAwaited) return;
    this.#isAwaited = false;
    this.#host.gate.countHeld(-1);
  }

  #setInTurn(isInTurn: boolean): void {
    if (this.#isInTurn === isInTurn) return;
    this.#isInTurn = isInTurn;
    this.#host.countTurn(isInTurn ? 1 : -1);
  }

  /** The client of this connection has the whole answer. */
  learn(connectionId: number): void {
    this.#forecast.learn(this.#head, this.#host.answered(connectionId));
  }
}
