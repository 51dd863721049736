import { type SuspectStatement, suspectsMax } from './status/statement-news.ts';

/**
 * Two servers die by chance while the same thing runs; a third death would be the last that three
 * nodes can have.
 */
export const deathsMax = 2;
/** After so long a statement may be tried again: whatever made it deadly may have been mended. */
export const refusedMs: number = 10 * 60 * 1000;

/**
 * Which statements may have killed servers. One that has been carried out anywhere since is
 * cleared: what everybody runs all the time runs whenever a server dies. Whoever is left after two
 * deaths is refused for a while. Nodes tell each other, so deaths are merged, not added up.
 */
export class DeadlyStatements {
  #suspects: ReadonlyMap<string, SuspectStatement> = new Map();

  get all(): readonly SuspectStatement[] {
    return [...this.#suspects.values()];
  }

  refused(nowMs: number): readonly SuspectStatement[] {
    return this.all.filter((suspect) => suspect.deaths >= deathsMax && isRecent(suspect, nowMs));
  }

  /** A server died by itself while these ran. */
  died(digests: readonly string[], nowMs: number): void {
    this.merge(
      [...new Set(digests)].map((digest) => {
        const deaths = (this.#suspects.get(digest)?.deaths ?? 0) + 1;
        return { digest, deaths, diedMs: nowMs };
      }),
      nowMs,
    );
  }

  /** What another node knows. */
  merge(others: readonly SuspectStatement[], nowMs: number): void {
    const merged = new Map(this.#suspects);
    for (const suspect of others) {
      const known = merged.get(suspect.digest);
      if (known === undefined || known.deaths < suspect.deaths) merged.set(suspect.digest, suspect);
    }
    const newest = [...merged.values()]
      .filter((suspect) => isRecent(suspect, nowMs))
      .sort((one, other) => other.deaths - one.deaths || other.diedMs - one.diedMs)
      .slice(0, suspectsMax);
    this.#suspects = new Map(newest.map((suspect) => [suspect.digest, suspect]));
  }

  /** It was carried out, or an operator allows it again. False when it was no suspect. */
  clear(digest: string): boolean {
    if (!this.#suspects.has(digest)) return false;
    this.#suspects = new Map([...this.#suspects].filter(([key]) => key !== digest));
    return true;
  }
}

function isRecent({ diedMs }: SuspectStatement, nowMs: number): boolean {
  return nowMs - diedMs < refusedMs;
}
