import type { Clock } from './clock.ts';
import { messageOf } from './errors.ts';

/** Failures that end sooner need no operator. */
const passingMsMax = 5000;
/** A check that is this much overdue has stopped, as some do when a server changes its role. */
const overdueMsMax = 10_000;

interface Failures {
  readonly reason: string;
  readonly firstMs: number;
  readonly lastMs: number;
}

export interface CheckReporting {
  /** Absent where nobody shows a status. */
  readonly checks?: FailingChecks | undefined;
}

/** The outcomes of one piece of work that a node repeats. */
export class RepeatedCheck {
  readonly #everyMs: number;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Those since the last success. */
  #failures: Failures | null = null;
  #running = 0;

  /** `subject` begins a sentence, and `everyMs` is the longest pause between two runs. */
  constructor(
    subject: string,
    everyMs: number,
    { checks, clock }: CheckReporting & { readonly clock: Pick<Clock, 'monotonicMs'> },
  ) {
    this.#everyMs = everyMs;
    this.#clock = clock;
    checks?.add(subject, this);
  }

  /** Why it keeps failing; null unless it does. */
  get fault(): string | null {
    const failures = this.#current();
    if (failures === null) return null;
    return failures.lastMs - failures.firstMs >= passingMsMax ? failures.reason : null;
  }

  /** Records the outcome of `work`, and passes it on. */
  async run<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#failures = this.#current();
    this.#running += 1;
    try {
      const result = await work();
      this.forget();
      return result;
    } catch (thrown) {
      this.failed(messageOf(thrown));
      throw thrown;
    } finally {
      this.#running -= 1;
    }
  }

  /** Returns false if the check was failing already. */
  failed(reason: string): boolean {
    const earlier = this.#current();
    const lastMs = this.#clock.monotonicMs();
    this.#failures = { reason, firstMs: earlier?.firstMs ?? lastMs, lastMs };
    return earlier === null;
  }

  forget(): void {
    this.#failures = null;
  }

  #current(): Failures | null {
    if (this.#failures === null || this.#running > 0) return this.#failures;
    const idleMs = this.#clock.monotonicMs() - this.#failures.lastMs;
    return idleMs < this.#everyMs + overdueMsMax ? this.#failures : null;
  }
}

/** All periodic checks of a node, so that its status can name those that keep failing. */
export class FailingChecks {
  readonly #checks = new Map<string, RepeatedCheck>();

  /** One sentence for each check that keeps failing. */
  get faults(): readonly string[] {
    return [...this.#checks].flatMap(([subject, { fault }]) =>
      fault === null ? [] : [`${subject} keeps failing: ${fault}`],
    );
  }

  /** It replaces an earlier check with the same subject. */
  add(subject: string, check: RepeatedCheck): void {
    this.#checks.set(subject, check);
  }

  /** The failures so far have a cause that is reported elsewhere, such as a restart of MySQL. */
  forget(): void {
    for (const check of this.#checks.values()) check.forget();
  }
}
