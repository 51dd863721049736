import { ageOf } from '../../base/wall-time.ts';
import { type SuspectStatement, suspectsMax } from './status/suspect-statement.ts';

/** One crash during a statement may be chance. A third crash would take the last of three nodes. */
export const deathsMax = 2;
/** How long a statement stays refused. The cause of the crashes may have been fixed by then. */
export const refusedMs: number = 10 * 60 * 1000;
/** A statement that had to be rolled back costs a failover again, until somebody changes it. */
const rejectedMs = 60 * 60 * 1000;

/**
 * Tracks statements that may crash MySQL (queries of death). A suspect that later completes on any
 * node is cleared, because frequent statements are running at every crash. A suspect that remains
 * after two crashes is refused for a while. Nodes share their counts, so counts are merged, not
 * added.
 */
export class DeadlyStatements {
  #suspects: ReadonlyMap<string, SuspectStatement> = new Map();

  get all(): readonly SuspectStatement[] {
    return [...this.#suspects.values()];
  }

  refused(nowMs: number): readonly SuspectStatement[] {
    return this.all.filter((suspect) => suspect.deaths >= deathsMax && isRecent(suspect, nowMs));
  }

  /** Records that these statements were running when MySQL crashed. */
  died(digests: readonly string[], nowMs: number): void {
    this.merge(
      [...new Set(digests)].map((digest) => {
        const deaths = (this.#suspects.get(digest)?.deaths ?? 0) + 1;
        return { digest, deaths, diedMs: nowMs };
      }),
      nowMs,
    );
  }

  /** Records a statement that is rolled back. One that may pass next time gets a second try. */
  rejected(
    digest: string,
    { reason, isCertain }: { readonly reason: string; readonly isCertain: boolean },
    nowMs: number,
  ): void {
    const deaths = (this.#suspects.get(digest)?.deaths ?? 0) + (isCertain ? deathsMax : 1);
    this.merge([{ digest, deaths, diedMs: nowMs, rejection: reason }], nowMs);
  }

  /** Merges the suspects that another node reports. */
  merge(others: readonly SuspectStatement[], nowMs: number): void {
    const merged = new Map(this.#suspects);
    for (const suspect of others) {
      const known = merged.get(suspect.digest);
      if (known === undefined || known.deaths < suspect.deaths) merged.set(suspect.digest, suspect);
    }
    const newest = [...merged.values()]
      // A crash that is dated in the future would keep its statement refused until then.
      .map((suspect) =>
        ageOf(suspect.diedMs, nowMs) === null ? { ...suspect, diedMs: nowMs } : suspect,
      )
      .filter((suspect) => isRecent(suspect, nowMs))
      .sort((one, other) => other.deaths - one.deaths || other.diedMs - one.diedMs)
      .slice(0, suspectsMax);
    this.#suspects = new Map(newest.map((suspect) => [suspect.digest, suspect]));
  }

  /**
   * Clears a suspect that has completed, or that an operator allows. False if it was not a suspect.
   */
  clear(digest: string): boolean {
    if (!this.#suspects.has(digest)) return false;
    this.#suspects = new Map([...this.#suspects].filter(([key]) => key !== digest));
    return true;
  }
}

function isRecent({ diedMs, rejection }: SuspectStatement, nowMs: number): boolean {
  return nowMs - diedMs < (rejection === undefined ? refusedMs : rejectedMs);
}
