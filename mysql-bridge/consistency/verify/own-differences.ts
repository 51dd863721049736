import { messageOf } from '../../../base/errors.ts';
import type { CompareRequest } from '../compare/compare-protocol.ts';
import { CompareError } from '../repair/compare-error.ts';
import { hasKnownFault } from '../repair/core/data-states.ts';
import type { RepairPeer } from '../repair/core/repair-types.ts';
import type { VerificationParts } from './verification-parts.ts';

const pollMs = 500;

/** The objects in which this replica is known to differ. Meanwhile it lets an equal node lead. */
export class OwnDifferences {
  readonly #parts: VerificationParts;
  #polledMs = Number.NEGATIVE_INFINITY;
  #isOutranked = false;

  constructor(parts: VerificationParts) {
    this.#parts = parts;
  }

  /** See the request `differs`. Rejects with CompareError. */
  async change({ add, remove, isUnexplained }: CompareRequest<'differs'>['with']): Promise<void> {
    const { bridge, logger, raft, saved } = this.#parts;
    const added = add.filter((name) => !saved.record.differsIn.includes(name));
    if (isUnexplained) await this.#recordRepair(added);
    if (bridge.state.kind !== 'replica')
      throw new CompareError('moment', `${raft.status.id} is not a replica now`);
    saved.apply({ kind: 'differences-found', names: added });
    if (added.length > 0) this.#setOutranked(true);
    saved.apply({ kind: 'differences-gone', names: remove });
    this.reconsider();
    await saved
      .save()
      .catch((thrown) => logger.warn('verification-failed', { reason: messageOf(thrown) }));
  }

  /** Call this when differences are gone. The node is electable again after the last one. */
  reconsider(): void {
    if (!this.isKnownToDiffer) this.#setOutranked(false);
  }

  /** Called several times a second. It asks other nodes only while this one differs. */
  async poll(): Promise<void> {
    const { clock, otherServers } = this.#parts;
    if (!this.isKnownToDiffer) return this.#setOutranked(false);
    if (clock.monotonicMs() - this.#polledMs < pollMs) return;
    this.#polledMs = clock.monotonicMs();
    const others = await otherServers();
    this.#setOutranked(this.isKnownToDiffer && hasBetterNode(others));
  }

  /** Once a reseed is ordered, the repair decides whether this node may lead. */
  get isKnownToDiffer(): boolean {
    const { bridge, saved } = this.#parts;
    if (saved.record.reseed !== null) return false;
    return saved.record.differsIn.length > 0 || bridge.repairs.current.status.cause === 'outvoted';
  }

  #setOutranked(isOutranked: boolean): void {
    if (isOutranked !== this.#isOutranked) this.#parts.bridge.repairs.differs(isOutranked);
    this.#isOutranked = isOutranked;
  }

  /** If the log gives this server the same fault again, further copies would not help. */
  async #recordRepair(names: readonly string[]): Promise<void> {
    const { clock, raft, rebuilds } = this.#parts;
    const earlier = await rebuilds.earlierOf(names, clock.wallMs());
    if (earlier === null) return await rebuilds.add(names, clock.wallMs());
    const message = `${raft.status.id} was rebuilt for ${earlier} before, and differs again`;
    throw new CompareError('never', message);
  }
}

/** While a difference from the primary is undecided, an operator may choose this node. */
function hasBetterNode(others: readonly RepairPeer[]): boolean {
  if (others.some(({ server }) => server?.isPrimary && server.isDisputing)) return false;
  return others.some(({ server }) => server?.isVoter && !hasKnownFault(server.data));
}
