import { scaledDeadline } from '../../../base/deadline.ts';
import { OperationalError } from '../../../base/errors.ts';
import { CompareError } from '../repair/compare-error.ts';
import { hasPrimaryData } from '../repair/core/primary-roles.ts';
import { type HandOverFacts, handOverObstacle } from './hand-over-rule.ts';
import type { VerificationParts } from './verification-parts.ts';
import type { VerificationStatus } from './verification-status.ts';
import { hasPassed } from './verified-state.ts';

/** How long clients are held for the last verification, which includes the successor's backlog. */
const finalMsMax = scaledDeadline(4000);
/** Verification stays urgent for this long after it was last asked for. */
export const urgencyMs: number = scaledDeadline(2000);
const pollMs = 50;
const notUrgent = { successor: '', untilMs: Number.NEGATIVE_INFINITY };

/** The primary's side of `hand-over-rule.ts`: it hurries verification, and waits for it. */
export class HandOverCheck {
  readonly #parts: VerificationParts;
  readonly #status: () => VerificationStatus;
  #urgent = notUrgent;

  constructor(parts: VerificationParts, status: () => VerificationStatus) {
    this.#parts = parts;
    this.#status = status;
  }

  /** The replica for whose verification a switchover waits; null if none does. */
  get successor(): string | null {
    const { successor, untilMs } = this.#urgent;
    return this.#parts.clock.monotonicMs() < untilMs ? successor : null;
  }

  /**
   * While clients still write, waits until the successor is verified in all that is committed now.
   * Returns why it is not; null if it is.
   */
  async prepare(successor: string, msMax: number): Promise<string | null> {
    return await this.#wait({ successor, isFinal: false }, msMax, new AbortController().signal);
  }

  /** Once nothing can commit, verifies the rest. Rejects with MYSQL_TRANSFER_BLOCKED. */
  async confirm(successor: string, signal: AbortSignal): Promise<void> {
    const obstacle = await this.#wait({ successor, isFinal: true }, finalMsMax, signal);
    if (obstacle !== null) throw new OperationalError('MYSQL_TRANSFER_BLOCKED', obstacle);
  }

  async #wait(
    stage: Pick<HandOverFacts, 'isFinal' | 'successor'>,
    msMax: number,
    signal: AbortSignal,
  ): Promise<string | null> {
    const { bridge, clock, ledger, raft } = this.#parts;
    const { successor } = stage;
    const index = raft.status.commitIndex;
    const untilMs = clock.monotonicMs() + msMax;
    await ledger.caughtUpTo(index, { signal });
    // A server that is not the primary has nothing to hand over, and refuses by itself.
    while (hasPrimaryData(bridge.state.kind)) {
      const reported = await this.#ask(successor, index, signal);
      const primary = this.#status();
      const obstacle = handOverObstacle({ ...stage, primary, reported, index });
      const nowMs = clock.monotonicMs();
      // Rounds without pauses would keep the successor from comparing its guesses.
      if (!stage.isFinal && awaitsGuesses(reported, index)) this.#urgent = notUrgent;
      // Further statements may come before clients are held, and should find no backlog then.
      else if (obstacle !== null || primary.unverifiedStatements > 0)
        this.#urgent = { successor, untilMs: nowMs + urgencyMs };
      if (obstacle === null || obstacle.isLasting || nowMs >= untilMs)
        return obstacle?.text ?? null;
      await clock.delay(pollMs, { signal });
    }
    return null;
  }

  /** The status of a node says the same as its answer to `prepare`, but a little later. */
  async #ask(
    successor: string,
    index: number,
    signal: AbortSignal,
  ): Promise<HandOverFacts['reported']> {
    const { nodes, peers } = this.#parts;
    const node = nodes(signal).find(({ id }) => id === successor);
    if (node === undefined) return null;
    const asked = node.ask('prepare', { index }).catch(async (thrown: unknown) => {
      if (!(thrown instanceof CompareError)) throw thrown;
      const reported = (await peers([successor])).find(({ id }) => id === successor)?.reported;
      const verification = reported?.verification;
      return reported && verification
        ? { verification, isApplied: reported.appliedIndex >= index }
        : null;
    });
    return await asked;
  }
}

function awaitsGuesses(reported: HandOverFacts['reported'], index: number): boolean {
  if (reported === null || !hasPassed(reported.verification, index)) return false;
  return reported.verification.guessed.some(({ first }) => first <= index);
}
