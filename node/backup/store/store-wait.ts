import type { Clock } from '../../../base/clock.ts';
import { spanText } from '../../../base/span-text.ts';
import { unlessAborted } from '../../../base/unless-aborted.ts';

// Tells the user that a remote store keeps a command waiting, and ends that wait on request.

const checkMs = 1000;
/** A failure that is over sooner is not worth a line. */
const failingMs = 2000;
/** A request that has not failed counts as a wait after this time. */
const slowMs = 10_000;
const repeatMs = 15_000;

export interface StoreShell {
  readonly clock: Clock;
  readonly terminal: { line(text: string): void };
  /** Ends every wait. A store that answers stays usable, so that a backup can save its end. */
  readonly signal?: AbortSignal | undefined;
}

export class StoreWait {
  readonly #location: string;
  readonly #shell: StoreShell;
  /** The requests that count as waiting, and when each began. */
  readonly #waiting = new Map<AbortController, number>();
  #failure = { reason: '', atMs: Number.NEGATIVE_INFINITY };
  #shownMs = Number.NEGATIVE_INFINITY;
  /** The last line that was shown says that the command waits. */
  #isShown = false;

  constructor(location: string, shell: StoreShell) {
    this.#location = location;
    this.#shell = shell;
  }

  /** What the command waits for; null if it does not wait. */
  get text(): string | null {
    if (this.#waiting.size === 0) return null;
    const sinceMs = Math.min(...this.#waiting.values());
    const span = spanText(this.#shell.clock.monotonicMs() - sinceMs);
    return `waiting for ${this.#location} for ${span}: ${this.#reasonSince(sinceMs)}`;
  }

  /** An attempt has failed, and will be repeated. */
  failed(reason: string): void {
    this.#failure = { reason, atMs: this.#shell.clock.monotonicMs() };
  }

  /** Runs a request with all its attempts. */
  async during<Result>(request: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const { clock, terminal } = this.#shell;
    const end = new AbortController();
    const begunMs = clock.monotonicMs();
    const stopChecks = clock.every(checkMs, () => this.#check(end, begunMs));
    const result = await unlessAborted(end.signal, request(end.signal)).finally(() => {
      stopChecks();
      this.#waiting.delete(end);
    });
    if (this.#isShown && this.#waiting.size === 0) {
      this.#isShown = false;
      terminal.line(`${this.#location} has answered`);
    }
    return result;
  }

  #check(end: AbortController, begunMs: number): void {
    const { clock, terminal, signal } = this.#shell;
    const nowMs = clock.monotonicMs();
    if (nowMs - begunMs < (this.#failure.atMs >= begunMs ? failingMs : slowMs)) return;
    if (signal?.aborted) {
      end.abort(new Error(`stopped while waiting: ${this.#reasonSince(begunMs)}`));
      return;
    }
    this.#waiting.set(end, begunMs);
    if (nowMs - this.#shownMs < repeatMs) return;
    [this.#shownMs, this.#isShown] = [nowMs, true];
    terminal.line(this.text ?? '');
  }

  #reasonSince(sinceMs: number): string {
    return this.#failure.atMs >= sinceMs ? this.#failure.reason : 'a request is slow';
  }
}
