import { type CommitForecast, noHead } from '../core/commit-forecast.ts';
import { ReportedCommits } from './reported-commits.ts';
import type { RoundWaiter } from './round-queue.ts';
import type { SessionHost } from './session-host.ts';

/**
 * Decides when a session's response may be sent: once this node is known to have been the leader
 * after the command arrived, the log has what the command has committed, and the permission has not
 * expired. A replica's response needs only the last.
 */
export class Confirmation {
  readonly commits: ReportedCommits;
  readonly #session: RoundWaiter;
  readonly #host: SessionHost;
  readonly #forecast: CommitForecast;
  #head: number = noHead;
  /** The round that the response needs. Null with a lease, until the lease is found invalid. */
  #round: bigint | null = null;
  #isRoundRequested = false;
  #isAwaited = false;
  #isInTurn = false;

  constructor(session: RoundWaiter, host: SessionHost) {
    this.#session = session;
    this.#host = host;
    this.#forecast = host.world.createForecast();
    this.commits = new ReportedCommits(host, () => session.confirmed());
  }

  get isGiven(): boolean {
    const { gate, usesLease, world } = this.#host;
    if (this.#round !== null && gate.isConfirmed(this.#round)) return true;
    return usesLease && gate.isLeaseValid(world.monotonicNs());
  }

  /**
   * A command has arrived, and needs a round that begins after now. The round is requested at once,
   * unless a commit or another command's response is expected to start one. A step inside a
   * transaction needs no round.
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

  /** The response has arrived from the server, and is held. */
  await(): void {
    if (!this.#isAwaited) this.#host.gate.countHeld(1);
    this.#isAwaited = true;
    if (!this.#isInTurn) return;
    if (!this.#isRoundRequested) {
      const requested = this.#host.requestRound();
      this.#isRoundRequested = true;
      // An earlier round number is kept, because a commit may confirm it before this round does.
      this.#round ??= requested;
    }
    if (this.#round !== null) this.#host.awaitRound(this.#session, this.#round);
  }

  /** Call this several times a second. No message announces the renewal of a permission. */
  sweep(): void {
    this.commits.poll();
    if (this.#isAwaited) this.#session.confirmed();
  }

  /** The response has left, or never will. */
  end(): void {
    this.commits.forget();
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

  /** Updates the commit forecast, once the client has the whole response. */
  learn(connectionId: number): void {
    this.#forecast.learn(this.#head, this.#host.answered(connectionId));
  }
}
