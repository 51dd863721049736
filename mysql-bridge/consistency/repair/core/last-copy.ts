import type { MarkedStatus, MarkFacts, RepairEffect, RepairFacts } from './repair-types.ts';

/**
 * The part of the repair machine that lets an operator keep data that is marked for rebuild, when
 * no node has anything better. As in `rebuildTurn`, the claim is published before the other nodes
 * are polled, so two nodes that reach each other never both keep their data.
 */
export class LastCopy {
  #mark: MarkFacts | null = null;
  #request: 'none' | 'asked' | 'claimed' = 'none';
  #failure: { readonly reason: string; readonly isUnfit: boolean } | null = null;

  get status(): MarkedStatus | null {
    return (
      this.#mark && {
        ...this.#mark,
        isKeeping: this.#request !== 'none',
        keepFault: this.#failure?.reason ?? null,
        isUnfit: this.#failure?.isUnfit ?? false,
      }
    );
  }

  ask(): void {
    if (this.#request !== 'none') return;
    this.#request = 'asked';
    this.#failure = null;
  }

  fail(reason: string, isUnfit: boolean): void {
    this.#request = 'none';
    this.#failure = { reason, isUnfit };
  }

  /** Returns no effects unless a request to keep the data goes on. */
  poll(facts: RepairFacts): readonly RepairEffect[] {
    const { mark = null } = facts;
    // An operator has put other data in place.
    if (mark?.atMs !== this.#mark?.atMs) this.#failure = null;
    this.#mark = mark;
    if (facts.isOutdated) this.fail('it lacks transactions that the log no longer has', true);
    if (this.#request === 'none') return [];
    const obstacle = obstacleOf(facts);
    if (obstacle !== null) {
      this.fail(obstacle, false);
      return [];
    }
    if (this.#request === 'claimed') return [{ kind: 'keep-data' }];
    this.#request = 'claimed';
    return [{ kind: 'poll-again' }];
  }
}

/** A node that does not answer may be gone for good, so it is not waited for. */
function obstacleOf({ copy, others }: RepairFacts): string | null {
  if (copy.kind === 'ready') return 'it has an intact copy, and is rebuilt from that';
  const better = others.find(({ server }) => server?.hasUsableData);
  return better ? `${better.id} has usable data, from which it will be rebuilt` : null;
}
