import type { Raft } from '../../../raft/raft-api.ts';
import { leadershipView } from './core/leadership-view.ts';
import type { RoleInput } from './core/role-types.ts';

export interface LeadershipFeedOptions {
  readonly raft: Pick<Raft, 'onChange' | 'onProgress' | 'status'>;
  readonly isPrimary: () => boolean;
  readonly feed: (input: RoleInput) => void;
}

/**
 * Tells the role machine what Raft says. A leader's view changes twice with each commit, because
 * its tail is undecided in between. A primary does not wait for that, so its view is renewed only
 * when the machine has another input.
 */
export class LeadershipFeed {
  readonly #options: LeadershipFeedOptions;
  #subscriptions: readonly (() => void)[] = [];
  #isLeader = false;
  #isOld = false;

  constructor(options: LeadershipFeedOptions) {
    this.#options = options;
  }

  open(): void {
    const { raft } = this.#options;
    this.#subscriptions = [
      raft.onChange(() => this.#feed()),
      raft.onProgress(() => this.#onProgress()),
    ];
    this.#feed();
  }

  /** Call it before any other input of the role machine. */
  renew(): void {
    if (this.#isOld) this.#feed();
  }

  close(): void {
    for (const unsubscribe of this.#subscriptions) unsubscribe();
  }

  #onProgress(): void {
    this.#isOld = this.#isLeader;
    if (!this.#options.isPrimary()) this.renew();
  }

  #feed(): void {
    const view = leadershipView(this.#options.raft.status);
    this.#isLeader = view.isLeader;
    this.#isOld = false;
    this.#options.feed({ kind: 'leadership', view });
  }
}
