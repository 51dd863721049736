import type { Clock } from '../../../base/clock.ts';

export interface PacerOptions {
  readonly clock: Clock;
  /** So much work is done in one piece. Each rest costs new read views. */
  readonly pieceMs: number;
  /** Settles when the next piece may begin. */
  readonly rest: (workedMs: number) => Promise<void>;
}

/** Divides a comparison into pieces of work, with a rest after each. */
export class Pacer {
  readonly #options: PacerOptions;
  #begunMs: number;

  constructor(options: PacerOptions) {
    this.#options = options;
    this.#begunMs = options.clock.monotonicMs();
  }

  /** Works for `share` of the time, which is above 0 and below 1. */
  static withShare(
    share: number,
    { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  ): Pacer {
    const rest = (workedMs: number): Promise<void> =>
      clock.delay(workedMs * (1 / share - 1), { signal });
    // After a migration, hundreds of small tables may be waiting.
    return new Pacer({ clock, pieceMs: 3000, rest });
  }

  /** This time was spent waiting, and earns no rest. */
  discount(waitedMs: number): void {
    this.#begunMs += waitedMs;
  }

  /** Rests if a piece is done. No view stays open over a rest. */
  async pause(views: { close(): Promise<void> }): Promise<void> {
    const { clock, pieceMs, rest } = this.#options;
    const workedMs = clock.monotonicMs() - this.#begunMs;
    if (workedMs < pieceMs) return;
    await views.close();
    await rest(workedMs);
    this.#begunMs = clock.monotonicMs();
  }
}
