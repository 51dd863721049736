import { allVoters, hasQuorum, type VoterSets } from './quorum.ts';
import type { NodeId } from './types.ts';

/** After this many ticks a round goes to all followers. A single tick could pass at once. */
const fallbackTicks = 2;

/**
 * The fastest followers that form a quorum with the leader. A round that only serves reads goes to
 * them alone. That spares one follower of three nodes, or two of five, and halves the cost of
 * reads. For the other followers it is like a lost message, so safety is not affected.
 *
 * If a chosen follower is slow or down, reads are delayed once: the round goes to all followers
 * after `fallbackTicks`, or as soon as the connection is lost. Heartbeats always go to all, and the
 * first to respond become the new choice.
 */
export class QuickQuorum {
  #followers: ReadonlySet<NodeId> = new Set();
  /** The newest round that went to all followers and has no quorum yet. */
  #roundOfAll: number | null = null;
  #askedAloneAtTick: number | null = null;

  /** The chosen followers that are still voters; null if they and the leader are not a quorum. */
  followersOf(voters: VoterSets, leader: NodeId): readonly NodeId[] | null {
    const isQuorum = hasQuorum(voters, (voter) => voter === leader || this.#followers.has(voter));
    return isQuorum ? allVoters(voters).filter((voter) => this.#followers.has(voter)) : null;
  }

  askedAlone(tick: number): void {
    this.#askedAloneAtTick = tick;
  }

  askedAll(round: number): void {
    this.#roundOfAll = round;
    this.#askedAloneAtTick = null;
  }

  /** Records that `round` has its quorum. `answered` lists the followers that echoed a round. */
  confirmed(round: number, answered: (round: number) => Iterable<NodeId>): void {
    const asked = this.#roundOfAll;
    if (asked === null || round < asked) return;
    this.#roundOfAll = null;
    this.#followers = new Set(answered(asked));
  }

  /** Whether reads have waited too long for the chosen followers. */
  isLate(tick: number): boolean {
    return this.#askedAloneAtTick !== null && tick - this.#askedAloneAtTick >= fallbackTicks;
  }

  /** Returns whether the lost follower was a chosen one. If so, the choice is reset. */
  lost(follower: NodeId): boolean {
    const isChosen = this.#followers.has(follower);
    if (isChosen) this.forget();
    return isChosen;
  }

  forget(): void {
    this.#followers = new Set();
  }
}
