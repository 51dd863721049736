import type { Clock } from '../../base/clock.ts';
import { endOnAssertion } from '../../base/fatal.ts';
import type { Logger } from '../../base/logger.ts';
import { nodeId } from '../../raft/core/types.ts';
import type { Raft, RaftStatus } from '../../raft/raft-api.ts';
import type { LocalMember } from './local-member.ts';
import type { Peers } from './peers.ts';
import { type ClusterStatus, type NodeStatus, reachedOf } from './status/node-status.ts';
import {
  mayBeOutranked,
  type NewLeader,
  type PromotionStep,
  planPromotion,
  promotionWaitMsMax,
} from './status/promotion.ts';

const pollMs = 100;

/** What this node has done for better nodes since the cluster last had a primary. */
interface Delay {
  readonly waitedMs: number;
  readonly offered: readonly string[];
  /** The time and the term of its latest step. */
  readonly atMs: number;
  readonly term: number;
}

export interface PromotionCheckParts {
  readonly raft: Pick<Raft, 'onChange' | 'status' | 'transferLeadership'>;
  readonly peers: Pick<Peers, 'status'>;
  readonly local: Pick<LocalMember, 'status'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Raft elects the longest log, and a crash leaves no time for a poll. So a new leader checks its
 * rank before its server becomes writable. `status/promotion.ts` decides.
 */
export class PromotionCheck {
  readonly #parts: PromotionCheckParts;
  /** Of the other members, also while they do not answer. */
  readonly #lastSeen = new Map<string, NodeStatus>();
  #role: RaftStatus['role'] = 'follower';
  #isByTransfer = false;
  /** It outlasts the term, so that leadership cannot go round in circles without a primary. */
  #delay: Delay | null = null;

  constructor(parts: PromotionCheckParts) {
    this.#parts = parts;
    parts.raft.onChange(({ role }) => {
      // Only the target of a transfer campaigns without a pre-vote.
      if (role === 'candidate' && this.#role !== role)
        this.#isByTransfer = this.#role === 'follower';
      this.#role = role;
    });
  }

  /** Call this with the result of each poll. */
  update(cluster: ClusterStatus): void {
    for (const id of this.#lastSeen.keys())
      if (!cluster.nodes.some((member) => member.id === id)) this.#lastSeen.delete(id);
    for (const status of reachedOf(cluster)) {
      if (status.node !== cluster.askedNode) this.#lastSeen.set(status.node, status);
      if (status.proxy.isGateOpen && status.raft.term >= (this.#delay?.term ?? 0))
        this.#delay = null;
    }
  }

  /** Settles when this node should be the primary. Rejects when the signal ends its term. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger, raft } = this.#parts;
    let logged: PromotionStep['kind'] | null = null;
    for (;;) {
      const step = await this.#nextStep();
      signal.throwIfAborted();
      if (step.kind === 'promote') return;
      const { kind, target, why } = step;
      if (kind !== logged) logger.warn('promotion-deferred', { step: kind, target, why });
      logged = kind;
      this.#recordStep(kind === 'hand-over' ? [target] : []);
      if (kind === 'hand-over') await raft.transferLeadership(nodeId(target)).catch(endOnAssertion);
      await clock.delay(pollMs, { signal });
    }
  }

  /** A long gap between two steps has another cause, such as the loss of the majority. */
  #recordStep(targets: readonly string[]): void {
    const { clock, raft } = this.#parts;
    const nowMs = clock.monotonicMs();
    const { waitedMs = 0, offered = [], atMs = nowMs } = this.#delay ?? {};
    this.#delay = {
      waitedMs: waitedMs + Math.min(nowMs - atMs, promotionWaitMsMax / 4),
      offered: [...offered, ...targets],
      atMs: nowMs,
      term: raft.status.term,
    };
  }

  async #nextStep(): Promise<PromotionStep> {
    const { local, peers, raft } = this.#parts;
    const voters = raft.status.peers
      .filter(({ kind }) => kind === 'voter')
      .map(({ id, appliedIndex }) => ({ id, isResponding: appliedIndex !== null }));
    if (!mayBeOutranked([local.status(), ...this.#lastSeen.values()], voters, this.#leader))
      return { kind: 'promote' };
    const awaited = voters.filter(({ isResponding }) => isResponding).map(({ id }) => id);
    return planPromotion(reachedOf(await peers.status({ awaited })), this.#leader);
  }

  get #leader(): NewLeader {
    const { waitedMs = null, offered = [] } = this.#delay ?? {};
    return {
      self: this.#parts.raft.status.id,
      isByTransfer: this.#isByTransfer,
      waitedMs,
      offered,
    };
  }
}
