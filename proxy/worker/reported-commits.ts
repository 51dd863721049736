import { isCoveredBy } from '../core/ack-mark.ts';
import type { CommitCheck } from '../core/session-types.ts';
import type { SessionHost } from './session-host.ts';

/**
 * Checks that the log has the transactions which the local primary reports to one session. It lacks
 * one only if MySQL has not waited for its acknowledgement.
 */
export class ReportedCommits implements CommitCheck {
  readonly #host: Pick<SessionHost, 'gate' | 'main'>;
  readonly #onCommitted: () => void;
  /** The newest report in doubt. The log commits in order, so it stands for the earlier ones. */
  #awaited: string | null = null;
  #isAsking = false;

  constructor(host: Pick<SessionHost, 'gate' | 'main'>, onCommitted: () => void) {
    this.#host = host;
    this.#onCommitted = onCommitted;
  }

  get isPending(): boolean {
    return this.#awaited !== null;
  }

  report(gtids: string): void {
    if (isCoveredBy(this.#host.gate.ackMark, gtids)) return;
    this.#awaited = gtids;
    this.poll();
  }

  /** Call this several times a second. */
  poll(): void {
    if (this.#awaited !== null && !this.#isAsking) void this.#ask(this.#awaited);
  }

  forget(): void {
    this.#awaited = null;
  }

  async #ask(gtids: string): Promise<void> {
    this.#isAsking = true;
    const isCommitted = await this.#host.main.ask('isCommitted', gtids);
    this.#isAsking = false;
    if (gtids !== this.#awaited) this.poll();
    else if (isCommitted) {
      this.#awaited = null;
      this.#onCommitted();
    }
  }
}
